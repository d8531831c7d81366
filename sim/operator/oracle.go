package operator

import (
	"slices"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
)

// oracle records the true history of logs and snapshots.
type oracle struct {
	root      *entry
	heads     []*entry          // the last committed entry of each history
	snapshots map[uint64]*entry // by digest
	placed    map[placement]bool
	written   map[checksum]bool // the entries of all logs

	writes int          // submitted so far
	acks   []*ack       // in order of acknowledgement
	shown  []shownState // the latest state of each history that a read has shown

	reverted, wiped, bitRot bool // what the operator has done to any disk
	// suspect disks may refuse to serve: they are older copies, or sole voters that a quorum has superseded.
	suspect map[raft.Incarnation]bool
	limits  Limits
}

// placement is the position at which a leader has put a write.
type placement struct {
	key string
	at  raft.EntryID
}

// ack is an acknowledged write.
type ack struct {
	key   string
	entry *entry
	// stored: a mounted volume held the write after the operator's last change of a disk.
	stored bool
	// truncated: since then, a holder that did not know the entry to be committed has dropped it.
	truncated bool
}

// shownState is the state that a linearizable read has returned.
type shownState struct {
	entry    *entry
	revision int64
}

func newOracle() oracle {
	return oracle{
		root: &entry{}, snapshots: map[uint64]*entry{}, placed: map[placement]bool{}, written: map[checksum]bool{},
		suspect: map[raft.Incarnation]bool{},
	}
}

// observeStart is called before recovery.Start, and its result after Start has succeeded.
func (w *world) observeStart(p *process) (opened func()) {
	v := p.volume
	var checkForce func()
	if p.force {
		checkForce = w.watchForce(p)
	} else {
		v.sawForce = false
	}
	w.spreadHorizon()
	return func() {
		if v.damaged {
			w.noteRebuilt(v)
		}
		v.unread, v.interrupted, v.damaged = true, false, false
		c := w.contentOf(v)
		w.logf("%v runs as member %x of cluster %x on disk %x; its log ends at %v, committed up to %v", p, c.Member, c.Cluster, uint64(c.Incarnation), c.last, c.known)
		w.checkLoaded(p, c.last)
		p.applied = c.last.upTo(raft.Index(p.Replica.Apply.State().AppliedIndex()))
		if checkForce != nil {
			checkForce()
		}
		v.sawForce, v.lastMachine = p.force, p.machine
		w.spreadHorizon()
	}
}

// observeEvent follows a process's log and state machine, before the actor takes the event.
func (w *world) observeEvent(p *process, ev replica.Event) {
	if persist := replica.PersistOf(ev); persist != nil {
		w.observePersist(p, persist)
	}
	if meta := replica.RestoreOf(ev); meta != nil {
		w.observeApplied(p, w.snapshotAt(p.volume, meta.Last))
	}
	for _, next := range replica.EntriesOf(ev) {
		e, _ := w.extend(p.applied, next)
		w.observeApplied(p, e)
	}
}

func (w *world) observePersist(p *process, persist *raft.Persist) {
	v := p.volume
	before := v.last
	if persist.Reset != nil {
		v.last = w.snapshotAt(v, persist.Reset.Last)
	}
	if persist.Truncate != 0 {
		v.last = v.last.upTo(persist.Truncate - 1)
	}
	for _, next := range persist.Entries {
		v.last, _ = w.extend(v.last, next)
		w.changed = w.now
		if v.last.lineage == nil && p.Replica.Core.Status().Leader == p.Config.Member {
			v.last.created = w.now // every founding begins with the same entry
		}
	}
	if !v.last.includes(before) {
		w.checkTruncation(p, before)
	}
	w.spreadHorizon()
}

func (w *world) observeApplied(p *process, e *entry) {
	v := p.volume
	if !e.includes(p.applied) {
		w.fail(merged, "%v replaces its state at %v with that of another history, at %v", p, p.applied, e)
	}
	p.applied = e
	if e.depth > v.known.depth {
		v.known = e
	}
	if !e.adopted {
		w.commit(p, e)
	}
}

// commit records that p has seen an entry committed, with its predecessors in the same lineage.
func (w *world) commit(p *process, e *entry) {
	if e.committed != 0 || e.lineage == nil {
		return
	}
	if e.lineage == e {
		w.checkFounding(p, e)
	} else {
		w.commit(p, e.parent)
		w.checkFork(p, e)
		w.heads = slices.DeleteFunc(w.heads, func(h *entry) bool { return h == e.parent })
	}
	e.committed, w.heads = w.now, append(w.heads, e)
	if e.config != e.parent.config {
		w.logf("%v commits %v: %v", p, e, e.config)
	}
}

func (w *world) observeAck(p *process, key string) {
	a := &ack{key: key, stored: true}
	for e := p.applied; e != nil; e = e.parent {
		if slices.Contains(e.keys, key) {
			a.entry = e // the earliest: a repeated request has no effect
		}
	}
	if a.entry == nil {
		w.fail(missingWrite, "%v acknowledges %s, which its log does not hold", p, key)
	}
	w.logf("%v acknowledges %s at %v", p, key, a.entry)
	w.acks = append(w.acks, a)
}
