package logging

import (
	"sync"
	"time"
)

// Rate limits a kind of log line to a number per second, and counts the lines that are left out. The zero value
// is ready for use.
type Rate struct {
	mu      sync.Mutex
	since   time.Time // the start of the second that is being counted
	lines   int
	leftOut int
	first   time.Time // when the first of those lines was left out
}

// Take reports whether another line may be written. If so, it also returns how many lines were left out since the
// previous line, and the time of the first of them.
func (r *Rate) Take(now time.Time, perSecond int) (ok bool, leftOut int, first time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now.Sub(r.since) >= time.Second {
		r.since, r.lines = now, 0
	}
	if r.lines == perSecond {
		if r.leftOut == 0 {
			r.first = now
		}
		r.leftOut++
		return false, 0, first
	}
	r.lines++
	leftOut, r.leftOut = r.leftOut, 0
	return true, leftOut, r.first
}
