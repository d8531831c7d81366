package driver

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/condition"
	"github.com/holdfast-db/holdfast/server/internal/memguard"
)

// published holds copies of the replica's state that any goroutine may read. The actors that own the state update
// the copies after processing events. Response headers, request validation, metrics and health checks read them.
type published struct {
	conditions  condition.Published
	dataDirLoss atomic.Pointer[dataDirLoss] // stored before condition.DataDirRemoved

	term, applied     atomic.Uint64
	revision, bytes   atomic.Int64
	historyBytes      atomic.Int64
	growth            atomic.Int64 // bytes per hour; see SetGrowth
	compactRevision   atomic.Int64
	keys              atomic.Int64
	logBytes          atomic.Uint64
	walWritten        walWritten
	backupBytes       atomic.Uint64 // written to the temporary files of backups
	watchers          atomic.Int64
	watchersBehind    atomic.Int64
	compactedAt       atomic.Int64  // Unix time of the last compaction, or 0 if none since the start
	leasesExpired     atomic.Uint64 // leases that expired while this member was the leader
	compactionLogged  int64         // revision of the last compaction logged as finished; apply actor only
	backupSpilled     atomic.Bool   // a backup has a temporary file; see spillingBackup
	secondCopyMissing atomic.Bool
	memory            atomic.Pointer[memguard.State]
	scrubbedBytes     atomic.Int64
	scrubPasses       atomic.Int64
	logMarks          atomic.Uint64
	writeTicks        atomic.Uint64                // duration of the WAL write in progress, in ticks
	slowWriteLogged   bool                         // for the write in progress; core actor only
	lagTicks          uint64                       // as last counted in the metrics; core actor only
	snapshot          atomic.Pointer[raft.EntryID] // last entry that the newest snapshot covers
	raft              atomic.Pointer[raft.Status]
	alarms            atomic.Pointer[[]state.Alarm]
	roster            atomic.Pointer[roster]
	stateHashes       atomic.Pointer[[]replica.StateHash]
	// stateAgreed is the last log index at which this member's state hash matched that of a majority.
	stateAgreed     atomic.Uint64
	stateDiffers    atomic.Bool               // the members' state hashes differ, and none has a majority
	leaderlessSince atomic.Pointer[time.Time] // nil while there is a leader
	leaderLost      chan struct{}             // see Member.LeaderLost
}

// setRaft stores Raft's status for other goroutines to read, and notes since when there has been no leader. The
// caller must be running the core actor, which owns the Raft state.
func (p *published) setRaft(st raft.Status) {
	storeMax(&p.term, uint64(st.Term))
	p.raft.Store(&st)
	for _, m := range st.Config.Config.Members {
		if m.ID == st.ID {
			p.conditions.Store(condition.Learner, m.Learner() && !m.Joining)
		}
	}
	p.conditions.Store(condition.NoLeader, st.Leader == 0)
	switch {
	case st.Leader != 0:
		p.leaderlessSince.Store(nil)
	case p.leaderlessSince.Load() == nil:
		// time.Now includes a monotonic reading, so a change of the system time doesn't look like an outage.
		now := time.Now()
		p.leaderlessSince.Store(&now)
		p.signalLeaderLost()
	}
}

// signalLeaderLost wakes the receiver of Member.LeaderLost. It never blocks.
func (p *published) signalLeaderLost() {
	select {
	case p.leaderLost <- struct{}{}:
	default:
	}
}

// setState stores the revision, size, alarms and member list of s for other goroutines to read. It reports whether
// the member list has changed. The caller must be running the apply actor, which owns s.
func (p *published) setState(s *state.State) (members bool) {
	p.revision.Store(s.Revision())
	if compact := s.Store().CompactRevision(); p.compactRevision.Swap(compact) != compact && p.applied.Load() > 0 {
		p.compactedAt.Store(time.Now().Unix())
	}
	p.bytes.Store(s.Bytes())
	p.historyBytes.Store(s.Store().HistoryBytes())
	p.keys.Store(s.Store().Keys())
	p.applied.Store(s.AppliedIndex())
	if known := p.alarms.Load(); known == nil || !slices.Equal(*known, s.Alarms()) {
		p.setAlarms(s.Alarms())
	}
	return p.setMembers(s)
}

// setAlarms stores the raised alarms for other goroutines to read. The caller must be running the apply actor,
// which owns the state machine.
func (p *published) setAlarms(alarms []state.Alarm) {
	noSpace, corrupt := false, false
	for _, a := range alarms {
		noSpace = noSpace || a.Kind == state.AlarmNoSpace
		corrupt = corrupt || a.Kind == state.AlarmCorrupt
	}
	p.alarms.Store(&alarms)
	p.conditions.Store(condition.NoSpaceAlarm, noSpace)
	p.conditions.Store(condition.CorruptAlarm, corrupt)
}

// storeMax atomically sets v to max(v, n).
func storeMax(v *atomic.Uint64, n uint64) {
	for old := v.Load(); old < n; old = v.Load() {
		if v.CompareAndSwap(old, n) {
			return
		}
	}
}
