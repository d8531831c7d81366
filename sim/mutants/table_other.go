package main

// otherMutants has the mutants of the code around the store, and placeholders for the mutants of unimplemented
// features.
var otherMutants = []mutant{
	{id: "25", name: "lease reads continue during a leadership transfer, or after a clock step", waits: "lease reads"},
	{id: "44", name: "a damaged entry is treated like one that was never written", edits: []edit{
		{"wal/complete.go", "	if len(s.faults) > 0 || r.truncatedReason", "	if len(s.faults) > 0 && s.faults[0].First > snap.Index {\n		s.truncate(s.faults[0].First - 1)\n		r.noteRewrite(s.last.Index + 1)\n		s.faults, s.hard.Commit = nil, min(s.hard.Commit, s.last.Index)\n	}\n	if len(s.faults) > 0 || r.truncatedReason"},
	}, faults: "scattered-damage"},
	{id: "68", name: "a lock is granted before the caller's key is first in the queue", edits: []edit{
		{"server/api/queue_contender.go", "if read.Count == 0 ||", "if read.Count <= 1 ||"},
	}, tests: "./server/api", run: "TestLockQueue"},
	{id: "69a", name: "the operations inside an inner transaction are not checked for permission", edits: []edit{
		{"member/state/permit.go", "		return p.txn(op.Txn)\n", "		return nil\n"},
	}},
	{id: "69b", name: "a put returns the previous value without read permission", edits: []edit{
		{"member/state/permit.go", "	if b.PrevKV {\n		return p.keys(auth.Read, b.Key, nil)\n	}\n	return nil\n}\n\nfunc (p permitter) delete", "	return nil\n}\n\nfunc (p permitter) delete"},
	}},
	{id: "71", name: "snapshots and heartbeats share one queue", edits: []edit{
		{"transport/tcp/link.go", "	stats  linkStats\n", "	stats  linkStats\n	turn   sync.Mutex\n"},
		{"transport/tcp/connection.go", "		err := c.stream.send(batch...)\n", "		c.link.turn.Lock()\n		err := c.stream.send(batch...)\n		c.link.turn.Unlock()\n"},
		{"transport/tcp/snapshot_send.go", "	result := make(chan error, 1)\n	go func() {\n		err := x.readResult(s)", "	x.t.mu.RLock()\n	l := x.t.links[x.to]\n	x.t.mu.RUnlock()\n	if l != nil {\n		l.turn.Lock()\n		defer l.turn.Unlock()\n	}\n	result := make(chan error, 1)\n	go func() {\n		err := x.readResult(s)"},
	}, tests: "./transport/tcp", run: "TestHeartbeatsPassSnapshot"},
	{id: "76", name: "a member drops a timed-out request without responding", edits: []edit{
		{"member/replica/writes.go", "		if !r.resent() {\n			r.Done(Reply{Err: c.timeout(r)})\n		}\n", ""},
	}},
}
