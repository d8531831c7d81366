package driver

import (
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/server/internal/condition"
	"github.com/holdfast-db/holdfast/server/internal/memguard"
)

// SetMemory stores the latest assessment of this member's memory, for status reports and request checks. It
// implements memguard.Member.
func (m *Member) SetMemory(s *memguard.State) { m.published.memory.Store(s) }

// OwnCapacity returns how many bytes of data this member's memory allows. It implements peerhttp.Member.
func (m *Member) OwnCapacity() int64 { return m.memory().Own }

// MemoryExhausted implements front.Member.
func (m *Member) MemoryExhausted() bool { return m.OwnCapacity() == memguard.Exhausted }

var noMemoryLimit memguard.State

func (m *Member) memory() *memguard.State {
	if s := m.published.memory.Load(); s != nil {
		return s
	}
	return &noMemoryLimit
}

// memoryConditions returns the health report's entry for a member that refuses writes for lack of memory, or nil
// if st shows no such problem.
func memoryConditions(st *observation) []reason.Condition {
	if !st.conditions.Has(condition.MemoryFull) {
		return nil
	}
	return newCondition(reason.MemoryFull, "%s", st.MemoryFull)
}
