// Package ctxtime lets time pass under a context.
package ctxtime

import (
	"context"
	"time"
)

// Sleep waits until d has passed or ctx has ended. It returns false if ctx has ended, even if d is not positive.
func Sleep(ctx context.Context, d time.Duration) bool {
	if d > 0 {
		select {
		case <-time.After(d):
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}

// Half returns a context with half of the time that remains to ctx, for a step that must leave time for the next step.
func Half(ctx context.Context) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok {
		return context.WithTimeout(ctx, time.Until(deadline)/2)
	}
	return ctx, func() {}
}
