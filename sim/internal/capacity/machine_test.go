package capacity

import (
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/sim/internal/schedule"
)

// clock runs a Machine, and records the times at which messages are done.
type clock struct {
	now      int64
	sequence uint64
	events   schedule.Queue[func()]
	done     []int64
	dropped  int
}

func (c *clock) machine(l Limits) *Machine {
	return NewMachine(l, Process{
		Now: func() int64 { return c.now },
		After: func(delay int64, run func()) {
			c.sequence++
			*c.events.Push(c.now+delay, c.sequence) = run
		},
		WhenRunning: func(run func()) { run() }, Dropped: func() { c.dropped++ }, ClientTimeout: 2 * second,
	})
}

func (c *clock) note() { c.done = append(c.done, c.now) }

func (c *clock) expect(t *testing.T, dropped int, done ...int64) {
	t.Helper()
	for c.events.Len() > 0 {
		c.now = c.events.Next()
		(*c.events.Pop())()
	}
	if c.dropped != dropped || !slices.Equal(c.done, done) {
		t.Errorf("got %d drops and the times %v, want %d and %v", c.dropped, c.done, dropped, done)
	}
}

func TestFractionsOfMicrosecondsAddUp(t *testing.T) {
	var c clock
	m := c.machine(Limits{messagePicos: 300_000, bytePicos: 250})
	for range 5 {
		m.Send(400, c.note) // 0.4 µs
	}
	c.expect(t, 0, 0, 0, 1, 1, 2)
}

func TestSendersShareTheReceivingInterface(t *testing.T) {
	c := clock{now: 1000}
	m := c.machine(Limits{bytesPerSecond: 1e6})
	for range 3 {
		m.Receive(100, c.note)
	}
	m.Send(50, c.note) // the other direction is independent
	c.expect(t, 0, 1000, 1050, 1100, 1200)
}

func TestQueuesAreBounded(t *testing.T) {
	var c clock
	m := c.machine(Limits{bytesPerSecond: 1e6})
	for range 1000 {
		m.Send(900_000, c.note)
	}
	if n := c.events.Len(); n != 1 {
		t.Errorf("%d events are scheduled", n)
	}
	c.expect(t, 997, 900_000, 1_800_000, 2_700_000)
	m.Send(1, c.note)
	c.expect(t, 997, 900_000, 1_800_000, 2_700_000, 2_700_001)
}

func TestRequestsYieldAndExpire(t *testing.T) {
	var c clock
	m := c.machine(Limits{bytePicos: 1e6})
	for range 10 {
		m.Request(100_000, func() { m.Send(300_000, c.note) })
	}
	c.expect(t, 7, 400_000, 800_000, 1_200_000)
}
