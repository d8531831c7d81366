package serve

import (
	"os"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/periodic"
)

// Go lets the heap grow in proportion to the live heap. A member's live heap is its data, and doubling that memory is
// wasteful: most of the data is in chunks without pointers, which cost almost nothing to collect. For a small heap, the
// same rule collects far too often. The allowance for garbage is therefore a number of bytes.
const (
	gcRoomBytes  = 64 << 20
	gcPercentMin = 10
	gcPercentMax = 2000
	// gcPercentGrowing is for a member whose data grows fast, as while it reads the end of its log
	// or another's snapshot: each collection goes through all of it.
	gcPercentGrowing = 50
	// gcPercentStarting applies while a member loads its own snapshot, which produces almost no garbage.
	gcPercentStarting = 400
	gcPeriod          = time.Second
)

// starting is set while a member reads its snapshot and its log.
var starting atomic.Bool

// After a load Go keeps the room that it needed. A member that has allocated little for
// quietPeriods gives it back, if it is worth the work.
const (
	quietPeriods  = 5
	quietBytes    = 4 << 20 // in a period
	unneededBytes = 16 << 20
)

// tuneGC keeps the collector's room at gcRoomBytes, and gives memory back that isn't needed,
// until stop is closed; GOGC leaves both to Go.
func tuneGC(stop <-chan struct{}) {
	if os.Getenv("GOGC") != "" {
		return
	}
	var gc collector
	gc.tune()
	for {
		select {
		case <-stop:
			return
		case <-periodic.Next(gcPeriod):
			gc.tune()
		}
	}
}

// collector holds the current setting of Go's garbage collector, and the measurements behind that setting.
type collector struct {
	percent   int
	live      uint64
	allocated uint64 // since the start, a period ago
	quiet     int64  // periods
	needed    uint64 // live when memory was given back last
}

func (c *collector) tune() {
	m := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"}, {Name: "/gc/heap/allocs:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/free:bytes"},
	}
	metrics.Read(m)
	live, allocated, objects, free := m[0].Value.Uint64(), m[1].Value.Uint64(), m[2].Value.Uint64(), m[3].Value.Uint64()
	// Setting it stops the world for a moment, so small changes are skipped.
	next := gcPercent(live)
	switch {
	case starting.Load():
		next = max(next, gcPercentStarting)
	case live > c.live+c.live/8:
		next = max(next, gcPercentGrowing)
	}
	c.live = live
	if next*5 < c.percent*4 || next*4 > c.percent*5 {
		c.percent = next
		debug.SetGCPercent(next)
	}
	if c.idle(allocated) && c.wasteful(objects+free) {
		debug.FreeOSMemory()
		metrics.Read(m[:1])
		c.needed = m[0].Value.Uint64()
	}
}

// wasteful reports whether much more is in use than is needed. What was live at the last collection
// may be garbage since: the buffers of a snapshot.
func (c *collector) wasteful(used uint64) bool { return used > min(c.live, c.needed)+unneededBytes }

// idle reports, once, that little has been allocated for quietPeriods.
func (c *collector) idle(allocated uint64) bool {
	c.quiet++
	if allocated-c.allocated > quietBytes {
		c.quiet = 0
	}
	c.allocated = allocated
	return c.quiet == quietPeriods
}

// gcPercent is the GOGC that leaves gcRoomBytes above a live heap.
func gcPercent(live uint64) int {
	if live == 0 {
		return gcPercentMax
	}
	return int(min(max(gcRoomBytes*100/live, gcPercentMin), gcPercentMax))
}
