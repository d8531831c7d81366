// Package lowload detects whether a member is lightly loaded. Under low load each event is
// processed and each frame is written inline, which is cheaper than waking a goroutine. Under high
// load the wake-up delay is useful, because it lets batches form.
//
// The server, its socket and disk code, and the replication benchmark use this package.
package lowload

import (
	"sync/atomic"
	"time"
)

const (
	// fewEvents at once for a core, and so many bytes in a frame, are still calm.
	fewEvents = 3
	fewBytes  = 2 << 10
	// after is how long there must have been no more than that.
	after = 10 * time.Millisecond
)

var began = time.Now() // has a monotonic clock

// Meter is told of all that comes, by any goroutine.
type Meter struct{ from atomic.Int64 } // when it is calm, since began

// Process is the one to tell: goroutines and threads are the process's, so its members share it.
var Process Meter

// Events notes how many events the core has found at once.
func (m *Meter) Events(n int) { m.note(n > fewEvents) }

// Frame notes the size of a frame from another member.
func (m *Meter) Frame(bytes int) { m.note(bytes > fewBytes) }

func (m *Meter) note(much bool) {
	if much {
		m.from.Store(int64(time.Since(began) + after))
	}
}

// Now reports whether there is little to do.
func (m *Meter) Now() bool { return int64(time.Since(began)) >= m.from.Load() }
