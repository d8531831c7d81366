package transport

import (
	"math"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

func TestLargestEntryFitsInAFrame(t *testing.T) {
	const most = math.MaxUint64 - EntriesMax
	m := raft.Message{
		Type: raft.AppendEntries, From: most, To: most, Incarnation: most, Term: most, Lineage: most,
		Epoch: raft.Epoch{Boot: most, Nonce: most, Term: most, Last: most},
		Prev:  raft.EntryID{Term: most, Index: most}, Stamp: most, Commit: most, Match: most,
		Entries: []raft.Entry{{Term: most, Index: most + 1}},
	}
	if size := len(AppendMessageFrame(nil, &m)) + EntryBytesMax; size > KindRaft.PayloadMax() {
		t.Errorf("the frame has %d bytes, and %d fit", size, KindRaft.PayloadMax())
	}
}
