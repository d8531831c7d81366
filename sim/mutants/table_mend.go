package main

// mendMutants are mistakes about logs that are mended with entries of other members.
var mendMutants = []mutant{
	{id: "84a", name: "a member with a damaged log serves no entries for repairs", tests: "./wal", run: "TestOnlyTheMissingEntries", edits: []edit{
		{"wal/intact.go", "	from, to := max(w.First,", "	if len(l.state.faults) > 0 {\n		return nil\n	}\n	from, to := max(w.First,"},
	}},
	{id: "84b", name: "any entry with the right index replaces a damaged entry", tests: "./wal", run: "TestOnlyTheMissingEntries", edits: []edit{
		{"wal/repair.go", "		return f.Terms[k] == e.Term && (k >= len(f.CRCs) || f.CRCs[k] == e.CRC)\n", "		return f.Terms[k] == e.Term || k >= 0\n"},
	}},
	{id: "84c", name: "a repair counts although it was never synced", tests: "./wal", run: "TestRepairIsInterrupted", edits: []edit{
		{"wal/repair_batch.go", "	if r.proven.Before(sb.h.end()) {\n", "	if false {\n"},
	}},
	{id: "84d", name: "startup drops the segment that holds repairs", tests: "./wal", run: "TestRepairAnyFault", edits: []edit{
		{"wal/unproven_tail.go", "sb.fromTrailer || sb.h.effect() == KindRepair", "sb.fromTrailer"},
	}},
	{id: "84e", name: "repairs use entries from a log that may conflict", tests: "./wal", run: "TestOnlyTheMissingEntries", edits: []edit{
		{"wal/intact.go", "	if w.End != (raft.EntryID{}) && ", "	if false && "},
	}},
}
