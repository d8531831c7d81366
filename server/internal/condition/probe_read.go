package condition

import (
	"context"
	"errors"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
)

// ReadPatience is how long a probe waits for a member with a full disk to catch up with the leader.
const ReadPatience = time.Second

// hopeless is the cause of a read that a condition has canceled. It holds the error of the failed check.
type hopeless struct{ error }

// readLinearizable performs a probe's linearizable read. The read is canceled if a condition makes it hopeless, so that
// the probe's client gets the reason before that client times out.
func (p Prober) readLinearizable(ctx context.Context) error {
	ctx, stop := context.WithTimeout(ctx, p.Timeout)
	defer stop()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	p.cancelIfHopeless(0, cancel)
	go func() {
		for began := time.Now(); ctxtime.Sleep(ctx, pollInterval); {
			p.cancelIfHopeless(time.Since(began), cancel)
		}
	}()
	err := p.Read(ctx, true)
	if cause, canceled := context.Cause(ctx).(hopeless); canceled {
		return cause.error
	}
	return err
}

func (p Prober) cancelIfHopeless(waited time.Duration, cancel context.CancelCauseFunc) {
	for r := range p.Member.Condition().rows() {
		if when := r.readiness.when; when == cancelsRead || when == slowRead && waited >= ReadPatience {
			cancel(hopeless{r.readiness.err})
			return
		}
	}
}

// readSerializable performs a probe's read of the member's own state.
func (p Prober) readSerializable(ctx context.Context) error {
	ctx, stop := context.WithTimeout(ctx, p.Timeout)
	defer stop()
	err := p.Read(ctx, false)
	if err == nil || context.Cause(ctx) == errReplaying {
		return nil
	}
	for r := range p.Member.Condition().rows() {
		if r.liveness == alwaysLive {
			return nil
		}
	}
	return err
}

// errReplaying cancels the read of a liveness probe. The probe then succeeds.
var errReplaying = errors.New("the member is replaying its WAL")

// ForLiveness returns the context for the checks of a liveness probe, with which those checks pass once the replay of the
// WAL makes progress. Reads block during the replay, and a failed probe would only restart the member and the replay.
func (p Prober) ForLiveness(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	before := p.Member.ReplayProgress()
	go func() {
		for p.Member.ReplayProgress() == before {
			if !ctxtime.Sleep(ctx, pollInterval) {
				return
			}
		}
		cancel(errReplaying)
	}()
	return ctx, func() { cancel(nil) }
}
