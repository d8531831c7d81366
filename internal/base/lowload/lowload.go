// Package lowload detects whether a member is lightly loaded. Under low load each event is
// processed and each frame is written inline, which is cheaper than waking a goroutine. Under high
// load the wake-up delay is useful, because it lets batches form.
//
// The server, its socket code, and the replication benchmark use this package.
package lowload

import (
	"sync/atomic"
	"time"
)

const (
	// A batch of up to fewEvents events, or a frame of up to fewBytes, doesn't count as load.
	fewEvents = 3
	fewBytes  = 2 << 10
	// unitCost is the amount that a larger batch or frame adds to the level, per fewEvents or fewBytes.
	unitCost = 2 * time.Millisecond
	// lowLevel is the highest level of low load.
	lowLevel = 30 * time.Millisecond
	// after is the longest time for which the load counts as high after the last large batch or frame.
	after = 10 * time.Millisecond
)

var began = time.Now() // has a monotonic clock

// Meter is a leaky bucket, whose level is the time that it needs to drain. Occasional large values and
// coinciding requests thus leave the load low. The load is high above 1 MB of large frames or 1,500 events in large
// batches per second, and immediately after 30 KiB or 45 events at once. A Meter is safe for concurrent use.
type Meter struct{ emptyAt atomic.Int64 } // since began

// Process is the meter that all members in a process share, as they share its threads.
var Process Meter

// Events notes how many events the core has found at once.
func (m *Meter) Events(n int) { m.note(n, fewEvents) }

// Frame notes the size of a frame from another member.
func (m *Meter) Frame(bytes int) { m.note(bytes, fewBytes) }

// note may lose one of two concurrent updates, which only delays the detection of high load.
func (m *Meter) note(n, few int) {
	if n <= few {
		return
	}
	now := time.Since(began)
	level := max(time.Duration(m.emptyAt.Load())-now, 0) + unitCost*time.Duration(n)/time.Duration(few)
	m.emptyAt.Store(int64(now + min(level, lowLevel+after)))
}

// Now reports whether the load is low.
func (m *Meter) Now() bool {
	emptyAt := time.Duration(m.emptyAt.Load())
	return emptyAt == 0 || emptyAt-time.Since(began) <= lowLevel
}
