// Package stopwatch measures durations with the monotonic clock alone. time.Now also reads the wall clock, which
// doubles its cost.
package stopwatch

import "time"

var origin = time.Now()

// Watch is the start of a measurement.
type Watch struct{ sinceOrigin time.Duration }

// Start begins a measurement.
func Start() Watch { return Watch{time.Since(origin)} }

// Elapsed returns the time since Start.
func (w Watch) Elapsed() time.Duration { return time.Since(origin) - w.sinceOrigin }

// Micros returns the time of Start, in microseconds since the process started.
func (w Watch) Micros() int64 { return w.sinceOrigin.Microseconds() }
