package capacity

import (
	"runtime/metrics"

	"github.com/holdfast-db/holdfast/internal/base/offheap"
)

// unseenBytes is the allowance for resident memory that neither Go nor package offheap counts: the pages of the
// binary, and the stacks of threads.
const unseenBytes = 32 << 20

// Usage is the memory of the process, in bytes.
type Usage struct {
	Live     int64 // heap objects that the last collection found reachable
	Objects  int64 // heap objects, including garbage that is not collected yet
	Overhead int64 // the rest of what Go holds and can't release: stacks, metadata, gaps between objects
	OffHeap  int64 // of package offheap
}

// ReadUsage measures the process without stopping the world.
func ReadUsage() Usage {
	m := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/free:bytes"}, {Name: "/memory/classes/heap/released:bytes"},
	}
	metrics.Read(m)
	value := func(i int) int64 { return int64(m[i].Value.Uint64()) }
	return Usage{Live: value(0), Objects: value(1), Overhead: value(2) - value(1) - value(3) - value(4), OffHeap: offheap.InUse()}
}

// SoftLimit returns the value for debug.SetMemoryLimit that keeps the resident memory of the process below a bound.
//
// If the live heap leaves no room below the bound, Go would collect without pause and free nothing. So the result
// always leaves room for garbage, a twentieth of the live heap and at least 16 MiB, even if that exceeds the bound.
func (u Usage) SoftLimit(bound int64) int64 {
	floor := u.Overhead + u.Live + max(u.Live/20, 16<<20)
	floor += floor / 32 // Go's heap goal stays 3 % below the limit
	// A sixty-fourth is for page tables, which a container is charged for, and for collections that end late.
	return max(bound-bound/64-unseenBytes-u.OffHeap, floor)
}
