package admission

import (
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

// A slow commit of a lone write shows a long round trip, which needs a larger window. Behind the entries of other members,
// the same delay shows a queue, which a larger window would only lengthen.
func TestQueueOfOtherMembersDoesNotEnlargeTheWindow(t *testing.T) {
	for queued, grows := range map[int]bool{0: true, 4 << 20: false} {
		m := newMember()
		before := m.Stats().Limit.Bytes
		m.last++
		m.Received([]raft.Entry{{Type: raft.EntryCommand, Index: m.last, Data: make([]byte, queued)}}, m.committed)
		m.submit("client", putOf(1<<10))
		for range 10 {
			m.tick(0)
		}
		m.commit()
		if after := m.Stats().Limit.Bytes; (after > before) != grows {
			t.Errorf("behind %d bytes, the window goes from %d to %d bytes", queued, before, after)
		}
	}
}
