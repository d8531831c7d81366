package steering

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

func TestChecksNeedAClient(t *testing.T) {
	simulateIdle(t, 3, func(t *testing.T, members []*fake, _ *proc.Output) {
		m := members[0]
		checksInAMinute := func() int64 {
			time.Sleep(5 * time.Second)
			before := m.checks.Load()
			time.Sleep(time.Minute)
			return m.checks.Load() - before
		}
		atFirst := checksInAMinute()
		release := m.monitor.Use()
		m.monitor.Use()()
		withClient := checksInAMinute()
		release()
		if afterwards := checksInAMinute(); atFirst != 0 || withClient < 110 || afterwards != 0 {
			t.Errorf("%d checks without a client, %d with a client, and %d afterwards", atFirst, withClient, afterwards)
		}
	})
}

// A member changes while the proxy is idle. The first client learns of the change, and later clients don't wait.
func TestFirstClientWaitsForACheck(t *testing.T) {
	for name, c := range map[string]struct {
		behavior behavior
		rank     Rank
		wait     time.Duration
	}{
		"healthy":           {passes, Healthy, 10 * time.Millisecond},
		"unready":           {refuses, Failing, 10 * time.Millisecond},
		"hung":              {hangs, Slow, time.Second},
		"rejects the check": {unsupported, Healthy, 0},
	} {
		t.Run(name, func(t *testing.T) {
			simulateIdle(t, 3, func(t *testing.T, members []*fake, _ *proc.Output) {
				m := members[0]
				time.Sleep(time.Minute)
				m.set(c.behavior)
				began := time.Now()
				release := m.monitor.Use()
				m.monitor.AwaitChoice(t.Context())
				if waited := time.Since(began); waited > 10*time.Millisecond || min(m.Rank(), members[1].Rank(), members[2].Rank()) != Healthy {
					t.Errorf("the choice of a healthy member took %v, or there is no such member", waited)
				}
				m.AwaitCheck(t.Context())
				if waited := time.Since(began); waited != c.wait || m.Rank() != c.rank {
					t.Errorf("rank %d after %v", m.Rank(), waited)
				}
				release()
				time.Sleep(time.Minute)
				if rests := m.Rank() == Unchecked; rests != (c.behavior == passes) {
					t.Errorf("rank %d after an idle minute", m.Rank())
				}
			})
		})
	}
}

// The other member disconnects while the proxy is idle, so no check will come.
func TestSoleMemberIsNotAwaited(t *testing.T) {
	simulateIdle(t, 2, func(t *testing.T, members []*fake, _ *proc.Output) {
		time.Sleep(time.Minute)
		monitor := members[0].monitor
		monitor.remove(members[1].Member)
		defer monitor.Use()()
		monitor.AwaitChoice(t.Context())
		if rank := members[0].Rank(); rank != Healthy {
			t.Errorf("rank %d", rank)
		}
	})
}

// Two proxies that start at different times check a member at the same times.
func TestChecksArriveTogether(t *testing.T) {
	var phases []time.Duration
	for _, delay := range []time.Duration{0, 230 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(delay)
			monitor := NewMonitor(slog.New(slog.DiscardHandler))
			defer monitor.Use()()
			monitor.Add("b")
			f := &fake{Member: monitor.Add("a")}
			f.set(behavior{})
			go f.Run(t.Context(), f.check, f)
			time.Sleep(10 * time.Second)
			monitor.mu.Lock()
			defer monitor.mu.Unlock()
			phases = append(phases, f.readyAt.Sub(f.readyAt.Truncate(checkPause)))
		})
	}
	if phases[0] != phases[1] {
		t.Errorf("the checks have the phases %v", phases)
	}
}
