package api

import (
	"context"
)

// memoryFull reports whether memory forbids a store of this size to grow.
func (h *Head) memoryFull(bytes int64) bool {
	return h.MemoryCapacity != 0 && bytes >= h.MemoryCapacity
}

// checkMemory refuses a request that may add data while memory is full. Like the quota, the size is confirmed by a
// linearizable view, since a client may have compacted through another member. A stranded member keeps
// this refusal, because it must later hold the data of every write that it passes to the leader.
func (s *Service) checkMemory(ctx context.Context, head *Head) error {
	if !head.memoryFull(head.Bytes) {
		return nil
	}
	if head.MemoryCapacity > 0 {
		if view, _ := s.linearizableView(ctx); view != nil && !head.memoryFull(view.Bytes()) {
			return nil
		}
	}
	return errMemoryFull
}
