package upkeep

import (
	"time"

	"github.com/holdfast-db/holdfast/internal/health/reason"
)

const (
	// growthWindow is the shortest period over which a member that has run for long enough measures its growth.
	// The longest is twice that.
	growthWindow = 5 * time.Minute
	// The warning about the quota is repeated after each further warningStep percent, and after each warningPause.
	warningStep  = 5
	warningPause = time.Hour
)

// growthMeter measures how fast the store grows; it has no clock.
type growthMeter struct {
	older, newer sizeSample // the measurement starts at older; newer replaces older after growthWindow
}

type sizeSample struct {
	time      time.Time
	bytes     int64
	compacted int64 // the revision of the last compaction
}

// measure returns the growth in bytes per hour, or 0 if there is none. A compaction would hide the clients' writes, and a
// member that catches up applies old writes at its own speed, so the measurement starts again after either.
func (g *growthMeter) measure(now sizeSample, current bool) int64 {
	if g.older.time.IsZero() || !current || now.compacted != g.older.compacted {
		g.older, g.newer = now, now
		return 0
	}
	if now.time.Sub(g.newer.time) >= growthWindow {
		g.older, g.newer = g.newer, now
	}
	elapsed := max(now.time.Sub(g.older.time), spaceCheckInterval)
	return int64(float64(max(now.bytes-g.older.bytes, 0)) / elapsed.Hours())
}

// quotaWarner decides when to log that the store is near its quota; it has no clock.
type quotaWarner struct {
	step int       // of the last warning: the percentage divided by warningStep
	time time.Time // of the last warning
}

func (w *quotaWarner) shouldWarn(now time.Time, space reason.Space) bool {
	step := space.Percent() / warningStep
	w.step = min(w.step, step+1) // a store that varies around one step gets one warning
	if !space.Near() || step <= w.step && now.Sub(w.time) < warningPause {
		return false
	}
	w.step, w.time = step, now
	return true
}
