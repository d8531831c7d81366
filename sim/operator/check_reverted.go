package operator

import (
	"cmp"
	"slices"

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
	switch {
	case c.Member != 0 && c.Member != uint64(row.ID), slices.ContainsFunc(w.running(), elsewhere):
		return false
	case c.Member == 0 && m.volume.damaged:
		return false // snapshots without a WAL need an operator, because the WAL's volume may be unmounted
	case len(w.heads) == 1 && !w.wiped:
		return true
	case c.last == nil || m.volume.damaged:
		return false // the disk may belong to another history
	}
	return c.last.lineage == head.lineage && head.includes(c.known)
}
