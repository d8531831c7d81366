package runlimit

import (
	"sync/atomic"
	"testing"
	"time"
)

// TestBusyIsNotBlocked covers a loaded machine, on which a short computation can take longer than stalledMax.
func TestBusyIsNotBlocked(t *testing.T) {
	var stop atomic.Bool
	t.Cleanup(func() { stop.Store(true) })
	go func() {
		for !stop.Load() {
		}
		<-t.Context().Done()
	}()
	if blocked() {
		t.Errorf("a goroutine that computes counts as blocked:\n%s", stacks())
	}
	stop.Store(true)
	for deadline := time.Now().Add(time.Minute); !blocked(); time.Sleep(pollEvery) {
		if time.Now().After(deadline) {
			t.Fatalf("a goroutine that waits for a channel counts as busy:\n%s", stacks())
		}
	}
}
