package runlimit

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"
)

// Budget limits the processes of one check. A context carries the budget to the code that starts those processes.
type Budget struct {
	Memory int64 // bytes, at any moment
	// CPU is the total for a program in another language. A runner has a limit for each job instead.
	CPU time.Duration

	// OutOfMemory is set once a process has been ended for its memory.
	OutOfMemory atomic.Bool
	used        atomic.Int64 // ns of CPU time
}

type budgetKey struct{}

// WithBudget returns a context that carries the budget.
func WithBudget(ctx context.Context, b *Budget) context.Context {
	return context.WithValue(ctx, budgetKey{}, b)
}

// BudgetOf returns the budget of a context, or nil.
func BudgetOf(ctx context.Context) *Budget {
	b, _ := ctx.Value(budgetKey{}).(*Budget)
	return b
}

// Charge records further CPU time and the current memory, and reports whether both are within the budget.
func (b *Budget) Charge(cpu time.Duration, memory int64) bool {
	if memory > b.Memory {
		b.OutOfMemory.Store(true)
	}
	return b.used.Add(int64(cpu)) <= int64(b.CPU) && memory <= b.Memory
}

// Exceeded describes the limit that the check has exceeded, or returns "".
func (b *Budget) Exceeded() string {
	switch {
	case b.OutOfMemory.Load():
		return MemoryReason(b.Memory)
	case b.used.Load() > int64(b.CPU):
		return fmt.Sprintf("the check did not finish within %v of CPU time", b.CPU)
	}
	return ""
}

// MemoryReason is the reason for ending a process that has exceeded this number of bytes.
func MemoryReason(limit int64) string {
	return fmt.Sprintf("the run needed more than %d MiB of memory", limit>>20)
}
