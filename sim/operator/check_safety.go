package operator

import (
	"slices"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
)

// checkFork runs before e counts as committed. A lineage has one history, outside the limits.
func (w *world) checkFork(p *process, e *entry) {
	lost := e.parent.committedChild()
	if lost == nil {
		return
	}
	if !w.reverted {
		w.fail(forked, "%v commits %v in place of %v, although no voting disk has lost state", p, e, lost)
	}
	if q := w.witnessOf(p, lost, w.divergedAt(p, lost)); q != nil {
		w.fail(forked, "%v commits %v in place of %v, although %v was reachable and knows that entry to be committed", p, e, lost, q)
	}
	w.logf("limit: %v commits %v in place of %v", p, e, lost)
	w.limits.Forked = true
}

// checkFounding runs when a lineage begins. Every founder's disk must be named, except with --bootstrap-expect, and
// empty disks must not ignore a peer that has data.
func (w *world) checkFounding(p *process, e *entry) {
	if e.forced || e.restored {
		return
	}
	unnamed := func(m raft.Member) bool { return m.Incarnation == 0 }
	expectsFewer := func(m *machine) bool { return m.expect > 0 }
	if slices.ContainsFunc(e.config.Members, unnamed) && !slices.ContainsFunc(w.machines, expectsFewer) {
		w.fail(forked, "%v founds a cluster without every founder's disk: %v", p, e.config)
	}
	if len(w.heads) == 0 {
		return
	}
	if q := w.expecting(p); q != nil {
		w.fail(forked, "%v founds a cluster alone, although %v has data and dials it", p, q)
	}
	hasData := func(q *process, row raft.Member) bool { // a member on a swapped disk doesn't dial its own listed address
		return row.ID != p.Config.Member && slices.ContainsFunc(w.acks, func(a *ack) bool { return q.volume.known.includes(a.entry) })
	}
	if q := w.witness(p, e, e.upTo(1).created, hasData); q != nil {
		w.fail(forked, "%v founds an empty cluster, although %v was reachable and has data", p, q)
	}
	w.logf("limit: %v founds another cluster", p)
	w.limits.Refounded = true
}

// expecting returns a process with data that has dialed the sole founder p, under p's ID, since before p's start.
func (w *world) expecting(p *process) *process {
	if len(p.Config.Initial.Members) != 1 || p.began < w.rewired+redialPause+2*tick {
		return nil
	}
	for _, q := range w.running() {
		row, _ := q.volume.last.before(p.began - redialPause).rowAt(p.machine)
		still, _ := q.volume.last.rowAt(p.machine)
		if q != p && q.opened < p.began && row.ID == p.Config.Member && still.ID == row.ID && q.Config.Member != row.ID && q.canDial(p.machine) && !p.moved && p.firstOnDisk {
			return q
		}
	}
	return nil
}

// checkNotSpliced runs for each new node. A leader puts a write after exactly one log, so a second
// node for the same placement is an entry of one history appended to another.
func (w *world) checkNotSpliced(e *entry) {
	for _, key := range e.keys {
		if e.config.Lineage.ID == 0 {
			w.fail(merged, "entry %v holds %s, but its log has no lineage", e, key)
		}
		if w.placed[placement{key, e.EntryID}] {
			w.fail(merged, "entry %v, which holds %s, was appended to two different logs", e, key)
		}
	}
	for _, key := range e.keys {
		w.placed[placement{key, e.EntryID}] = true
	}
}

// checkLoaded runs when p has started on a disk whose log ends at last, which is nil if no snapshot belongs to the WAL.
func (w *world) checkLoaded(p *process, last *entry) {
	loaded := p.Replica.Core.Status().Config.Config.Lineage.ID
	if last == nil || last.config != nil && last.config.Lineage.ID != loaded {
		w.fail(merged, "%v starts from a snapshot that doesn't belong to the history of its WAL", p)
	}
}

// checkTruncation runs when p's log, which ended at before, has lost entries.
func (w *world) checkTruncation(p *process, before *entry) {
	v := p.volume
	if !v.last.includes(v.known) && !v.known.includes(v.last) {
		w.fail(merged, "%v overwrites entry %v, which it knows to be committed", p, v.known)
	}
	for _, a := range w.acks {
		if before.includes(a.entry) && !v.last.includes(a.entry) && !v.known.includes(a.entry) {
			a.truncated = true
		}
	}
}

// storedWrites returns a test for whether a mounted volume holds a write. Copies and unmounted
// volumes do not count, because no member can rely on them. The test reads disks only for writes
// that the given logs lack.
func (w *world) storedWrites(ends ...*entry) func(*ack) bool {
	unread := w.machines
	return func(a *ack) bool {
		for !slices.ContainsFunc(ends, func(e *entry) bool { return e.includes(a.entry) }) {
			if len(unread) == 0 {
				return false
			}
			v := unread[0].volume
			ends, unread = append(ends, w.readAll(v, "")...), unread[1:]
			if v.interrupted {
				ends = append(ends, v.last)
			}
		}
		return true
	}
}

// checkLastCopies verifies that no write has vanished since the operator last changed a disk.
func (w *world) checkLastCopies() {
	stored := w.storedWrites()
	for _, a := range w.acks {
		if !a.stored || stored(a) {
			continue
		}
		if !a.truncated {
			w.fail(lastCopy, "the last copy of %s, acknowledged at %v, was destroyed", a.key, a.entry)
		}
		w.logf("limit: the last copy of %s was truncated", a.key)
		w.limits.Truncated = true
	}
}

// recountCopies runs after the operator has changed a disk.
func (w *world) recountCopies() {
	var untouched []*entry
	for _, p := range w.running() {
		if p.alive() {
			untouched = append(untouched, p.volume.last)
		}
	}
	stored := w.storedWrites(untouched...)
	for _, a := range w.acks {
		a.stored, a.truncated = stored(a), false
	}
}

// checkRead judges a linearizable read by the writes that were acknowledged before it began.
func (w *world) checkRead(p *process, view *state.View, before []*ack) {
	if leader := p.leader(); leader != nil && !leader.volume.last.agrees(p.applied) {
		w.fail(merged, "%v serves a read at %v under leader %v, whose history is different", p, p.applied, leader)
	}
	for _, a := range before {
		got, err := view.KV.Range(&mvcc.RangeRequest{Key: []byte(a.key)})
		w.must(err)
		if len(got.KVs) == 0 && !w.mayLack(p, a.entry) {
			w.fail(missingWrite, "a linearizable read on %v at %v lacks %s, acknowledged at %v", p, p.applied, a.key, a.entry)
		}
	}
}

// mayLack reports whether a linearizable read on p may lack the effect of a committed entry.
func (w *world) mayLack(p *process, e *entry) bool {
	switch {
	case p.applied.includes(e):
		return false
	case !p.applied.agrees(e): // checkFork and checkFounding have judged the other history
		return true
	case w.reverted && w.witnessOf(p, e, w.now) == nil:
		w.limits.Forked = true
		return true
	}
	return false
}

// checkReadOrder verifies that a read shows everything that an earlier read of its history has shown, acknowledged or not.
// With checkRead and one committed log, that makes the history linearizable.
func (w *world) checkReadOrder(p *process, view *state.View, before []shownState) {
	now := shownState{p.applied, view.Revision()}
	for _, s := range before {
		if now.revision < s.revision && !w.mayLack(p, s.entry) {
			w.fail(missingWrite, "a linearizable read on %v shows revision %d, after an earlier read has shown %d", p, now.revision, s.revision)
		}
	}
	if !slices.ContainsFunc(w.shown, now.within) {
		earlier := func(s shownState) bool { return s.within(now) }
		w.shown = append(slices.DeleteFunc(slices.Clone(w.shown), earlier), now) // pending reads hold the former list
	}
}

// within reports whether a state is equal to another state of its history, or precedes that state.
func (s shownState) within(later shownState) bool {
	return s.revision <= later.revision && s.entry.lineage == later.entry.lineage && later.entry.includes(s.entry)
}

// checkHashVotes compares state hashes as the server does. Memory never fails in this world, so
// only the members of another history could outvote a member.
func (w *world) checkHashVotes() {
	hashes := func(p *process) replica.MemberHashes {
		return replica.MemberHashes{Member: p.Config.Member, Hashes: p.Replica.Apply.StateHashes()}
	}
	running := w.running()
	for _, p := range running {
		var others []replica.MemberHashes
		for _, q := range running {
			row, _ := p.volume.last.rowAt(q.machine)
			if q != p && row.ID == q.Config.Member && q.Config.Cluster == p.Config.Cluster && p.reaches(q.machine) && p.Monitor.Trusts(p.self(), row.ID) {
				others = append(others, hashes(q))
			}
		}
		config := p.Replica.Core.Status().Config.Config
		if outcome, at := replica.CompareStates(&config, hashes(p), others); outcome == replica.StatesDiverged {
			w.fail(merged, "%v is outvoted by state hash at %v", p, at)
		}
	}
}

// watchForce is called before a start with --force-new-cluster, and its result afterwards.
func (w *world) watchForce(p *process) (check func()) {
	v, began := p.volume, w.now
	before, leftover, interrupted := w.contentOf(v), v.sawForce, v.interrupted
	// Under another machine's name the flag is a new request. Honoring it is harmless if no member is removed.
	if v.lastMachine != p.machine && before.last != nil && before.last.config != nil && len(before.last.config.Members) == 1 {
		leftover = false
	}
	otherVoter := func(m raft.Member) bool { return m.ID != p.Config.Member && (m.Voter || m.OldVoter) }
	return func() {
		switch {
		case !v.last.forced || v.last == before.last || interrupted:
		case leftover:
			w.fail(forcedWrongly, "a leftover --force-new-cluster forces %v again", p)
		case !v.last.includes(before.last):
			w.fail(forcedWrongly, "the forced restart of %v drops entries up to %v", p, before.last)
		case w.settled && w.rewired < began && w.quorumWithout(p, before.last, began):
			w.fail(forcedWrongly, "%v is forced while the other members serve with a quorum", p)
		case before.last.config == nil: // a founder without entries
		case v.last.config.Lineage.RevisionFloor == 0 && slices.ContainsFunc(before.last.config.Members, otherVoter):
			w.fail(forcedWrongly, "the forced restart of %v drops a voter, and doesn't raise the revision", p)
		}
	}
}
