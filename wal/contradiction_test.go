package wal

import (
	"errors"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
)

// The files in these tests have correct checksums and contradictory contents, as a bug in the writer could leave them.

// forge writes a batch at the end of the log, without the checks of Append. The batch proves all earlier batches durable.
func forge(t *testing.T, l *Log, kind Kind, prev raft.EntryID, rows ...raft.Entry) {
	t.Helper()
	s := l.current()
	at := Pos{s.seq, l.block}
	b := batch{prev: prev, entries: rows}
	h := header{kind: kind, pos: at, synced: at, chain: l.chain, prev: prev, last: b.last(), hard: l.state.hard}
	must2(s.file.WriteAt(l.enc.encode(&h, rows, s.salt), at.Offset()))(t)
	l.block = h.end().Block
	l.chain = h.nextChain()
}

// rewriteSuper writes a changed version of a closed log's superblock.
func rewriteSuper(t *testing.T, fs *disk.Mem, change func(*superblock)) {
	t.Helper()
	s, _, _, _, err := loadSuper(fs, testDir)
	must(t, err)
	s.version++
	change(s)
	f := must2(fs.Open(superPath))(t)
	must(t, errors.Join(writeSuper(f, *s), f.Close()))
}

// wantUnrepairable checks that Open refuses the log, changes nothing, and doesn't send the member to its peers for entries.
func wantUnrepairable(t *testing.T, fs *disk.Mem) {
	t.Helper()
	before := fs.Clone()
	if _, _, err := Open(testOptions(fs)); !errors.Is(err, ErrCorrupt) || repairable(err) {
		t.Errorf("Open returned %v, want corruption that peers can't repair", err)
	}
	sameDisk(t, before, fs)
}

// Each log begins with entry 1 of term 1 and entry 2 of term 3.
func TestOpenRefusesContradictoryBatches(t *testing.T) {
	id := func(i raft.Index, term raft.Term) raft.EntryID { return raft.EntryID{Index: i, Term: term} }
	for name, write := range map[string]func(*testing.T, *disk.Mem, *Log){
		"a malformed configuration": func(t *testing.T, _ *disk.Mem, l *Log) {
			forge(t, l, KindAppend, id(2, 3), malformedConfigAt(3, 3))
		},
		"a malformed configuration beside a damaged entry": func(t *testing.T, fs *disk.Mem, l *Log) {
			forge(t, l, KindAppend, id(2, 3), malformedConfigAt(3, 3), entry(4, 3, 10))
			forge(t, l, KindMark, id(4, 3))
			damageEntry(t, fs, 4)
		},
		"a term that decreases after a repair": func(t *testing.T, fs *disk.Mem, l *Log) {
			damageEntry(t, fs, 2)
			forge(t, l, KindRepair, id(1, 2), entry(2, 2, 10))
			forge(t, l, KindAppend, id(2, 2), entry(3, 2, 10))
		},
	} {
		t.Run(name, func(t *testing.T) {
			fs, _, l := emptyLog(t, 8)
			appendEntries(t, l, []raft.Entry{entry(1, 1, 10), entry(2, 3, 10)})
			write(t, fs, l)
			fs.Kill()
			wantUnrepairable(t, fs)
		})
	}
}

// The segments hold the entries 1 to 12.
func TestOpenRefusesSuperblockThatContradictsSegments(t *testing.T) {
	used := usedDisk(t)
	for name, change := range map[string]func(*superblock){
		"another last entry":            func(s *superblock) { s.durable.Last.Term++ },
		"a commit index beyond the log": func(s *superblock) { s.durable.Hard.Commit = 13 },
		"a snapshot beyond the log":     func(s *superblock) { s.snapshot.Last = raft.EntryID{Index: 13, Term: 1} },
		"a hole after the snapshot":     func(s *superblock) { s.start = s.durable.Link.Seq },
	} {
		t.Run(name, func(t *testing.T) {
			fs := used.Clone()
			rewriteSuper(t, fs, change)
			wantUnrepairable(t, fs)
		})
	}
}

// Replay takes the entries' identities from the table, and the log's end from the header, so the two must agree.
func TestTableMustLeadFromPrevToLast(t *testing.T) {
	config := configEntry(raft.ConfigAt{Config: testConfig(1)})
	reserved := entry(6, 2, 1)
	reserved.Type = rowConfig
	for name, c := range map[string]struct {
		kind  Kind
		rows  []raft.Entry
		valid bool
	}{
		"an append":                       {KindAppend, entries(5, 6, 2, 1), true},
		"a reset":                         {KindReset, []raft.Entry{config, entry(5, 2, 1), entry(6, 2, 1)}, true},
		"a reset without a configuration": {KindReset, entries(4, 6, 2, 1), false},
		"a repeated index":                {KindAppend, []raft.Entry{entry(6, 2, 1), entry(6, 2, 1)}, false},
		"a decreasing term":               {KindAppend, []raft.Entry{entry(5, 3, 1), entry(6, 2, 1)}, false},
		"the reserved type":               {KindAppend, []raft.Entry{entry(5, 2, 1), reserved}, false},
		"another last term":               {KindAppend, entries(5, 6, 3, 1), false},
	} {
		h := header{kind: c.kind, prev: raft.EntryID{Index: 4, Term: 2}, last: raft.EntryID{Index: 6, Term: 2}}
		payload := new(encoder).encode(&h, c.rows, 1)[headerBytes:]
		if _, err := decodeTable(&h, payload); (err == nil) != c.valid {
			t.Errorf("%s: error %v", name, err)
		}
	}
}

// Correct checksums don't make a batch intact. If the table is invalid, the batch's entries count as lost.
func TestBatchWithInvalidTableIsDamaged(t *testing.T) {
	reserved := entry(2, 3, 10)
	reserved.Type = rowConfig
	for name, second := range map[string]raft.Entry{
		"a decreasing term": entry(2, 2, 10),
		"a repeated index":  entry(3, 3, 10),
		"the reserved type": reserved,
	} {
		t.Run(name, func(t *testing.T) {
			fs, o, l := emptyLog(t, 8)
			first, third := entry(1, 3, 10), entry(3, 3, 10)
			appendEntries(t, l, []raft.Entry{first})
			forge(t, l, KindAppend, first.ID(), second, third)
			forge(t, l, KindMark, third.ID())
			fs.Kill()
			_, _, err := Open(o)
			corrupt, ok := errors.AsType[*CorruptError](err)
			if !ok || len(corrupt.Faults) != 1 || corrupt.Faults[0].First != 2 || corrupt.Faults[0].Last != 3 {
				t.Errorf("Open returned %v, want the loss of entries 2 to 3", err)
			}
		})
	}
}
