package main

var logMutants = []mutant{
	{id: "35a", name: "the first batch of a segment is not synced", edits: []edit{
		{"wal/log.go", "	sync := b.mustSync || l.o.Policy.Safe()\n", "	sync := (b.mustSync || l.o.Policy.Safe()) && h.kind != KindOpen\n"},
	}},
	{id: "35b", name: "batches are not synced at all", edits: []edit{
		{"wal/log.go", "	sync := b.mustSync || l.o.Policy.Safe()\n", "	sync := b.mustSync\n"},
	}},
	{id: "36", name: "the directory is not synced after a segment is renamed", edits: []edit{
		{"wal/segment.go", "	if err := p.dir.fs.SyncDir(p.dir.path); err != nil {\n		return err\n	}\n", ""},
	}},
	{id: "37", name: "a failed sync is retried", edits: []edit{
		{"wal/log.go", "if err := s.file.SyncData(); err != nil {", "if err := s.file.SyncData(); err != nil && s.file.SyncData() != nil {"},
	}},
	{id: "38", name: "any corrupted batch is treated as the end of the log", edits: []edit{
		{"wal/replay.go", "		if !here.Before(r.proven) && !r.provesGapDurable(sb) {", "		if true {"},
		{"wal/replay.go", "	if at < end {", "	if false {"},
	}},
	{id: "39", name: "a block of zeros is treated as the end of the log", edits: []edit{
		{"wal/scan.go", "		b := im.block(i)\n		if h, ok := decodeHeader(b, salt); ok && h.pos == (Pos{im.seq, i}) {", "		b := im.block(i)\n		if binary.LittleEndian.Uint64(b) == 0 {\n			break\n		}\n		if h, ok := decodeHeader(b, salt); ok && h.pos == (Pos{im.seq, i}) {"},
	}, faults: "lost-write,bit-rot,kill"},
	{id: "40", name: "an entry's CRC covers neither type nor index", edits: []edit{
		{"raft/codec.go", "	// The header is hashed inline", "	e.Type, e.Index = 0, 0\n	// The header is hashed inline"},
	}},
	{id: "41", name: "the old content of a recycled segment is read as log", edits: []edit{
		{"wal/header.go", "le.Uint64(b) != batchMagic^salt || ", ""},
		{"wal/scan.go", "ok && h.pos == (Pos{im.seq, i}) {", "ok && h.pos.Block == i {"},
		{"wal/scan.go", "if ok && h.pos.Seq == im.seq && h.pos.Block >= at", "if ok && h.pos.Block >= at"},
		{"wal/replay.go", "if r.gap != nil || r.chainKnown && h.chain != r.chain {", "if r.gap != nil {"},
	}},
	{id: "42", name: "a recovered tail counts as durable without another sync", edits: []edit{
		{"wal/unproven_tail.go", "	r.base, r.baseChosen = r.proven, true\n", "	r.base, r.baseChosen = r.proven, true\n	for _, sb := range batches {\n		if sb.intact {\n			r.base = later(r.base, sb.h.end())\n		}\n	}\n	if r.base != r.proven {\n		return\n	}\n"},
	}},
	{id: "43", name: "both copies of the superblock are written before one sync", edits: []edit{
		{"wal/superfile.go", "	if w.at%2 == 1 {", "	if w.at >= 2 {"},
		{"wal/superfile.go", "uint32(w.super.version%2)+uint32(w.at), w.block", "uint32(w.super.version%2)+uint32(2*w.at), w.block"},
	}, faults: "sync-error"},
	{id: "45", name: "a full disk is ignored when a segment is allocated", edits: []edit{
		{"wal/segment.go", "	return p.file.Allocate(p.size)\n}\n\n// openSpare", "	_ = p.file.Allocate(p.size)\n	return nil\n}\n\n// openSpare"},
	}, faults: "disk-full"},
}

var snapshotMutants = []mutant{
	{id: "46a", name: "a snapshot is renamed before it is synced", edits: []edit{
		{"snapshot/writer.go", "	w.next = w.rename\n	return w.file.SyncData()", "	w.next = w.rename\n	return nil"},
	}},
	{id: "46b", name: "the directory is not synced after a snapshot is renamed", edits: []edit{
		{"snapshot/writer.go", "	if err := w.dir.fs.SyncDir(w.dir.options.Path); err != nil {\n		return err\n	}\n", ""},
	}},
	{id: "46c", name: "a received snapshot is not synced", edits: []edit{
		{"snapshot/receiver.go", "errors.Join(r.sync(), r.Close())", "r.Close()"},
	}},
	{id: "46d", name: "the directory is not synced after a received snapshot is renamed", edits: []edit{
		{"snapshot/receiver.go", "	if err := r.dir.fs.SyncDir(r.dir.options.Path); err != nil {\n		return raft.SnapshotMeta{}, fmt.Errorf(\"snapshot: sync directory: %w\", err)\n	}\n", ""},
	}},
	{id: "47a", name: "the log is compacted before it durably reaches the snapshot's last entry", edits: []edit{
		{"member/internal/snapshotpolicy/compaction.go", " && m.Persisted >= p.ready.meta.Last.Index\n", "\n"},
	}, faults: "disk-full,slow-disk"},
	{id: "47b", name: "segments are recycled before the superblock records the new log start", tests: "./wal", run: "TestSegmentsOutliveSuper", edits: []edit{
		{"wal/compact.go", "	l.stats.BytesSinceSnapshot = 0\n", "	for len(l.segments) > 1 && l.segments[0].seq < l.super.start {\n		l.retire(0, 1)\n	}\n	l.stats.BytesSinceSnapshot = 0\n"},
	}},
	{id: "48", name: "a snapshot claims one more entry than it holds", edits: []edit{
		{"member/replica/apply_actor.go", "Index: raft.Index(a.state.AppliedIndex())},\n		Config", "Index: raft.Index(a.state.AppliedIndex() + 1)},\n		Config"},
	}},
	{id: "49a", name: "a snapshot lacks the leases", edits: []edit{
		{"member/state/export.go", "		e.takeLeases()\n	}\n", "		return nil, false\n	}\n"},
		{"member/state/load.go", "	if got := s.Hash(); got != l.hash {", "	if false {\n		got := uint64(0)"},
		{"member/replica/snapshot_files.go", "s.Hash() != file.StateHash() || ", ""},
	}},
	{id: "49b", name: "a snapshot lacks the members, and hashes are not compared", edits: []edit{
		{"member/state/export.go", "	if e.at >= len(e.members) {\n		return e.removedMember(b)\n	}\n	m := &e.members[e.at]\n	b = binary", "	if e.at >= 1 || len(e.members) == 0 {\n		return nil, false\n	}\n	m := &e.members[e.at]\n	b = binary"},
		{"member/state/load.go", "		return fmt.Errorf(\"%w: request window for an unknown member\", ErrBadSnapshot)", "		row = &memberRow{}"},
		{"member/state/load.go", "	if got := s.Hash(); got != l.hash {", "	if false {\n		got := uint64(0)"},
		{"member/replica/snapshot_files.go", "s.Hash() != file.StateHash() || ", ""},
	}},
	{id: "49c", name: "a snapshot lacks the users and the roles, and hashes are not compared", edits: []edit{
		{"member/state/export.go", "	e.roles, e.users = authRows(e.view.auth)\n", ""},
		{"member/state/load.go", "	if got := s.Hash(); got != l.hash {", "	if false {\n		got := uint64(0)"},
		{"member/replica/snapshot_files.go", "s.Hash() != file.StateHash() || ", ""},
	}},
	{id: "50", name: "entries are applied while a snapshot waits to be restored", edits: []edit{
		{"raft/applier.go", "	return a.restore == nil && a.delivered < n.log.commit", "	return a.delivered < n.log.commit"},
	}},
	{id: "51", name: "a received block's hash is not compared", edits: []edit{
		{"snapshot/receiver.go", "blockHash(c.hash, b[:blockHeaderBytes-hashBytes], b[blockHeaderBytes:n]) != h.hash {", "blockHash(c.hash, b[:blockHeaderBytes-hashBytes], b[blockHeaderBytes:n]) != h.hash && false {"},
	}},
	{id: "51b", name: "a snapshot that its sender can't read is offered repeatedly", tests: "./sim", run: "TestScenarios/rotten-snapshot", edits: []edit{
		{"member/replica/snapshots.go", "	if ev.Unreadable && ", "	if false && "},
	}},
	{id: "51c", name: "damage found on a running member's disk is reported but not repaired", edits: []edit{
		{"member/internal/snapshotpolicy/damage.go", "func (d *snapshotDamage) found() bool { return d.unreadable || d.to > 0 }", "func (d *snapshotDamage) found() bool { return d.unreadable }"},
	}},
	{id: "51d", name: "a new snapshot is written, but the log still starts before the damage", tests: "./member/replica", run: "TestScrubHeals", edits: []edit{
		{"member/internal/snapshotpolicy/compaction.go", "		first = max(first, p.damage.to+1)\n", ""},
	}},
	{id: "85a", name: "a member's own state hash counts as a majority", edits: []edit{
		{"member/replica/state_hash.go", "majority := isAuthoritative(", "majority := true || isAuthoritative("},
	}, faults: "spoilt-state"},
	{id: "85b", name: "a member whose state differs from the majority's continues", edits: []edit{
		{"member/replica/diverged_state.go", "	if c.diverged.at == 0 {\n", "	if false {\n"},
	}, faults: "spoilt-state"},
	{id: "85e", name: "any single member, not a majority, outvotes a differing state", edits: []edit{
		{"member/replica/state_hash.go", "case majority && hash != mine.Hash:", "case hash != mine.Hash:"},
		{"member/replica/state_hash.go", "append([]MemberHashes{own}, others...)", "append(slices.Clone(others), own)"},
	}, faults: "spoilt-state"},
	{id: "85c", name: "a state copied from another member counts as confirmation of that member's state", tests: "./member/replica", run: "TestCompareStates", edits: []edit{
		{"member/replica/state_hash.go", "have(id, false)", "have(id, true)"},
	}},
	{id: "85d", name: "an outvoted member with a damaged log repairs the log and serves its snapshots", tests: "./member/replica", run: "TestMemberWithWrongStateEnds", edits: []edit{
		{"member/replica/open.go", "cmp.Or(checkDivergedBefore(cfg), err)", "cmp.Or(err, checkDivergedBefore(cfg))"},
	}},
	{id: "52", name: "a snapshot's state is one entry behind its index", edits: []edit{
		{"member/state/export.go", "TimedSince())), e.view.applied)", "TimedSince())), e.view.applied-1)"},
		{"member/replica/snapshot_files.go", " || s.AppliedIndex() != uint64(last.Index) {", " {"},
	}},
}
