package operator

import (
	"cmp"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/raft"
)

func compareEnds(a, b raft.EntryID) int {
	return cmp.Or(cmp.Compare(a.Term, b.Term), cmp.Compare(a.Index, b.Index))
}

// spreadHorizon assumes that every running process learns the position of all others at once.
func (w *world) spreadHorizon() {
	var furthest raft.EntryID
	running := w.running()
	for _, p := range running {
		furthest = slices.MaxFunc([]raft.EntryID{furthest, p.volume.horizon, p.volume.last.EntryID}, compareEnds)
	}
	for _, m := range w.machines {
		if v := m.volume; m.process != nil && v.reverted && v.damaged { // a waiting member reports the commits in its newer files
			furthest = slices.MaxFunc([]raft.EntryID{furthest, v.horizon}, compareEnds)
		}
	}
	for _, p := range running {
		p.volume.horizon = furthest
		p.noteCommitTerms()
	}
}

// noteCommitTerms assumes that p hears of the commits of every process of its lineage that it reaches, even a waiting process.
func (p *process) noteCommitTerms() {
	for _, m := range p.w.machines {
		ours, theirs := p.volume.last, m.volume.known
		switch {
		case m.process == nil || ours == nil || !p.reaches(m):
		case m.process.Started == nil && m.volume.damaged: // the oracle can't read all commits of a partly reverted disk
			p.commitTerm = max(p.commitTerm, m.volume.horizon.Term)
		case theirs != nil && ours.lineage == theirs.lineage:
			p.commitTerm = max(p.commitTerm, theirs.Term)
		}
	}
}

// votersAfter lists the machines at the addresses of the voters in the configuration after e.
func (w *world) votersAfter(e *entry) []*machine {
	return slices.DeleteFunc(slices.Clone(w.machines), func(m *machine) bool {
		row, _ := e.rowAt(m)
		return !row.Voter && !row.OldVoter
	})
}

// servingBesideReverted returns a serving leader that a reverted machine must follow, on its older disk or after a rejoin.
func (w *world) servingBesideReverted(m *machine) *process {
	v := m.volume
	if !v.reverted || !m.enabled || v.interrupted || m.holder() != m {
		return nil
	}
	for _, q := range w.running() {
		if !q.serves || q.Replica.Core.Status().Role != raft.Leader || !m.reaches(q.machine) {
			continue
		}
		term := q.Replica.Core.Status().Term
		later := func(head *entry) bool { return head.lineage == q.applied.lineage && head.Term > term }
		if m.process != nil && m.process.commitTerm > term && slices.ContainsFunc(w.heads, later) {
			continue // the leader belongs to a fork, and the member must not help it to commit
		}
		if row, _ := q.applied.rowAt(m); row.Voter && w.mayFollow(m, row, q.applied) {
			return q
		}
	}
	return nil
}

// mayFollow reports whether nothing on a machine's disk keeps the machine from serving as a member of a history.
func (w *world) mayFollow(m *machine, row raft.Member, head *entry) bool {
	c := w.contentOf(m.volume)
	elsewhere := func(p *process) bool { return p.machine != m && p.Config.Member == row.ID }
	early := c.last != nil && (c.known.config == nil || c.known.config.Lineage.ID == 0)
	switch {
	case c.Member != 0 && c.Member != uint64(row.ID), slices.ContainsFunc(w.running(), elsewhere):
		return false
	case c.Member == 0 && m.volume.damaged:
		return false // snapshots without a WAL need an operator, because the WAL's volume may be unmounted
	case early && c.Incarnation != row.Incarnation:
		return false // the member waits a minute before it rejoins, and that wait can begin again
	case len(w.heads) == 1 && !w.wiped:
		return true
	case early || c.last == nil || m.volume.damaged:
		return false // the disk may belong to another history
	}
	return c.last.lineage == head.lineage && head.includes(c.known)
}

// mustResume reports whether the cluster has to continue from this machine's disk, whichever disks
// were reverted. Every voter has just started on its own disk, all know one configuration to be
// committed, and none has ever run beside a log that is more advanced than this one. No log shows a second leader
// of a term, whose entries may have been acknowledged.
func (w *world) mustResume(best *machine) bool {
	end := w.contentOf(best.volume).last
	voters := w.votersAfter(end)
	if len(voters) < 2 || !slices.Contains(voters, best) || end.config.Lineage.ID == 0 || end.config.Joint() {
		return false
	}
	return !slices.ContainsFunc(voters, func(m *machine) bool {
		v := m.volume
		if m.process == nil || m.process.published || !m.reaches(best) || v.damaged || v.interrupted || w.contentOf(v).last == nil {
			return true
		}
		row, _ := end.rowAt(m)
		return v.Incarnation != row.Incarnation || v.known.config != end.config || v.last.config != end.config ||
			!end.includes(v.known) || compareEnds(v.horizon, end.EntryID) > 0 || v.last.clashes(end)
	})
}

// refusesToResume reports whether the documented refusal applies: the best disk is rejected, a quorum runs without
// its committed entries, and a waiting member names the command that continues.
func (w *world) refusesToResume(best *machine) bool {
	c := w.contentOf(best.volume)
	runsBehind := func(id raft.NodeID) bool {
		return slices.ContainsFunc(w.running(), func(p *process) bool { return p.Config.Member == id && !p.volume.last.includes(c.known) })
	}
	advises := func(m *machine) bool {
		return m.process != nil && m.process.Started == nil && strings.Contains(m.process.host.Condition.Text, "holdfast recover --accept-loss")
	}
	return best.process.Started == nil && c.last.config.Quorum(runsBehind) && slices.ContainsFunc(w.machines, advises)
}

// checkResumed runs when p has continued alone from a log that ended at end.
func (w *world) checkResumed(p *process, end *entry) {
	if !w.reverted {
		w.fail(forked, "%v continues alone, although no disk was reverted", p)
	}
	for _, m := range w.votersAfter(end) {
		switch c := w.contentOf(m.volume); {
		case w.disturbed > w.now-tick: // the peers' responses may be outdated
		case m.process == nil || m.process.published || !m.reaches(p.machine):
			w.fail(forked, "%v continues alone, although %v is unreachable or has served", p, m)
		case c.last == nil && m.volume.damaged: // without a snapshot, the oracle can't place this WAL in the tree
			if last := w.endOfWAL(m.volume); compareEnds(last, end.EntryID) > 0 {
				w.fail(forked, "%v continues alone from %v, although the WAL of %v ends at %v", p, end, m, last)
			}
		case m != p.machine && !end.includes(c.known):
			w.fail(merged, "%v continues alone from %v, although %v has committed %v", p, end, m, c.known)
		case m != p.machine && compareEnds(c.last.EntryID, end.EntryID) > 0:
			w.fail(forked, "%v continues alone from %v, although the log of %v ends at %v", p, end, m, c.last)
		}
	}
	w.logf("%v continues alone from %v", p, end)
	delete(w.suspect, p.volume.Incarnation)
}
