package main

// lifeMutants are about disks that are exchanged for older copies of themselves.
var lifeMutants = []mutant{
	{id: "73a", name: "a peer's lower or repeated boot count is not detected", edits: []edit{
		{"raft/ext_rollback.go", "	case p.Nonce == 0 || m.Epoch.Boot < p.Boot:\n", "	case p.Nonce == 0:\n"},
		{"raft/ext_rollback.go", "return l.Boot < p.Boot || l.Nonce != p.Nonce", "return false"},
	}, faults: "old-disk,kill"},
	{id: "73b", name: "a member continues after it is told that it has lost state", edits: []edit{
		{"raft/ext_rollback.go", "	n.out.Fenced = n.identity.fence\n", "	n.identity.fence = nil\n"},
	}},
	{id: "73c", name: "the record of peers' boot counts is not persisted", edits: []edit{
		{"wal/disk_state.go", "Tail: r.Tail, Peers: r.Peers,", "Tail: r.Tail,"},
	}, faults: "old-disk,kill"},
	{id: "73d", name: "a peer that restarts with fewer entries than it acknowledged is accepted", edits: []edit{
		{"raft/ext_rollback.go", "l.Term < p.Term || l.Term == p.Term && l.Last < p.Match", "false && l.Term < p.Term"},
	}},
	{id: "73e", name: "acknowledgements from before a disk was reverted still count", edits: []edit{
		{"raft/progress.go", "	if n.extDistrusts(id) {\n		return 0\n	}\n", ""},
	}, faults: "old-disk,kill,transfer"},
}

// checkpointMutants break the checkpoints of a lease's remaining time.
var checkpointMutants = []mutant{
	{id: "75a", name: "a keep-alive completes without resetting the lease's checkpoint", edits: []edit{
		{"member/internal/expiry/renewals.go", "lease.Remaining > 0 || l.deadlines.checkpointed(lease.ID)", "false"},
	}},
	{id: "75b", name: "a checkpoint counts although the lease was renewed while it was in flight", edits: []edit{
		{"member/state/lease.go", " || c.Remaining > 0 && lease.Since > q.AsOf", ""},
	}, tests: "./member/state", run: "TestLeaseCheckpoint"},
	{id: "75c", name: "a renewal ignores a checkpoint in flight", edits: []edit{
		{"member/internal/expiry/renewals.go", " || l.deadlines.checkpointed(lease.ID)", ""},
	}},
}

// addressMutants are about members that move, and members that were removed.
var addressMutants = []mutant{
	{id: "77a", name: "a member is dialled only at its listed address", edits: []edit{
		{"transport/route.go", "	all := append(r.Proven(), r.Told...)\n", "	all := slices.Clone(r.Listed)\n"},
	}, faults: "members,kill"},
	{id: "77b", name: "a member continues after it is told of its removal", edits: []edit{
		{"member/replica/removal.go", "	out.Removed = true\n", ""},
	}, faults: "members,isolate-leader,kill,power"},
	{id: "77c", name: "a single refusal makes a member exit as removed", edits: []edit{
		{"member/replica/removal.go", "len(config.Members) > 0 && !config.Quorum(rest)", "config.Quorum(rest) || true"},
	}, tests: "./member/replica", run: "TestRemovalNeedsMoreThanOneVoice"},
}

// secretMutants show keys to users without the permission to read them.
var secretMutants = []mutant{
	{id: "69c", name: "a watch continues after its permission is revoked", edits: []edit{
		{"member/replica/watch_sessions.go", "	if err := a.state.Auth().CheckSession(a.sessions.byStream[stream], key, end); err != nil {\n		return err.Error()\n	}\n", ""},
	}},
	{id: "69d", name: "permissions are checked by user name, ignoring the request's auth revision", edits: []edit{
		{"member/auth/view.go", "	if c.Revision < v.revision {\n		return ErrOldRevision\n	}\n", ""},
	}},
	{id: "69e", name: "a put may attach a key to a lease that holds keys the user can't write", edits: []edit{
		{"member/state/permit.go", "		if err := p.lease(auth.Write, b.Lease); err != nil {\n			return err\n		}\n", ""},
	}}}
