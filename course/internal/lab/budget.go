package lab

import (
	"cmp"
	"context"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/holdfast-db/holdfast/sim/laboratory/runlimit"
)

// The memory of all concurrent checks together, in MiB. The default leaves room for the grader in a container of 768 MB.
const (
	MemoryMiBDefault = 512
	MemoryMiBMin     = 128 // also the least share of a worker
)

const (
	workersMax = 4
	// programCheckCPU is the CPU time of a program in another language for one check.
	programCheckCPU = 10 * time.Minute
)

func (w *Workspace) memoryMiB() int { return cmp.Or(w.MemoryMiB, MemoryMiBDefault) }

func (w *Workspace) workers() int {
	return min(runtime.GOMAXPROCS(0), workersMax, w.memoryMiB()/MemoryMiBMin)
}

// budget returns one of several equal shares of the memory.
func (w *Workspace) budget(shares int) *runlimit.Budget {
	return &runlimit.Budget{Memory: int64(w.memoryMiB()/shares) << 20, CPU: programCheckCPU}
}

// run runs a check with one worker's share of the memory. A check that needs more runs again, alone and with all of the
// memory, so that no verdict depends on the number of workers or on other checks.
func (b *Build) run(ctx context.Context, c Check) (Result, error) {
	budget := b.budget(b.workers())
	b.memory.RLock()
	r, err := b.attempt(runlimit.WithBudget(ctx, budget), c)
	b.memory.RUnlock()
	// Close to its share, a check in Go may spend its CPU time on garbage collection instead of exceeding the share.
	cramped := r.Verdict == Limit && b.program == nil && b.workers() > 1
	if ctx.Err() == nil && (cramped || budget.OutOfMemory.Load()) {
		b.memory.Lock()
		defer b.memory.Unlock()
		b.freeMemory()
		defer b.freeMemory()
		budget = b.budget(1)
		r, err = b.attempt(runlimit.WithBudget(ctx, budget), c)
	}
	if r.Verdict == Limit {
		r.Reason = cmp.Or(budget.Exceeded(), r.Reason)
	}
	return r, cmp.Or(ctx.Err(), err)
}

// freeMemory frees the memory that earlier checks of a program in another language have left in use.
func (b *Build) freeMemory() {
	if b.program != nil {
		b.program.EndIdle()
		debug.FreeOSMemory()
	}
}
