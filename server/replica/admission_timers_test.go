package replica

import (
	"testing"
	"time"
)

// pausedCore returns the core of an idle leader whose main lane has just admitted a burst, and must pause.
func pausedCore(t *testing.T) *Core {
	c := newCluster(t, 1, nil).leader().r.Core
	c.clockRead = time.Hour.Microseconds()
	now := c.windowTime()
	w := &c.turns.bytesWindow
	w.Admitted(now-time.Second, 1)
	w.Committed(now, 1, 1) // a slow commit, which spaces the bursts
	w.BeginBurst(now)
	w.Admitted(now, w.Size())
	c.turns.main.bytes.admitted++
	return c
}

// Each turn of the core finds the same pause, which needs only one timer.
func TestPauseHasOneTimer(t *testing.T) {
	c := pausedCore(t)
	var out Output
	for range 3 {
		c.endPauseLater(&out)
	}
	if len(out.Timers) != 1 {
		t.Errorf("the pause has %d timers, want 1", len(out.Timers))
	}
}
