package snapshotpolicy

// Reason says why a snapshot is due. The package comment has the condition for each reason.
type Reason string

const (
	NotDue          Reason = ""
	Repair          Reason = "repair"
	Interval        Reason = "interval"
	SlowReplay      Reason = "slow replay"
	ShrunkDisk      Reason = "shrunk disk"
	LightLoad       Reason = "light load"
	FullDisk        Reason = "full disk"
	OverBudget      Reason = "over budget"
	CatchingUp      Reason = "catching up"
	SecondCopy      Reason = "second copy"
	StarvedFollower Reason = "starved follower"
)

// Due returns the reason to begin a snapshot now, or NotDue. Its only effect is to start a deferral for bulk values.
func (p *Policy) Due(m *Member) Reason {
	switch {
	case !p.idle() || m.Now < p.notBefore:
		return NotDue
	case p.repairDue(m.Applied):
		return Repair
	case m.Applied+1 < m.First: // a leader's snapshot is replacing the state, so Observe would drop a snapshot of that state
		return NotDue
	case m.Applied <= max(p.newest.Last.Index, p.recoveredFrom) || !p.worthwhile(m) || !p.mayRetry(m):
		return NotDue

	// These snapshots bound the time of a restart, and undo a deferral.
	case p.intervalReached(m) && !p.awaitsBulkLoad(m):
		return Interval
	case p.state.Work >= p.workMax():
		return SlowReplay
	case p.retainsTooMuch():
		return ShrunkDisk
	case p.dueEarly(m):
		return LightLoad

	// These snapshots make space on this member's disk, or on a follower's.
	case m.Stuck && !p.canAdvance(m):
		return NotDue
	case p.reserved || p.full && p.canShrink(m):
		return FullDisk
	case p.overBudget():
		return OverBudget
	case p.HoldsWrite(m):
		return CatchingUp
	case p.SecondCopyMissing():
		return SecondCopy
	case p.starvation.wanted:
		return StarvedFollower
	}
	return NotDue
}

// idle reports whether the last snapshot has completed all of its steps.
func (p *Policy) idle() bool {
	return !p.writing && p.ready == nil && !p.compacting && p.skipped.Index == 0
}

// worthwhile reports whether startup replay has finished, and a snapshot would cover at least half of
// the entries since the last snapshot. During replay the state machine lags far behind the log, so a
// snapshot would free little log and would delay clients further. On a full disk the other entries may be unable
// to commit, so it suffices that the state machine has caught up.
func (p *Policy) worthwhile(m *Member) bool {
	if (p.full || p.reserved) && m.Applied >= p.replayTo && !m.Applying {
		return true
	}
	return m.Applied >= p.replayTo && m.Persisted+p.newest.Last.Index <= 2*m.Applied
}
