package sim

import (
	"errors"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
)

// checkExpiry checks that a lease has not expired early (property L1): at least the TTL must have passed
// since the last acknowledged keep-alive was sent. The check uses the simulator's true time, and allows
// for drift in the members' clocks.
func (b *leaseBook) checkExpiry(l *leaseRecord) {
	w := b.w
	if w.now < l.renewed+b.minLifetime(l) {
		w.unsafe("L1 no lease expires early", 0, "lease %d of %ds expired %s after its last keep-alive request",
			l.id, l.ttl, micros(w.now-l.renewed))
	}
}

// checkGap checks that a stall of the leader does not make leases expire (property L5). It is called
// when the leader of the given term expires a lease. After a stall longer than a heartbeat interval, the
// leader must wait an election timeout before it expires leases that became due during or just after the
// stall, because their keep-alives may still be queued.
func (b *leaseBook) checkGap(l *leaseRecord, term raft.Term) {
	w := b.w
	k := w.plan.Raft
	for _, n := range w.nodes {
		gap := n.actors[replica.ToApply].gap
		if !n.up || n.last.role != raft.Leader || n.last.term != term || gap.until == 0 || l.renewed+b.minLifetime(l) <= gap.from+2*k.TickMicros {
			continue
		}
		grace := int64(k.ElectionTicks-2) * k.TickMicros * int64(1_000_000-n.fast) / 1_000_000
		if w.now < gap.until+grace {
			w.unsafe("L5 leases outlive a standstill", uint8(n.id), "lease %d of %ds expired %s after the leader resumed from a stall of %s",
				l.id, l.ttl, micros(w.now-gap.until), micros(gap.until-gap.from))
		}
		w.count.add("lease ends after a standstill")
	}
}

// checkRenewalRefusal checks the reason for which a member has refused a renewal (property L6). Only a flood of reads and
// lease requests may overload a renewal, and a follower needs no disk to forward a renewal to its leader.
func (ck *nodeChecker) checkRenewalRefusal(o *op) {
	n := ck.n
	const check = "L6 load costs no lease"
	node := raftOf(n.rep)
	switch reads := n.rep.Core.PendingReads(); {
	case errors.Is(o.err, replica.ErrTooManyRequests) && reads < n.w.plan.Replica.PendingMax:
		n.w.unsafe(check, uint8(n.id), "%s of lease %d is refused (%v), but only %d reads are pending", o.text(), o.lease, o.err, reads)
	case errors.Is(o.err, replica.ErrDiskStalled) && n.last.role == raft.Follower && n.last.leader != 0 && node.Leader() == n.last.leader:
		n.w.unsafe(check, uint8(n.id), "%s of lease %d is refused (%v), but n%d leads", o.text(), o.lease, o.err, node.Leader())
	}
}

// renewalArrival is the time at which the core of a term's leader has processed a renewal.
type renewalArrival struct {
	at   int64
	term raft.Term
}

// noteRenewals records the renewals that a leader has accepted in the core's last step, unless their leases were nearly
// due. Until the apply actor sees a renewal, its clock may advance by a heartbeat interval without counting as a stall (L5).
func (ck *nodeChecker) noteRenewals() {
	n := ck.n
	w, core, term := n.w, n.rep.Core, raftOf(n.rep).Term()
	led := raftOf(n.rep).Role() == raft.Leader && n.last.role == raft.Leader && n.last.term == term
	if !led || core.Stranded() || core.PendingReads() >= w.plan.Replica.PendingMax {
		return
	}
	for _, ev := range n.actors[replica.ToCore].events {
		for _, id := range replica.RenewalsOf(ev) {
			if left, _ := n.rep.LeaseTicks(id); left > uint64(w.plan.Raft.HeartbeatTicks)+1 {
				w.load.leases.byID[id].awaited = renewalArrival{w.now, term}
			}
		}
	}
}

// checkDeferred checks that a renewal that reached the leader in time has kept that leader from expiring the lease
// (property L6). The renewal has either extended the lease by its TTL, or waits until its deadline. expiry is the entry
// that holds the revocation.
func (b *leaseBook) checkDeferred(l *leaseRecord, expiry raft.EntryID) {
	w, k := b.w, &b.w.plan
	if l.awaited.term != expiry.Term {
		return
	}
	deadline := int64(k.Replica.RequestTimeoutTicks-2) * k.Raft.TickMicros
	deadline -= deadline * (k.DriftPPM + k.ClockPPM) / 1_000_000
	written := w.now
	if origin, ok := w.oracle.entries[expiry]; ok {
		written = origin.at
	}
	if written < l.awaited.at+min(b.minLifetime(l), deadline) {
		w.unsafe("L6 load costs no lease", 0, "lease %d of %ds expired %s after a renewal had reached the leader in time", l.id, l.ttl, micros(written-l.awaited.at))
	}
}

// minLifetime returns the minimum time from a keep-alive request to the expiry of the lease, in µs: the TTL less
// the largest possible clock error.
func (b *leaseBook) minLifetime(l *leaseRecord) int64 {
	ttl := l.ttl * second
	return ttl - ttl/1_000_000*(b.w.plan.DriftPPM+b.w.plan.ClockPPM)
}

// checkKeepAlive checks and records a successful keep-alive. The response guarantees that the lease
// lives for its TTL from the time when the request was sent (property L1), and a request that was sent
// after the lease was gone must not succeed (L4). term is the term in which the responding member is the
// leader, or 0 if the member only forwarded the leader's response.
func (b *leaseBook) checkKeepAlive(o *op, term raft.Term) {
	l := b.byID[o.lease]
	if o.ttl <= 0 || l == nil {
		return
	}
	if !l.granted || l.gone && l.goneAt <= o.call {
		b.w.unsafe("L4 no keep-alive of a dead lease", uint8(o.node.id), "%s of lease %d returns a TTL of %ds, but the lease was gone at %s",
			o.text(), o.lease, o.ttl, micros(l.goneAt))
	}
	if l.expired && l.goneAt < o.call+b.minLifetime(l) {
		b.w.unsafe("L1 no lease expires early", uint8(o.node.id), "%s of lease %d returns a TTL of %ds, but the lease expired %s after the request",
			o.text(), o.lease, o.ttl, micros(l.goneAt-o.call))
	}
	l.renewed = max(l.renewed, o.call)
	b.w.count.add("keep-alives confirmed")
	if term != 0 {
		b.checkDeadline(o, l)
	}
}

// checkDeadline checks that a leader that acknowledges a keep-alive has really extended the lease's
// deadline by the TTL (property L1, no early expiry). Checking only when the lease expires could miss a
// bug here, because a leader change also extends the lease.
func (b *leaseBook) checkDeadline(o *op, l *leaseRecord) {
	ticks, ok := o.node.rep.LeaseTicks(l.id)
	if !ok {
		return // the member is no longer the leader
	}
	left := int64(ticks) * o.node.tickMicros
	if b.w.now+left < o.call+b.minLifetime(l) {
		b.w.unsafe("L1 no lease expires early", uint8(o.node.id), "%s of lease %d returns a TTL of %ds, %s after the request, but the deadline is only %s away",
			o.text(), l.id, o.ttl, micros(b.w.now-o.call), micros(left))
	}
	b.w.count.add("deadlines of leases compared")
}

// expirySlack is the time allowed for the revocation of an expired lease to be proposed, committed and applied,
// after the entries that precede it.
const expirySlack = 2 * second

// slowCommitLatency is the latency above which a commit counts as slow. A slow commit delays the lease revocations
// behind it in the log, so checkExpiryDue restarts its time limit after one. For example, a configuration entry may
// wait for a distant member to catch up entry by entry.
const slowCommitLatency = second

// touch records that a client has sent a keep-alive, or has stopped waiting for the response. The lease may have
// been renewed at any time up to now.
func (b *leaseBook) touch(id int64) {
	if l := b.byID[id]; l != nil {
		l.touched = b.w.now
	}
}

// checkExpiryDue checks that a lease has not expired too late (property L2). Without faults and under a
// stable leader, a lease must expire within its TTL, plus a grace period of an election timeout and a
// bounded delay. A lease that never expires is caught by the final convergence check (V1) instead.
func (b *leaseBook) checkExpiryDue(l *leaseRecord) {
	w := b.w
	if w.phase < PhaseConverge {
		return
	}
	k := w.plan.Raft
	ticks := (3*int64(k.ElectionTicks) + 2) * k.TickMicros
	lifetime := l.ttl*second + ticks
	lifetime += lifetime/1_000_000*w.plan.DriftPPM + expirySlack
	// The limit counts from the last possible renewal, the last election (a new leader extends all leases), the
	// start of the phase or the last slow commit, whichever is latest.
	from := max(l.touched, w.elected.since, w.entered, w.oracle.slow)
	if w.now > from+lifetime {
		w.fail(Stuck, "L2 leases expire in time", 0, "lease %d of %ds expired %s after its last possible renewal", l.id, l.ttl, micros(w.now-from))
	}
}

// ending records the revocation or expiry of a lease that had keys: the revision of the deletion, and the deleted
// keys.
type ending struct {
	revision int64
	keys     []string
}

// noteEnding records the keys that the reference model has just deleted for a lease revocation at the given log
// index. The deletions are o.model.Changes[before:].
func (o *oracle) noteEnding(index uint64, before int) {
	e := ending{}
	for _, c := range o.model.Changes[before:] {
		e.revision, e.keys = c.ModRevision, append(e.keys, string(c.Key))
	}
	if len(e.keys) > 0 {
		o.endings[index] = append(o.endings[index], e)
	}
}

// checkEndings checks the lease revocations among the entries [from, to], which the member has just applied:
// each must delete exactly the lease's keys, in one revision (property L3).
func (ck *nodeChecker) checkEndings(from, to uint64) {
	for i := from; i <= to; i++ {
		for _, e := range ck.n.w.oracle.endings[i] {
			ck.checkEnding(i, &e)
		}
	}
}

func (ck *nodeChecker) checkEnding(index uint64, e *ending) {
	n := ck.n
	view := stateOf(n.rep).View().KV
	if e.revision-1 < view.CompactRevision() {
		return // the revision before the revocation is compacted
	}
	total := func(rev int64) int64 {
		r, err := view.Range(&mvcc.RangeRequest{Key: []byte{0}, End: []byte{0}, Revision: rev, CountOnly: true})
		if err != nil {
			n.w.unsafe("L3 the end of a lease deletes its keys", uint8(n.id), "index %d: reading at revision %d: %v", index, rev, err)
		}
		return r.Count
	}
	if gone := total(e.revision-1) - total(e.revision); gone != int64(len(e.keys)) {
		n.w.unsafe("L3 the end of a lease deletes its keys", uint8(n.id), "index %d, revision %d: %d keys were deleted, but the lease had %q", index, e.revision, gone, e.keys)
	}
	for _, key := range e.keys {
		r, err := view.Range(&mvcc.RangeRequest{Key: []byte(key), Revision: e.revision})
		if err != nil || len(r.KVs) != 0 {
			n.w.unsafe("L3 the end of a lease deletes its keys", uint8(n.id), "index %d, revision %d: %q still exists (%v)", index, e.revision, key, err)
		}
	}
	n.w.count.add("lease ends compared")
}

// checkCheckpoint checks that a committed checkpoint of a lease's remaining TTL can't make the lease
// expire early (property L1). Any new leader may expire the lease after that remaining time, so no
// acknowledged keep-alive may have guaranteed a later expiry.
func (b *leaseBook) checkCheckpoint(asOf uint64, c state.LeaseCheckpoint) {
	w, l := b.w, b.byID[c.ID]
	known := w.oracle.model.Granted[c.ID]
	if l == nil || known == nil || known.Since > asOf {
		w.count.add("checkpoints that came too late")
		return
	}
	w.count.add("checkpoints of leases")
	if w.now+c.Remaining*second < l.renewed+b.minLifetime(l) {
		w.unsafe("L1 no lease expires early", 0, "a checkpoint gives lease %d of %ds another %ds, %s after its last keep-alive request",
			l.id, l.ttl, c.Remaining, micros(w.now-l.renewed))
	}
}

// checkLeases checks that the member and the reference model have the same leases, TTLs and checkpointed
// remaining TTLs (property M2). The member must have applied the whole committed log. Comparing the
// members' state hashes is not enough, because the hashes also agree if all members make the same
// mistake.
func (ck *nodeChecker) checkLeases(s *state.State) {
	n := ck.n
	w := n.w
	found := 0
	s.AscendLeases(func(got state.Lease) bool {
		found++
		want := w.oracle.model.Granted[got.ID]
		if want == nil || got.TTL != want.TTL || got.Remaining != want.Remaining {
			w.unsafe("M2 model equality", uint8(n.id), "lease %+v at index %d, the model has %+v", got, s.AppliedIndex(), want)
		}
		return true
	})
	if found != len(w.oracle.model.Granted) {
		w.unsafe("M2 model equality", uint8(n.id), "%d leases at index %d, the model has %d", found, s.AppliedIndex(), len(w.oracle.model.Granted))
	}
	w.count.add("tables of leases compared")
}
