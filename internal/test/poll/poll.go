// Package poll lets a test wait for a condition instead of a duration.
package poll

import (
	"errors"
	"testing"
	"time"
)

// Limit is how long Until waits. It only turns a hang into a failure, so it is long enough for a busy machine.
const Limit = time.Minute

// The pause between two checks doubles from pauseMin to pauseMax. After a slow check, such as one that runs a process,
// the pause is longer, up to pauseSlow, so that polling leaves the CPU to the servers.
const (
	pauseMin  = time.Millisecond
	pauseMax  = 20 * time.Millisecond
	pauseSlow = 200 * time.Millisecond
)

// Until calls holds until it returns true, and fails the test after Limit. what names the condition in the failure.
func Until(t testing.TB, what string, holds func() bool) {
	t.Helper()
	unmet := errors.New("still waiting for " + what)
	Within(t, Limit, func() error {
		if holds() {
			return nil
		}
		return unmet
	})
}

// Within calls check until it returns nil, and fails the test with the last error after limit. Only a check that
// began after the limit can fail the test, so a process that was paused during a check gets another attempt.
func Within(t testing.TB, limit time.Duration, check func() error) {
	t.Helper()
	deadline := time.Now().Add(limit)
	for pause := pauseMin; ; pause = min(2*pause, pauseMax) {
		began := time.Now()
		err := check()
		if err == nil {
			return
		}
		if began.After(deadline) {
			t.Fatalf("after %v: %v", limit, err)
		}
		time.Sleep(max(pause, min(4*time.Since(began), pauseSlow)))
	}
}
