package replbench

import (
	"math/rand/v2"

	"github.com/holdfast-db/holdfast/raft"
)

// event is an input of a member's core. Only one of its fields is set.
type event struct {
	message   *raft.Message
	proposal  *proposal
	persisted raft.Write
	loaded    *raft.Loaded
	campaign  bool
	gathered  uint64 // this timer of the policy has ended
	tick      bool
}

// proposal is a command whose proposer waits.
type proposal struct {
	data []byte
	done chan struct{} // has room for one answer
}

func newProposal(size int) *proposal {
	p := &proposal{data: make([]byte, size), done: make(chan struct{}, 1)}
	for i := range p.data {
		p.data[i] = byte(rand.Uint32()) // so that no layer can compress it
	}
	return p
}
