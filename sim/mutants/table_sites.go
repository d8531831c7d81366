package main

// siteMutants restore released bugs in error paths. Ordinary runs needed 952 and 2,622 seeds to find them.
var siteMutants = []mutant{
	{id: "163", name: "a leader sends no snapshot while an uncommitted entry is damaged", faults: "sites", edits: []edit{
		{"member/internal/snapshotpolicy/transfer.go", "|| p.unfitToSend(applied) {\n		p.damage.wanted = p.damage.found()\n", "|| p.needsRepair() {\n"},
	}},
	{id: "164", name: "a repair resumes a received snapshot whose last sync has failed", faults: "sites", edits: []edit{
		{"snapshot/receiver.go", "	if err := errors.Join(r.sync(), r.Close()); err != nil {",
			"	if err := r.sync(); err != nil {\n		return raft.SnapshotMeta{}, err\n	}\n	if err := r.Close(); err != nil {"},
		{"snapshot/receiver.go", "> size-rewriteBytes {", "> size {"},
	}},
}
