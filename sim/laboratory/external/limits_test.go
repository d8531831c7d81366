package external

import (
	"context"
	"errors"
	"math"
	"testing"
	"testing/synctest"
	"time"
)

// polledContext calls a function at each poll of awaitLimit.
type polledContext struct {
	context.Context
	polled func()
}

func (c polledContext) Err() error {
	c.polled()
	return nil
}

func TestBlockedOrSlowCall(t *testing.T) {
	const limit = 10 * time.Second
	for name, c := range map[string]struct{ cpuPerPoll, computesFor, want time.Duration }{
		"blocks":                     {0, 0, limit},
		"computes":                   {pollEvery, time.Hour, limit},
		"computes, then blocks":      {pollEvery, limit / 2, 2 * limit},
		"computes on a busy machine": {pollEvery / 10, time.Hour, 10 * limit},
	} {
		synctest.Test(t, func(t *testing.T) {
			// No process has this ID, so each update measures 0, and a negative earlier value counts as CPU time.
			g, p, start := &gauge{family: []int{math.MaxInt32}}, &process{killed: t.Context()}, time.Now()
			p.current.Store(&wait{polledContext{t.Context(), func() {
				if time.Since(start) < c.computesFor {
					g.CPU = -c.cpuPerPoll
				}
			}}, limit})
			err := p.awaitLimit(g)
			if got := time.Since(start); !errors.Is(err, errHung) || got < c.want || got > c.want+3*pollEvery {
				t.Errorf("a call that %s: got %v after %v, want a hang after %v", name, err, got, c.want)
			}
		})
	}
}
