package main

import (
	"context"
	"errors"
	"strings"
	"time"
)

// waitingError is what a member says that doesn't serve clients yet.
type waitingError struct{ address, reason string }

func (e *waitingError) Error() string {
	return e.address + " doesn't serve clients yet: " + visible(e.reason)
}

// Unwrap makes it one of the reasons for which a member says nothing to clients.
func (e *waitingError) Unwrap() error { return errSilent }

// waitingAfter is for how long a member may be silent until it is asked what it waits for.
const waitingAfter = 300 * time.Millisecond

// askWaiting asks a member that is silent over gRPC what it waits for. It returns nil if the member doesn't say, or ctx
// ends before.
func (d *diagnosis) askWaiting(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-time.After(waitingAfter):
	}
	_, address := d.address()
	endpoint := d.endpoint
	if !strings.Contains(endpoint, "://") {
		endpoint = newProber("", d.secure).scheme + endpoint
	}
	var answer *unhealthyError
	if errors.As(newProber("/readyz", d.secure).ask(ctx, endpoint), &answer) {
		return &waitingError{address, answer.reason()}
	}
	return nil
}
