package replica

// This file lets the simulator see the load on a member, as inspect.go does for events.

// RenewalsOf returns the leases whose renewal ev asks of the core, for a local client or for a follower.
func RenewalsOf(ev Event) (leases []int64) {
	switch ev := ev.(type) {
	case SubmitEvent:
		for _, r := range ev.Requests {
			if r.Kind == KeepAlive {
				leases = append(leases, r.Lease)
			}
		}
	case FrameEvent:
		for i := 0; ev.forward != nil && i < len(ev.forward.items); i++ {
			if it := &ev.forward.items[i]; it.kind == KeepAlive {
				leases = append(leases, it.lease)
			}
		}
	}
	return leases
}

// CompactionBudget returns the number of keys that a compaction may visit in the next Flush.
func (a *Apply) CompactionBudget() int {
	scratch := Apply{cfg: a.cfg, state: a.state, slicedAt: a.slicedAt, owed: a.owed} // compactionBudget resets the last two
	return scratch.compactionBudget()
}
