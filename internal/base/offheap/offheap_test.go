package offheap

import (
	"runtime"
	"runtime/metrics"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

func heap() uint64 {
	s := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(s)
	return s[0].Value.Uint64()
}

// TestMemory: it can be written from end to end, costs the heap nothing, and may be freed twice.
func TestMemory(t *testing.T) {
	const size = 50<<20 + 7
	before := heap()
	m := New(size)
	b := m.Bytes()
	if b[0], b[size-1] = 1, 2; len(b) != size || b[0]+b[1]+b[size-1] != 3 {
		t.Errorf("%d bytes", len(b))
	}
	if grown := heap() - before; runtime.GOOS == "linux" && grown > size/2 {
		t.Errorf("the heap has %d bytes more", grown)
	}
	held := InUse()
	m.Free()
	m.Free()
	if freed := held - InUse(); runtime.GOOS == "linux" && (freed < size || freed >= 2*size) {
		t.Errorf("InUse fell by %d bytes, want %d", freed, size)
	}
}

// TestForgotten: memory to which nothing refers is given back.
func TestForgotten(t *testing.T) {
	m, forgotten := New(1<<20), make(chan struct{})
	runtime.AddCleanup(m, func(c chan struct{}) { close(c) }, forgotten)
	runtime.GC()
	select {
	case <-forgotten:
	case <-time.After(poll.Limit):
		t.Error("it is kept")
	}
}
