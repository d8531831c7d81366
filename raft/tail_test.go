package raft

import (
	"runtime"
	"testing"
	"weak"
)

// What the tail has dropped doesn't stay in memory, however large the entries are.
func TestTailFreesWhatItDrops(t *testing.T) {
	const count, size = 200, 512 << 10
	tl := tail{next: 1, entries: make([]Entry, 0, count)} // as after many small entries
	var all []weak.Pointer[byte]
	for i := range Index(count) {
		data := make([]byte, size)
		all = append(all, weak.Make(&data[0]))
		tl.append(Entry{Index: i + 1, Data: data})
		tl.evict(i, 10, 4*size)
	}
	runtime.GC()
	held := 0
	for _, p := range all {
		if p.Value() != nil {
			held++
		}
	}
	if most := 4 + 1 + droppedMax/size; held < 5 || held > most {
		t.Errorf("%d entries are in memory, want 5 to %d", held, most)
	}
	runtime.KeepAlive(tl.entries)
}

// While the state machine stalls, the committed and durable entries stay within the limit that memory.go documents.
func TestUnappliedEntriesStayWithinTheLimit(t *testing.T) {
	for _, size := range []int{400, 1000, 1600, 3000, 3001, 10_000} {
		n := witness(t, nil)
		limit := n.cfg.TailBytesMax + 2*n.cfg.UncommittedBytesMax
		for i := Index(10); i < 20; i++ {
			e := Entry{Term: 2, Index: i, Type: EntryCommand, Data: make([]byte, size)}
			e.CRC = EntryCRC(e)
			n.Receive(Message{Type: AppendEntries, From: 2, To: 1, Incarnation: 102, Term: 2,
				Prev: EntryID{2, i - 1}, Stamp: 55, Entries: []Entry{e}, Commit: i})
			if written := persistAll(n); len(written) != 1 {
				t.Fatalf("entries of %d bytes: entry %d causes a write of %d entries", size, i, len(written))
			}
			if total, _ := n.EntryBytes(); total > limit {
				t.Errorf("entries of %d bytes: %d bytes are in memory after entry %d, want at most %d", size, total, i, limit)
			}
		}
	}
}
