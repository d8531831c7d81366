package serve

import (
	"cmp"
	"os"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/periodic"
	"github.com/holdfast-db/holdfast/internal/health/capacity"
	"github.com/holdfast-db/holdfast/server"
)

// softLimitPeriod is the interval at which the soft limit is adjusted for memory outside the heap.
const softLimitPeriod = 200 * time.Millisecond

// limitPeriod is how often the container's limit is read; a container can be resized.
const limitPeriod = 5 * time.Second

// memoryBound returns a function for the resident memory that a member should stay below; 0 if nothing bounds it.
func memoryBound(cfg server.Config) func() int64 {
	var limit capacity.Limit
	var read time.Time
	return func() int64 {
		if time.Since(read) >= limitPeriod {
			read = time.Now()
			// After an error the last limit stays. The member logs an error at its start.
			if next, err := capacity.LimitFor(cfg.MemoryLimitBytes); err == nil || limit.Bytes == 0 {
				limit = next
			}
		}
		return capacity.Smaller(capacity.Memory(cmp.Or(cfg.QuotaBytes, server.DefaultQuotaBytes)), limit.Bytes)
	}
}

// keepSoftLimit maintains Go's soft memory limit until stop is closed, unless the user has set GOMEMLIMIT. The limit
// depends on the live heap, which can double within a period, so it is also renewed after each collection.
func keepSoftLimit(bound func() int64, stop <-chan struct{}) {
	if os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	current := debug.SetMemoryLimit(-1)
	defer debug.SetMemoryLimit(current)
	collected := nextCollection()
	for {
		// Setting the limit stops the world for a moment, so small changes are skipped.
		if b := bound(); b > 0 {
			if next := capacity.ReadUsage().SoftLimit(b); max(next-current, current-next) > next/128 {
				current = next
				debug.SetMemoryLimit(next)
			}
		}
		select {
		case <-stop:
			return
		case <-periodic.Next(softLimitPeriod):
		case <-collected:
			collected = nextCollection()
		}
	}
}

// nextCollection returns a channel that is closed after the next garbage collection.
func nextCollection() <-chan struct{} {
	done := make(chan struct{})
	runtime.AddCleanup(new(*byte), func(done chan struct{}) { close(done) }, done)
	return done
}
