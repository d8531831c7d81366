package simcmd

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
)

// What a simulation keeps the heap at, for each worker. Runs allocate hundreds of
// megabytes and keep 8 to 50 of them.
const (
	ballastBytes    = 32 << 20
	heapBytes       = 128 << 20
	heapWorkersMost = 32
)

// steadyHeap sets the garbage collector up for runs. What is returned counts as a part of
// the heap while it is alive, but takes no memory, since nobody touches it. So the heap may
// grow to about the same size whatever the runs keep at the moment. Else the runtime returns
// memory to the system after one collection and takes it back before the next, again and
// again.
func steadyHeap(workers int) []byte {
	runtime.MemProfileRate = 0 // nobody asks for the profile
	debug.SetGCPercent(200)
	workers = min(workers, heapWorkersMost)
	largePages.Do(func() { askLargePages(workers * heapBytes) })
	return make([]byte, workers*ballastBytes)
}

// protocolHeapMax bounds the live heap with a user's protocol, in addition to heapBytes for each worker. A loop that
// allocates could otherwise exhaust the machine's memory before it is reported as a hang. A test lowers the limit.
var protocolHeapMax int64 = 2 << 30

// heapExceeded reports whether the last garbage collection found more live memory than the limit for a protocol,
// plus the simulator's own allowance.
func heapExceeded(allowance int64) bool {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	return int64(live[0].Value.Uint64()) > protocolHeapMax+allowance
}

var largePages sync.Once

// askLargePages has the heap grow in huge pages, where the system has them: runs touch
// all of it in turn, more than a processor has small pages at hand. The runtime has no
// setting for that, but what it takes first it uses first, once that is free again.
func askLargePages(bytes int) {
	adviseLargePages(make([]byte, bytes))
	runtime.GC()
}
