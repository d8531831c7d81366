package ctxtime

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		for _, step := range []struct {
			ask, took time.Duration
			want      bool
		}{
			{-time.Second, 0, true},
			{time.Second, time.Second, true},
			{time.Hour, 2 * time.Second, false},
			{0, 0, false},
		} {
			began := time.Now()
			if got := Sleep(ctx, step.ask); got != step.want || time.Since(began) != step.took {
				t.Errorf("Sleep(%v) = %t after %v, want %t after %v", step.ask, got, time.Since(began), step.want, step.took)
			}
		}
	})
}
