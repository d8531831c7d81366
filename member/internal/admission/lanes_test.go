package admission

import (
	"testing"
	"time"
)

// pausedController returns the Controller of an idle leader whose main lane has just admitted a burst, and must pause.
func pausedController() *Controller {
	c := newController(leader)
	c.SetTick(c.cfg.ticksIn(time.Hour))
	now := c.cfg.Clock()
	w := &c.bytesWindow
	w.Admitted(now-time.Second, 1)
	w.Committed(now, 1, 1) // a slow commit, which spaces the bursts
	w.BeginBurst(now)
	w.Admitted(now, w.Size())
	c.main.bytes.admitted++
	return c
}

// Each step of the core finds the same pause, which needs only one timer.
func TestPauseHasOneTimer(t *testing.T) {
	c := pausedController()
	timers := 0
	for range 3 {
		if c.beginPause() > 0 {
			timers++
		}
	}
	if timers != 1 {
		t.Errorf("the pause has %d timers, want 1", timers)
	}
}
