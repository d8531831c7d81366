package main

// operatorMutants break the membership changes that operators request through the API.
var operatorMutants = []mutant{
	{id: "82a", name: "a member that was added as a voter stays a learner", edits: []edit{
		{"member/replica/reconfigure.go", "		if !ok || !m.Joining || m.Incarnation == 0", "		if !ok || m.Joining || m.Incarnation == 0"},
	}},
	{id: "82b", name: "an address change is acknowledged but not applied", edits: []edit{
		{"member/replica/member_change.go", "	case UpdateMember:\n		row.Address = strings.Join(m.URLs, \",\")\n", "	case UpdateMember:\n"},
	}},
	{id: "82d", name: "a duplicated membership change is applied twice", edits: []edit{
		{"member/replica/duplicate_change.go", "	if r.Kind != ChangeMember || r.id.Seq == 0", "	if r.Kind == ChangeMember || r.id.Seq == 0"},
	}, faults: "operator,replay"},
	{id: "82c", name: "--force-new-cluster drops entries that the survivor doesn't know to be committed", edits: []edit{
		{"member/replica/force_new_cluster.go", "	e := raft.Entry{Index: rec.Last + 1,", "	truncate := rec.HardState.Commit + 1\n	e := raft.Entry{Index: truncate,"},
		{"member/replica/force_new_cluster.go", "	return &raft.Persist{\n", "	if truncate > rec.Last {\n		truncate = 0\n	}\n	return &raft.Persist{\n		Truncate: truncate,\n"},
	}},
}
