package poll

import (
	"errors"
	"fmt"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// recorder keeps the message of Fatalf.
type recorder struct {
	testing.TB
	message string
}

func (r *recorder) Fatalf(format string, args ...any) {
	r.message = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

// failure runs wait on a simulated clock, and returns the message with which it fails, or "".
func failure(t *testing.T, wait func(testing.TB)) string {
	r := &recorder{TB: t}
	synctest.Test(t, func(*testing.T) {
		var done sync.WaitGroup
		done.Go(func() { wait(r) })
		done.Wait()
	})
	return r.message
}

func TestUntil(t *testing.T) {
	for delay, want := range map[time.Duration]string{0: "", Limit: "", 2 * Limit: "after 1m0s: still waiting for a leader"} {
		got := failure(t, func(t testing.TB) {
			began := time.Now()
			Until(t, "a leader", func() bool { return time.Since(began) >= delay })
		})
		if got != want {
			t.Errorf("a condition that holds after %v: got %q, want %q", delay, got, want)
		}
	}
}

func TestPauseDuringCheckIsNoFailure(t *testing.T) {
	paused := false
	got := failure(t, func(t testing.TB) {
		Within(t, time.Second, func() error {
			if paused {
				return nil
			}
			paused = true
			time.Sleep(time.Hour)
			return errors.New("outdated")
		})
	})
	if got != "" {
		t.Error(got)
	}
}
