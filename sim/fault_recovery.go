package sim

import "github.com/holdfast-db/holdfast/wal"

// These faults need several steps in the right order, which independent faults almost never give.

// compoundDamage damages several files of a stopped member. After a long outage, the peers have compacted the damaged
// entries, and the repair needs a snapshot.
func (f *faultPlanner) compoundDamage() bool {
	n := f.damageTarget()
	if n == nil {
		return false
	}
	who, outage := byID(n.id), pick(f.d, millisecond, 200*millisecond, 2*second)
	f.w.perform(Action{Verb: pick(f.d, "kill", "crash"), Who: who, For: outage})
	if f.d.Percent(60) { // without a quorum the member can't rejoin, and must retry a repair that fails
		f.strikeLater(outage-1, func() {
			peers := f.w.live()
			for _, peer := range peers[min(1, len(peers)):] {
				f.w.perform(Action{Verb: "kill", Who: byID(peer.id), For: 2500 * millisecond})
			}
		})
	}
	segments := n.segmentCount()
	damage := func(file string, classes ...string) {
		a := Action{Verb: pick(f.d, "rot", "rot", "rot", "lose", "shorten"), Who: who, Word: file, Count: f.d.Int64N(1000)}
		if a.Verb == "rot" {
			a.Word, a.How = pick(f.d, classes...), pick(f.d, "bit", "zeros", "garbage", "block")
		}
		// Snapshots without any WAL look like an unmounted WAL volume, so the member would wait for an operator.
		if a.Verb == "lose" && file == "super" && segments == 0 && n.newestSnapshot() != "" {
			return
		}
		if f.w.perform(a) && a.Verb == "lose" && file == "segment" {
			segments--
		}
	}
	if f.d.Percent(60) {
		damage("segment", "header", "table", "payload", "payload", "trailer", "open", "segment")
	}
	if f.d.Percent(50) {
		f.w.perform(Action{Verb: "lose", Who: who, Word: "snapshot"})
	}
	if f.d.Percent(70) {
		damage("snapshot", "snapheader", "snapbody", "snapfooter")
	}
	if f.d.Percent(10) {
		damage("super", "super")
	}
	return true
}

// segmentCount returns the number of segments that the member's WAL uses.
func (n *Node) segmentCount() (count int) {
	rows, _ := wal.List(n.fs.Clone(), dataDir) // reading a copy triggers no faults
	for _, r := range rows {
		if r.Role == "segment" {
			count++
		}
	}
	return count
}

// bareQuorum keeps a follower down while the log advances. Shortly before the follower returns, other followers fail
// permanently, so that no write can commit until the first follower has caught up.
func (f *faultPlanner) bareQuorum() bool {
	w := f.w
	laggard := w.successor(w.leader())
	if laggard == nil || len(f.soundVoters()) < 3 {
		return false
	}
	lag, gap := f.d.Between(second, 3*second), f.d.Between(millisecond, second)
	w.perform(Action{Verb: "kill", Who: byID(laggard.id), For: lag + gap})
	f.strikeLater(lag, func() {
		for _, n := range w.survivors() {
			if n != laggard && n != w.leader() && f.withinBudget(n) {
				w.perform(Action{Verb: "leave", Who: byID(n.id), Word: "down"})
			}
		}
		if leader := w.leader(); leader != nil {
			w.perform(Action{Verb: "burst", Who: byID(leader.id), Count: f.d.Between(1, 30), For: min(gap, 100*millisecond)})
		}
	})
	return true
}
