package tcp

import (
	"context"
	"time"
)

// backoff computes exponentially growing delays between dials to an unreachable member. Jitter keeps members
// that lost the same peer from redialing simultaneously.
type backoff struct {
	min, max, next time.Duration
	jitter         func() float64
}

func newBackoff(c *Config) *backoff {
	return &backoff{min: c.BackoffMin, max: c.BackoffMax, next: c.BackoffMin, jitter: c.Jitter}
}

func (b *backoff) reset() { b.next = b.min }

// nextDelay returns a random delay in [next/2, next), and doubles next, up to max.
func (b *backoff) nextDelay() time.Duration {
	wait := b.next/2 + time.Duration(b.jitter()*float64(b.next/2))
	b.next = min(2*b.next, b.max)
	return wait
}

// wait sleeps for the next delay. A signal on wake, sent for example when the peer's Hello arrives, ends the
// sleep early and resets the delay to the minimum. wait returns false if ctx is canceled.
func (b *backoff) wait(ctx context.Context, wake <-chan struct{}) bool {
	timer := time.NewTimer(b.nextDelay())
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-wake:
		b.reset()
	case <-timer.C:
	}
	return ctx.Err() == nil
}
