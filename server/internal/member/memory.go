package member

import (
	"github.com/holdfast-db/holdfast/internal/reason"
	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/internal/memguard"
)

// SetMemory implements memguard.Member.
func (m *Member) SetMemory(s *memguard.State) { m.published.memory.Store(s) }

// OwnCapacity implements peerhttp.Member.
func (m *Member) OwnCapacity() int64 { return m.memory().Own }

var noMemoryLimit memguard.State

func (m *Member) memory() *memguard.State {
	if s := m.published.memory.Load(); s != nil {
		return s
	}
	return &noMemoryLimit
}

// memoryConditions returns the condition of a member that refuses writes for lack of memory.
func memoryConditions(st *api.Status) []reason.Condition {
	if st.MemoryFull == "" {
		return nil
	}
	return newCondition(reason.MemoryFull, "%s", st.MemoryFull)
}
