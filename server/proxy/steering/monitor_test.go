package steering

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// behavior is how a member responds to checks.
type behavior struct {
	delay     time.Duration
	err       error
	pingDelay time.Duration
	moving    bool // the clients' data moves
}

var (
	passes      = behavior{delay: time.Millisecond}
	refuses     = behavior{delay: time.Millisecond, err: errors.New("no leader")}
	hangs       = behavior{delay: time.Hour, pingDelay: time.Hour}
	catchesUp   = behavior{delay: time.Hour, moving: true}
	congests    = behavior{delay: 20 * time.Second, pingDelay: 20 * time.Second, moving: true}
	busy        = behavior{delay: 3 * time.Second}
	unreachable = behavior{err: ErrUnreachable}
	unsupported = behavior{err: ErrUnsupported}
)

// fake is a member under a monitor, in virtual time.
type fake struct {
	*Member
	behavior atomic.Pointer[behavior]
	checks   atomic.Int64
}

func (f *fake) set(b behavior) { f.behavior.Store(&b) }

// check follows changes of the behavior while it waits, as a read does that waits for a leader.
func (f *fake) check(ctx context.Context) error {
	f.checks.Add(1)
	for began := time.Now(); ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
		if b := f.behavior.Load(); time.Since(began) >= b.delay {
			return b.err
		}
	}
	return ctx.Err()
}

func (f *fake) Ping(ctx context.Context) {
	for began := time.Now(); ctx.Err() == nil && time.Since(began) < f.behavior.Load().pingDelay; {
		time.Sleep(10 * time.Millisecond)
	}
}

func (f *fake) Observe() func() bool {
	before := f.behavior.Load().moving
	return func() bool { return before || f.behavior.Load().moving }
}

// simulate runs a story with a client, and n members that have been healthy for a while. Their checks are out of phase.
func simulate(t *testing.T, n int, story func(t *testing.T, members []*fake, log *proc.Output)) {
	simulateIdle(t, n, func(t *testing.T, members []*fake, log *proc.Output) {
		defer members[0].monitor.Use()()
		time.Sleep(10 * time.Second)
		story(t, members, log)
	})
}

// simulateIdle runs a story with n members that have just been added, and no client.
func simulateIdle(t *testing.T, n int, story func(t *testing.T, members []*fake, log *proc.Output)) {
	synctest.Test(t, func(t *testing.T) {
		log := &proc.Output{}
		monitor := NewMonitor(slog.New(slog.NewTextHandler(log, nil)))
		var members []*fake
		for i := range n {
			f := &fake{Member: monitor.Add(string(rune('a' + i)))}
			f.set(passes)
			members = append(members, f)
			go f.Run(t.Context(), f.check, f)
			time.Sleep(170 * time.Millisecond)
		}
		t.Cleanup(func() { time.Sleep(time.Second) }) // the checks notice the end
		story(t, members, log)
	})
}

func TestOneMemberChanges(t *testing.T) {
	for name, c := range map[string]struct {
		behavior behavior
		rank     Rank
		evicted  bool
	}{
		"unready":            {refuses, Failing, true},
		"hung":               {hangs, Failing, true},
		"catching up":        {catchesUp, Failing, true},
		"behind a slow link": {congests, Slow, false},
		"busy":               {busy, Slow, false},
		"stopping":           {unreachable, Healthy, false},
		"rejects the check":  {unsupported, Healthy, false},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, func(t *testing.T, members []*fake, _ *proc.Output) {
				m := members[0]
				evicted, late, other := m.Evicted(), m.Late(), members[1].Evicted()
				m.set(c.behavior)
				time.Sleep(1600 * time.Millisecond)
				if want := c.rank != Healthy; (late.Err() != nil) != want || (m.Rank() != Healthy) != want {
					t.Errorf("after 1.6 s: rank %d, late: %v", m.Rank(), late.Err())
				}
				for _, wait := range []time.Duration{2500 * time.Millisecond, time.Minute} {
					time.Sleep(wait)
					if m.Rank() != c.rank || (evicted.Err() != nil) != c.evicted || other.Err() != nil {
						t.Errorf("rank %d, evicted: %v, another member evicted: %v", m.Rank(), evicted.Err(), other.Err())
					}
				}
			})
		})
	}
}

// Members lose and find their leader at different times, and an outage of any length evicts none of them.
func TestOutageOfAllEvictsNone(t *testing.T) {
	for _, b := range []behavior{refuses, hangs} {
		for outage := 100 * time.Millisecond; outage < time.Minute; outage += outage / 4 {
			simulate(t, 3, func(t *testing.T, members []*fake, log *proc.Output) {
				for _, m := range members {
					m.set(b)
					time.Sleep(300 * time.Millisecond)
				}
				time.Sleep(outage)
				for i := range members {
					members[len(members)-1-i].set(passes)
					time.Sleep(300 * time.Millisecond)
				}
				time.Sleep(6 * time.Second)
				for _, m := range members {
					if m.Rank() != Healthy || log.String() != "" {
						t.Fatalf("after an outage of %v: rank %d, log %s", outage, m.Rank(), log)
					}
				}
			})
		}
	}
}

// The leader's machine fails. The election delays the eviction past the last check that gets a timeout.
func TestUnreachableAfterTimeoutIsEvicted(t *testing.T) {
	simulate(t, 3, func(t *testing.T, members []*fake, _ *proc.Output) {
		evicted := members[0].Evicted()
		for _, m := range members {
			m.set(hangs)
		}
		time.Sleep(5 * time.Second)
		members[0].set(unreachable)
		members[1].set(passes)
		time.Sleep(4 * time.Second)
		if evicted.Err() == nil {
			t.Error("the member keeps its clients")
		}
	})
}

// The leader hangs, so all checks are late until the others have elected a successor.
func TestLateAfterElection(t *testing.T) {
	simulate(t, 3, func(t *testing.T, members []*fake, _ *proc.Output) {
		for _, m := range members {
			m.set(hangs)
		}
		time.Sleep(2 * time.Second)
		late := members[0].Late()
		members[1].set(passes)
		time.Sleep(700 * time.Millisecond)
		if late.Err() == nil {
			t.Error("renewals wait for the eviction")
		}
	})
}

// A member that is ready for 5 s at a time soon gets no more clients, and returns once it stays ready.
func TestRelapsesDelayReturn(t *testing.T) {
	simulate(t, 3, func(t *testing.T, members []*fake, log *proc.Output) {
		m, returns := members[0], 0
		for range 20 {
			m.set(refuses)
			time.Sleep(3 * time.Second)
			m.set(passes)
			time.Sleep(5 * time.Second)
			if m.Rank() == Healthy {
				returns++
			}
		}
		if lines := strings.Count(log.String(), "\n"); returns != 2 || lines != 5 {
			t.Errorf("%d returns, want 2; log:\n%s", returns, log)
		}
		time.Sleep(time.Minute)
		if m.Rank() != Healthy {
			t.Errorf("rank %d after a healthy minute", m.Rank())
		}
	})
}

func TestChecksThatMembersLogAreRare(t *testing.T) {
	simulate(t, 3, func(t *testing.T, members []*fake, log *proc.Output) {
		for i, b := range []behavior{refuses, unsupported} {
			members[i].set(b)
			members[i].checks.Store(0)
		}
		time.Sleep(time.Hour)
		failed, rejected := members[0].checks.Load(), members[1].checks.Load()
		if failed > 750 || rejected > 8 || strings.Count(log.String(), "\n") != 2 {
			t.Errorf("%d failed and %d rejected checks in an hour; log:\n%s", failed, rejected, log)
		}
	})
}

func TestSoleMemberIsNotChecked(t *testing.T) {
	simulate(t, 1, func(t *testing.T, members []*fake, _ *proc.Output) {
		if n := members[0].checks.Load(); n != 0 {
			t.Errorf("%d checks", n)
		}
	})
}
