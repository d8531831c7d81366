// Package offheap allocates large, short-lived buffers outside the Go heap. A heap allocation of
// hundreds of megabytes starts a garbage collection and immediately exceeds its heap goal. Until
// that collection finishes, every goroutine that allocates must assist it, which delays requests by
// tens of milliseconds.
package offheap

import (
	"runtime"
	"sync"
	"sync/atomic"
)

var inUse atomic.Int64

// InUse returns how many bytes the process holds off the heap.
func InUse() int64 { return inUse.Load() }

func release(b []byte) {
	giveBack(b)
	inUse.Add(-int64(len(b)))
}

// Memory is given back by Free, or once nothing refers to it. Its bytes alone don't.
type Memory struct {
	bytes   []byte
	free    sync.Once
	forgets runtime.Cleanup
}

// New returns memory for so many bytes, all zero. Where the system has none to give in this way, it is on the heap.
func New(size int) *Memory {
	b := reserve(size)
	if b == nil {
		return &Memory{bytes: make([]byte, size)}
	}
	inUse.Add(int64(len(b)))
	m := &Memory{bytes: b}
	m.forgets = runtime.AddCleanup(m, release, b)
	return m
}

// Bytes must not be used after Free.
func (m *Memory) Bytes() []byte { return m.bytes }

// Free may be called more than once.
func (m *Memory) Free() {
	m.free.Do(func() {
		if m.forgets != (runtime.Cleanup{}) {
			m.forgets.Stop()
			release(m.bytes)
		}
		m.bytes = nil
	})
}
