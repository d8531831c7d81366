package main

var storeMutants = []mutant{
	{id: "53", name: "a read-only transaction creates a revision", edits: []edit{
		{"mvcc/txn.go", "	res, _ := s.runTxn(req, path, leases, ranges)\n	s.commit()\n", "	res, _ := s.runTxn(req, path, leases, ranges)\n	if s.changes == 0 {\n		s.rev++\n		s.view = nil\n	}\n	s.commit()\n"},
	}},
	{id: "54", name: "each write of a transaction gets its own revision", edits: []edit{
		{"mvcc/store.go", "	r.rev = Revision{Main: s.rev + 1, Sub: s.changes}", "	r.rev = Revision{Main: s.rev + 1 + s.changes}"},
		{"mvcc/store.go", "		return s.rev + 1\n", "		return s.rev + s.changes\n"},
	}},
	{id: "55", name: "deleting a deleted key writes another tombstone", edits: []edit{
		{"mvcc/store.go", "		if !it.tombstone() {\n			victims = append(victims, *it)\n		}\n", "		victims = append(victims, *it)\n"},
	}},
	{id: "56", name: "compaction drops the newest version at its revision", edits: []edit{
		{"mvcc/sweep.go", "		n := it.kept(rev)\n", "		n := it.kept(rev)\n		if n < it.count() && it.nth(n).main <= rev {\n			n++\n		}\n"},
	}},
	{id: "57", name: "compaction drops a tombstone at its own revision", edits: []edit{
		{"mvcc/item.go", "v.tombstone() && v.main < rev {", "v.tombstone() && v.main <= rev {"},
		{"mvcc/unindex.go", "	if s.unindexed != s.compacted {\n", "	if true {\n"},
	}},
	{id: "58", name: "members without a waiting client apply a transaction without its reads", edits: []edit{
		{"member/state/state.go", "type State struct {\n", "type State struct {\n	Local func(RequestID) bool\n"},
		{"member/state/apply.go", "	case *mvcc.TxnRequest:\n", "	case *mvcc.TxnRequest:\n		if s.Local != nil && !s.Local(c.ID) {\n			b = withoutReads(b)\n		}\n"},
		{"member/state/apply.go", "// run executes a command.", "func withoutReads(t *mvcc.TxnRequest) *mvcc.TxnRequest {\n	c := *t\n	strip := func(ops []mvcc.Op) (kept []mvcc.Op) {\n		for _, op := range ops {\n			if op.Range == nil {\n				kept = append(kept, op)\n			}\n		}\n		return kept\n	}\n	c.Success, c.Failure = strip(t.Success), strip(t.Failure)\n	return &c\n}\n\n// run executes a command."},
		{"member/replica/apply_actor.go", "		err = a.state.Apply(uint64(e.Index)", "		a.state.Local = func(id state.RequestID) bool { return id.Member == a.origin.Member }\n		err = a.state.Apply(uint64(e.Index)"},
	}},
	{id: "59a", name: "the keys of a revoked lease are deleted in map order", edits: []edit{
		{"member/state/lease.go", "	t.ascendKeys(id, func(key string) bool {\n		keys = append(keys, []byte(key))\n		return len(keys) < limit\n	})\n", "	set := map[string]bool{}\n	t.ascendKeys(id, func(key string) bool {\n		set[key] = true\n		return true\n	})\n	for key := range set {\n		keys = append(keys, []byte(key))\n	}\n"},
	}},
	{id: "59b", name: "the minimum lease TTL is a per-member setting", edits: []edit{
		{"member/state/state.go", "type State struct {\n", "type State struct {\n	LeastTTL int64\n"},
		{"member/state/lease.go", "	s.setLease(Lease{ID: q.ID, TTL: q.TTL, Since: s.applied})\n	return q, nil", "	s.setLease(Lease{ID: q.ID, TTL: max(q.TTL, s.LeastTTL), Since: s.applied})\n	return q, nil"},
		{"member/replica/apply_actor.go", "		err = a.state.Apply(uint64(e.Index)", "		a.state.LeastTTL = int64(a.origin.Member)\n		err = a.state.Apply(uint64(e.Index)"},
	}},
	{id: "70", name: "the CRC of a frame is not compared", edits: []edit{
		{"transport/frame.go", "	if stored != computed {", "	if stored != computed && false {"},
	}},
	{id: "72a", name: "a duplicated request is applied twice", edits: []edit{
		{"member/state/window.go", "	if w.has(seq) {\n		return ErrDuplicate\n	}\n", ""},
	}},
	{id: "72b", name: "a snapshot lacks the request windows, and the hash leaves them out", edits: []edit{
		{"member/state/export.go", "		if m := &e.members[e.at]; !m.window.empty() {", "		if m := &e.members[e.at]; false {"},
		{"member/state/member.go", "	return m.window.hash(h)", "	return h"},
	}},
}

var watchMutants = []mutant{
	{id: "60", name: "a slow watcher loses the events that it had no credit for", edits: []edit{
		{"mvcc/deliver.go", "			} else {\n				h.fallBehind(w, p.rev)\n			}\n", "			}\n"},
	}},
	{id: "61a", name: "a watcher that has caught up skips a revision", edits: []edit{
		{"mvcc/deliver.go", "	w.cursor = end + 1\n", "	w.cursor = end + 2\n"},
	}},
	{id: "61b", name: "a watcher that has caught up gets a revision twice", edits: []edit{
		{"mvcc/deliver.go", "	w.cursor = end + 1\n	if w.cursor > h.published {", "	w.cursor = end\n	if w.cursor >= h.published {"},
	}},
	{id: "62a", name: "after a snapshot a watcher starts again from the first revision", edits: []edit{
		{"mvcc/hub.go", "			w.cursor = max(w.cursor, before+1)\n", "			w.cursor = max(s.compacted, 1)\n"},
	}},
	{id: "62b", name: "after a snapshot, a watcher skips ahead to the snapshot's revision", edits: []edit{
		{"mvcc/hub.go", "			w.cursor = max(w.cursor, before+1)\n", "			w.cursor = max(w.cursor, h.published+1)\n"},
	}},
	{id: "63a", name: "a watch of a future revision receives earlier events", edits: []edit{
		{"mvcc/hub.go", "	if w.cursor == 0 {\n", "	if w.cursor == 0 || w.cursor > h.store.rev {\n"},
	}},
	{id: "63b", name: "a watch of a future revision receives progress for the current revision", edits: []edit{
		{"mvcc/hub.go", "return !w.behind && w.start <= h.published }", "return !w.behind }"},
	}},
	{id: "64a", name: "a watch of a compacted revision is not cancelled", edits: []edit{
		{"mvcc/hub.go", "		return []WatchResponse{created, h.compactedResponse(watchID)}", "		return []WatchResponse{created}"},
	}},
	{id: "64b", name: "a watcher that compaction overtook is removed without a response", edits: []edit{
		{"mvcc/deliver.go", "			h.respond(w.stream, h.compactedResponse(w.id))\n", ""},
	}},
	{id: "64c", name: "a watcher that compaction overtook resumes from the remaining history", edits: []edit{
		{"mvcc/deliver.go", "w.cursor < h.store.compacted {", "w.cursor < 0 {"},
	}},
	{id: "64d", name: "a progress notification is sent while events are pending", edits: []edit{
		{"mvcc/hub.go", "return !w.behind && w.start <= h.published }", "return w.start <= h.published }"},
	}},
}

var leaseMutants = []mutant{
	{id: "65a", name: "a new leader does not extend the leases", edits: []edit{
		{"member/internal/expiry/lessor.go", "l.now+l.cfg.leaseTicks(lease.RemainingTTL())+grace", "l.now+grace-grace"},
	}},
	{id: "66a", name: "a keep-alive succeeds while the revocation is in flight", edits: []edit{
		{"member/replica/apply_leases.go", "	if !ok || a.lessor.Expiring(id) {", "	if !ok {"},
	}},
	{id: "66b", name: "a keep-alive confirmed by an earlier term's leader counts", edits: []edit{
		{"member/replica/apply_leases.go", "func (a *Apply) keepAlive(id int64, round *readyEvent) Reply {\n	if !a.lessor.Leads(round.Term) {", "func (a *Apply) keepAlive(id int64, round *readyEvent) Reply {\n	if a.lessor.Term() == 0 {"},
	}, harmless: "The current leader restarted every lease's TTL at its election, after the earlier term's quorum round, so the renewal guarantees nothing more. A lease that expired in between is absent from the state that responds."},
	{id: "66c", name: "a revocation by an earlier leader counts", edits: []edit{
		{"member/state/lease.go", "	if q.Expired && proposed != committed {", "	if q.Expired && proposed > committed {"},
	}, harmless: "A command gets its term when the leader appends it, in the same step that checks the lessor's term (proposeEvent). An entry and its commands therefore always have the same term; the check is a second line of defence."},
	{id: "66d", name: "a leader confirms keep-alives without a quorum round", edits: []edit{
		{"member/replica/reads.go", "	round := q.waiting\n	if c.role", "	if c.role == raft.Leader {\n		kept := q.waiting[:0:0]\n		for _, r := range q.waiting {\n			if r.Kind == KeepAlive {\n				out.Events = append(out.Events, readyEvent{Term: c.term, Now: c.now, Requests: []*Request{r}})\n			} else {\n				kept = append(kept, r)\n			}\n		}\n		if q.waiting = kept; len(kept) == 0 {\n			return\n		}\n	}\n	round := q.waiting\n	if c.role"},
	}, faults: "paused-leader"},
	{id: "65b", name: "a new leader gives leases their TTL, without a grace period", edits: []edit{
		{"member/internal/expiry/lessor.go", "	grace := l.cfg.ElectionTicks\n", "	grace := uint64(0)\n"},
	}, harmless: "Every confirmed keep-alive was requested before a quorum round that preceded the new leader's election, so a full TTL from the election suffices. The grace period, as in etcd, is for clients that are slow to find the new leader."},
	{id: "66e", name: "a keep-alive succeeds without extending the deadline", edits: []edit{
		{"member/internal/expiry/renewals.go", "	l.deadlines.renew(lease.ID, l.now+l.cfg.leaseTicks(lease.TTL))\n", ""},
	}},
	{id: "67b", name: "lease deadlines make no allowance for a lagging clock", edits: []edit{
		{"member/internal/expiry/lessor.go", "ticksPerSecond() + c.LateTicks\n", "ticksPerSecond()\n"},
	}},
	{id: "67d", name: "leases that came due during a leader's stall expire at once", edits: []edit{
		{"member/internal/expiry/stalls.go", "	if len(g.open) > 0 {\n", "	if false {\n"},
	}},
	{id: "67a", name: "leases expire after half their TTL", edits: []edit{
		{"member/internal/expiry/lessor.go", "ticksPerSecond() + c.LateTicks\n", "ticksPerSecond()/2 + c.LateTicks\n"},
	}},
}
