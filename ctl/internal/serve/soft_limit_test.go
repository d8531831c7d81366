package serve

import (
	"runtime"
	"runtime/debug"
	"sync"
	"testing"

	"github.com/holdfast-db/holdfast/internal/health/capacity"
	"github.com/holdfast-db/holdfast/internal/test/poll"
)

func TestSoftLimitOfTheUserStays(t *testing.T) {
	t.Setenv("GOMEMLIMIT", "off")
	stop := make(chan struct{})
	close(stop)
	keepSoftLimit(func() int64 { t.Error("the soft limit is computed although GOMEMLIMIT is set"); return 1 << 30 }, stop)
}

var garbage []byte

// A live heap above the bound must not make Go collect without pause.
func TestSoftLimitBelowLiveHeap(t *testing.T) {
	t.Setenv("GOMEMLIMIT", "")
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // only the limit starts collections
	live := make([]byte, 128<<20)
	runtime.GC()
	before, stop := debug.SetMemoryLimit(-1), make(chan struct{})
	var keeper sync.WaitGroup
	keeper.Go(func() { keepSoftLimit(func() int64 { return 64 << 20 }, stop) })
	defer keeper.Wait()
	defer close(stop)
	poll.Until(t, "a soft limit", func() bool { return debug.SetMemoryLimit(-1) != before })
	if limit := debug.SetMemoryLimit(-1); limit < int64(len(live))+16<<20 {
		t.Errorf("a soft limit of %d MiB leaves no room above %d MiB of live data", limit>>20, len(live)>>20)
	}
	var first, last debug.GCStats
	debug.ReadGCStats(&first)
	for range 4096 {
		garbage = make([]byte, 64<<10)
	}
	debug.ReadGCStats(&last)
	if n := last.NumGC - first.NumGC; n < 1 || n > 64 {
		t.Errorf("%d collections for 256 MiB of garbage, want about 16; %+v", n, capacity.ReadUsage())
	}
	runtime.KeepAlive(live)
}
