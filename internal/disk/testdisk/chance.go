package testdisk

import (
	"sync"
	"time"
)

// chance decides which unsynced data reaches the disk early, and which syncs pause. It has its own mutex, so that a
// write never waits for another file's sync.
type chance struct {
	o  VolatileOptions
	mu sync.Mutex // guards o.Rand
}

// draw returns true with the given probability, in thousandths. The caller holds d.mu.
func (d *chance) draw(thousandths int) bool {
	return d.o.Rand != nil && d.o.Rand.IntN(1000) < thousandths
}

// names returns how many of the pending directory changes become durable now.
func (d *chance) names(waiting int) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.draw(d.o.WriteBack) {
		return 0
	}
	return 1 + d.o.Rand.IntN(waiting)
}

// tear returns how long the next sync pauses halfway.
func (d *chance) tear() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.draw(d.o.Tear) {
		return d.o.TearPause
	}
	return 0
}

// writeBack decides whether some unsynced data is written back after a write, and returns nil if not. Each call of the
// returned function chooses the sectors of one page, as a bit mask.
func (d *chance) writeBack() func() uint8 {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.draw(d.o.WriteBack) {
		return nil
	}
	bits := d.o.Rand.Uint64()
	return func() uint8 { // a cheap generator (Knuth's MMIX), which needs no lock for each of a file's pages
		bits = bits*6364136223846793005 + 1442695040888963407
		if bits>>63 == 0 {
			return 0
		}
		return uint8(bits >> 32)
	}
}
