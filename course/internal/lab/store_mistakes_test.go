package lab

// The variants in this file are edits of testdata/logstore and testdata/pythonstore. The name of a mistake begins with a
// check that must fail.

const (
	appendRecord = "store(s.log, record[:cap(record)], s.end)"
	rewriteTail  = "return store(f, data[last:s.end], last)"
	cutTail      = "f.Truncate(int64(s.end))"
	scanTail     = "if s.begins(data, at) {"
	badRecord    = "le.Uint32(record[20:]) != sum(record[header:size])"
	ownSalt      = " && le.Uint64(data[at:]) == s.salt"
	ownOffset    = " && le.Uint64(data[at+8:]) == uint64(at)"
	syncRename   = `return s.disk.SyncDir(".") }, // the snapshot's name`
	newSnapshot  = `f, err = s.disk.Create("snapshot.new")`
	isLeftover   = `name != "snapshot" && `
	logIsLong    = "s.end > logMin+s.snapshotBytes"
	beginCommit  = "body := numbers(nil, s.revision+uint64(len(writes)), s.compacted)"
	refuseAppend = "if s.failed != nil {\n\t\treturn s.failed\n\t}"
	logCompact   = "return s.append(numbers(nil, s.revision, revision))"
)

// storeDesigns are correct.
var storeDesigns = []variant{
	edit("log and snapshot"),
	edit("blocks of 4 KiB, a long log and the order of a map", "align  = 512", "align = 4096", "64 << 10", "192 << 10", "slices.Sorted(", "slices.Collect("),
	edit("a preallocated log, and a checkpoint at each start and compaction", rewriteTail, "_ = last\nreturn s.checkpoint()", cutTail, "error(nil)",
		"// the log's name", "\nfunc() error { return store(s.log, make([]byte, logMin), 0) },",
		logCompact, "if s.append(numbers(nil, s.revision, revision)) == nil { s.failed = s.checkpoint() }\nreturn s.failed"),
	edit("four syncs for each group, and a retry after an error", appendRecord, `inOrder(
		func() error { if `+appendRecord+` == nil { return nil }; return `+appendRecord+` },
		s.log.SyncData, s.log.SyncData, func() error { return s.disk.SyncDir(".") })`),
	edit("a failed record is undone, and the engine continues", "s.failed != nil {\n\t\treturn s.failed\n\t}\n\ts.apply",
		"s.failed != nil {\nerr := s.failed\ns.failed = errors.Join(s.log.Truncate(int64(s.end)), s.log.SyncData())\nreturn err\n}\ns.apply"),
}

// recordPerWrite gives each write of a group its own record, and syncs after the last record.
var recordPerWrite = []string{
	"failed              error", "failed error\nmore bool", scanTail, "if false {", logIsLong, "!s.more && " + logIsLong,
	beginCommit, "for ; len(writes) > 1; writes = writes[1:] { s.more = true; s.Commit(writes[:1]); s.more = false }\n" + beginCommit,
	appendRecord, "func() error { if s.more { _, err := s.log.WriteAt(record[:cap(record)], int64(s.end)); return err }; return " + appendRecord + " }()",
}

var globalStore = unsafe("restarts: the data is in a global variable", "func Open(disk vfs.FS, random uint64) (engine.Engine, error) {",
	"var global = vfs.NewMem()\nfunc Open(disk vfs.FS, random uint64) (engine.Engine, error) {\ndisk = global")

var storeMistakes = []variant{
	globalStore,
	unsafe("restarts: no sync", "return f.SyncData()", "return nil"),
	unsafe("restarts: an empty value deletes", "if v.deleted {", "if len(v.value) == 0 {"),
	unsafe("sizes: a length of 16 bits", "uint32(len(body))", "uint32(uint16(len(body)))"),
	unsafe("sizes: a record that fills its last sector is dropped", "padded(size) > len(record)", "padded(size) > len(record) || size == len(record)"),
	unsafe("sizes: recovery refuses records above 1 MiB", "size <= header", "size <= header || size > 1<<20"),
	edit("power-cuts: no checksum", badRecord, "false"),
	edit("torn-writes: a partial header", "at+header <= len(data)", "at+16 <= len(data)"),
	unsafe("power-cuts: recovery shows the page cache", rewriteTail, "_ = last\nreturn nil"),
	unsafe("power-cuts: recovery doesn't sync the directory", `err := disk.SyncDir(".")`, "err := error(nil)"),
	unsafe("power-cuts: new records follow the torn tail", "if err := "+cutTail, "defer func() { s.end = padded(len(data)) }()\nif err := error(nil)"),
	unsafe("power-cuts: a torn tail is an error", "\t\t\tbreak", "return errDamaged"),
	unsafe("recovery-cuts: recovery empties and refills the log", "if err := "+cutTail, "if s.end < len(data) { last = 0; f.Truncate(0) }\nif err := "+cutTail),
	edit("large-writes: the checksum covers 32 KiB", "ChecksumIEEE(body)", "ChecksumIEEE(body[:min(len(body), 32<<10)])"),
	unsafe("nested-records: a copied header counts as evidence", scanTail, "if at+header <= len(data)"+ownSalt+" {"),
	edit("syncs-per-write: a sync for each write", beginCommit, "for ; len(writes) > 1; writes = writes[1:] { s.Commit(writes[:1]) }\n"+beginCommit),
	edit("latency: a checkpoint for each group", logIsLong, "true"),
	unsafe("torn-groups: a discarded record returns", append([]string{cutTail, "error(nil)"}, recordPerWrite...)...),
	unsafe("torn-groups: the truncation is not synced", append([]string{cutTail, "f.SyncData()", rewriteTail, "_ = last\nreturn " + cutTail}, recordPerWrite...)...),
	unsafe("large-groups: a count of 8 bits", "uint64(len(writes))", "uint64(uint8(len(writes)))"),
	unsafe("large-groups: a record above 5 MiB counts as damage", "if size <= header", "if size > 5<<20 && size <= len(record) { return errDamaged }\nif size <= header"),
	edit("bounded-space: no checkpoint", logIsLong, "false"),
	edit("bounded-space: old logs stay open", "s.log.Close()", ""),
	edit("bounded-restart: a long log", "64 << 10", "500 << 10"),
	edit("idle-restarts: a start resets the size of the log", rewriteTail, "s.snapshotBytes += s.end\n"+rewriteTail),
	edit("deleted-keys: tombstones stay", " && !versions[n-1].deleted", ""),
	edit("leftovers: temporary files stay", newSnapshot, `f, err = s.disk.Create(fmt.Sprint("t", s.id))`, `Rename("snapshot.new"`, `Rename(fmt.Sprint("t", s.id)`,
		"generation, salt  ", "id, generation, salt", "salt: random", "id: random, salt: random", isLeftover, isLeftover+"name[0] != 't' && "),
	unsafe("leftovers: log-10 before log-9 counts as a gap", "if err := s.clean(); err != nil {",
		`if names, _ := disk.List("."); slices.Contains(names, "log-9") && s.generation == 10 { return nil, errDamaged }`+"\nif err := s.clean(); err != nil {"),
	unsafe("checkpoint-cuts: a rename before the sync", "defer f.Close(); return store(f, data, 0)", "f.WriteAt(data, 0); if s.generation > 1 { return nil }; return f.SyncData()",
		"s.clean,", "func() error { defer f.Close(); return f.SyncData() }, s.clean,"),
	unsafe("checkpoint-cuts: the log is removed before the rename is durable", syncRename, `s.clean(); return s.disk.SyncDir(".") },`),
	unsafe("checkpoint-cuts: one sync for two names", `return s.disk.SyncDir(".") }, // the log's name`, `if s.generation > 1 { return nil }; return s.disk.SyncDir(".") },`),
	unsafe("checkpoint-cuts: an old temporary file keeps its tail", isLeftover, `name[0] != 's' && `, newSnapshot, "if "+newSnapshot+`; err != nil { f, err = s.disk.Open("snapshot.new") }`),
	unsafe("checkpoint-cuts: a start removes files before it syncs the directory", `err := disk.SyncDir(".")`, "err := error(nil)", "if s.generation == 0 {", "disk.SyncDir(\".\")\nif s.generation == 0 {"),
	unsafe("compactions: an empty snapshot loses the revision", "s.apply(data[20:])", "s.apply(data[20:])\nif len(s.keys) == 0 { s.revision = 0 }"),
	unsafe("past-reads: a snapshot has only current values", "range s.keys[key] {", "range s.keys[key][len(s.keys[key])-1:] {"),
	unsafe("past-reads: a group has one revision", "s.revision + uint64(i) + 1", "s.revision + uint64(i-i+len(writes))"),
	unsafe("past-reads: future reads succeed", "case revision > s.revision:", "case false:"),
	unsafe("compactions: the compaction moves back", "revision <= s.compacted", "revision == s.compacted"),
	unsafe("compactions: a compaction in the future", "if revision > s.revision {", "if false {"),
	unsafe("compactions: one version too many is discarded", "upTo(versions, s.compacted)", "upTo(versions, s.compacted+1)"),
	unsafe("long-history: a revision of 16 bits", "s.revision = next()", "s.revision = next() & 0xffff"),
	unsafe("compaction-cuts: the next write stores the compaction", logCompact, "s.apply(numbers(nil, s.revision, revision))\nreturn nil"),
	unsafe("history-cuts: a snapshot omits the compaction", "s.salt), s.revision, s.compacted)", "s.salt), s.revision, 0)"),
	unsafe("failed-syncs: a sync is retried", "return f.SyncData()", "if f.SyncData() == nil { return nil }\nreturn f.SyncData()"),
	unsafe("failed-syncs: recovery only syncs", rewriteTail, "_ = last\nreturn f.SyncData()"),
	unsafe("failed-syncs: recovery ignores an error", rewriteTail, "store(f, data[last:s.end], last)\nreturn nil"),
	unsafe("failed-syncs: a write is visible before its sync", "\ts.apply(body)\n", "", "record := le.", "s.apply(body)\nrecord := le."),
	unsafe("failed-writes: a full disk cuts a snapshot short", "return store(f, data, 0)", "if err := store(f, data, 0); s.generation == 1 || !errors.Is(err, vfs.ErrNoSpace) { return err }; return f.SyncData()"),
	unsafe("failed-names: an error of the directory's sync is ignored", syncRename, `if err := s.disk.SyncDir("."); s.generation == 1 { return err }; return nil },`),
	edit("failed-names: writes continue after a failed checkpoint", refuseAppend, "if s.log == nil { return s.failed }"),
	unsafe("failed-reads: an unreadable snapshot is absent", "errors.Is(err, vfs.ErrNotExist)", "err != nil"),
	unsafe("failed-reads: a read error ends the log", "return f, data, err", "return f, data, nil"),
	unsafe("failed-compactions: an error is dropped", logCompact, "s.append(numbers(nil, s.revision, revision))\nreturn nil"),
	unsafe("failed-recoveries: an error of the directory's sync is ignored", `err := disk.SyncDir("."); err != nil`, `err := disk.SyncDir("."); false`),
	unsafe("failed-recoveries: an error of the rewrite is ignored", rewriteTail, "f.WriteAt(data[last:s.end], int64(last))\nreturn f.SyncData()"),
	unsafe("large-faults: recovery rewrites only 1 MiB", rewriteTail, "last = max(last, s.end-1<<20)\n"+rewriteTail),
	unsafe("large-faults: the search for evidence ends after 1 MiB", "at < len(data); at += align", "at < min(len(data), s.end+1<<20); at += align"),
	edit("large-faults: a renamed file has no checksum", logIsLong, "true", " || le.Uint32(data) != crc32.ChecksumIEEE(data[4:])", ""),
	unsafe("damaged-log: damage is a torn tail", scanTail, "if false {"),
	unsafe("damaged-log: the search for evidence ends after 16 KiB", "at < len(data); at += align", "at < min(len(data), s.end+16<<10); at += align"),
	unsafe("damaged-log: records share a sector", "align  = 512", "align = 1"),
	unsafe("damaged-log: a misplaced record is accepted", ownOffset, ""),
	unsafe("damaged-headers: a length beyond the file is a torn tail", "if size <= header", "if size > len(record) { data = data[:s.end] }\nif size <= header"),
	unsafe("damaged-log: the log is cut before the error", scanTail, scanTail+"\n"+cutTail),
	edit("damaged-checkpoint: a snapshot has no checksum", " || le.Uint32(data) != crc32.ChecksumIEEE(data[4:])", ""),
	unsafe("damaged-headers: the checksum omits the header", "!= crc32.ChecksumIEEE(data[4:])", "!= sum(data[20:])", "data, crc32.ChecksumIEEE(data[4:])", "data, sum(data[20:])"),
}

var pythonStoreMistakes = []variant{
	unsafe("power-cuts: the segment's name is not synced", `            self.disk.sync_dir("data")`, `            self.disk.sync_dir()`),
	unsafe("power-cuts: the root is overwritten in place", "self.sequence += step", "self.sequence += 2 * step"),
	edit("power-cuts: an exception", "except StoreError:\n                pass", "except StoreError:\n                roots[7]"),
	unsafe("checkpoint-cuts: a recycled segment's name is not synced", `            self.disk.sync_dir("data")`, `                self.disk.sync_dir("data")`),
	unsafe("damaged-in-use: a read has no checksum", "unseal(self.read(position, size), position)", "self.read(position, size)[:-4]"),
	unsafe("damaged-in-use: a merge gives damage a new checksum", "unseal(data[p - self.start : p - self.start + size], p)", "data[p - self.start : p - self.start + size - 4]"),
}
