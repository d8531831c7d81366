package conn

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/cli"
)

// WaitingError is the reason that a member gives for not serving clients yet.
type WaitingError struct{ Address, Reason string }

func (e *WaitingError) Error() string {
	return e.Address + " doesn't serve clients yet: " + cli.Visible(e.Reason)
}

// Unwrap returns ErrSilent, because a waiting member doesn't respond over gRPC.
func (e *WaitingError) Unwrap() error { return ErrSilent }

// waitingAfter is the silence after which a member is asked for the reason of its wait.
const waitingAfter = 300 * time.Millisecond

// askWaiting asks a member that is silent over gRPC for the reason of its wait. It returns nil if the member gives no
// reason, or if ctx ends first.
func (d *Diagnosis) askWaiting(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-time.After(waitingAfter):
	}
	_, address := d.Address()
	endpoint := d.Endpoint
	if !strings.Contains(endpoint, "://") {
		endpoint = NewProber("", d.Secure).Scheme + endpoint
	}
	if answer, ok := errors.AsType[*UnhealthyError](NewProber("/readyz", d.Secure).Ask(ctx, endpoint)); ok {
		return &WaitingError{address, answer.Reason()}
	}
	return nil
}
