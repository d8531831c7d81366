package conn

import (
	"context"
	"crypto/tls"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/health/clusterpin"
)

// EndpointCheck runs alongside requests. etcd's client retries every error, so when a request is slow, the check
// diagnoses each endpoint and cancels the request if none is usable.
type EndpointCheck struct {
	Context context.Context // of the requests
	cancel  context.CancelCauseFunc
	hurry   chan struct{} // closed when a request has failed
	once    sync.Once
	looked  chan struct{} // closed when nothing more will be found out
	// answered is set once a lasting session has worked. A later fault is an outage, which must not cancel that session.
	answered atomic.Bool
	pin      *clusterpin.Pin // nil unless the clients are Reloading
	unused   unusedContext

	mu     sync.Mutex
	faults []error // of each endpoint; nil: it can be used, or nothing is known
	found  int     // endpoints of which everything is known
}

const (
	lookAfter     = 250 * time.Millisecond // a request may take so long before the endpoints are looked at
	explainWithin = time.Second            // an error is held back for so long until its reason is known
)

// CheckEndpoints starts a check. A hasty check doesn't wait for members that report that they are not serving yet.
// secure is the configuration of the requests. The check ignores newer TLS files, which wouldn't help those requests.
func (f *Flags) CheckEndpoints(ctx context.Context, secure *tls.Config, endpoints []string, hasty bool) *EndpointCheck {
	return f.startCheck(ctx, diagnosesOf(hasty, clientv3.Config{TLS: secure, Endpoints: endpoints}), false)
}

// CheckReloading is CheckEndpoints for Reloading clients, whose next connections will use the newest TLS files.
func (f *Flags) CheckReloading(ctx context.Context, clients ...clientv3.Config) *EndpointCheck {
	return f.startCheck(ctx, diagnosesOf(false, clients...), true)
}

// diagnosesOf returns a diagnosis for each endpoint of the clients. A diagnosis uses TLS if its client does.
func diagnosesOf(hasty bool, clients ...clientv3.Config) (diagnoses []*Diagnosis) {
	for _, config := range clients {
		for _, e := range config.Endpoints {
			diagnoses = append(diagnoses, &Diagnosis{Endpoint: e, Secure: forScheme(config.TLS, config.Endpoints), Hasty: hasty})
		}
	}
	return diagnoses
}

func (f *Flags) startCheck(ctx context.Context, diagnoses []*Diagnosis, reloading bool) *EndpointCheck {
	c := &EndpointCheck{hurry: make(chan struct{}), looked: make(chan struct{}), faults: make([]error, len(diagnoses)), unused: f.login.unused}
	c.Context, c.cancel = context.WithCancelCause(ctx)
	if reloading {
		c.pin = f.Pin
	}
	go func() {
		defer close(c.looked)
		select {
		case <-c.Context.Done():
			return
		case <-c.hurry:
		case <-time.After(lookAfter):
		}
		var work sync.WaitGroup
		for i, d := range diagnoses {
			if reloading {
				d.Secure = Latest(d.Secure)
			}
			work.Go(func() { c.look(i, d, f.dialTimeout) })
		}
		work.Wait()
	}()
	return c
}

var errNoConnection = errors.New("no connection")

func (c *EndpointCheck) look(i int, d *Diagnosis, within time.Duration) {
	ctx, cancel := c.Context, context.CancelFunc(func() {})
	if within > 0 {
		ctx, cancel = context.WithTimeoutCause(ctx, within, errNoConnection)
	}
	defer cancel()
	fault := d.tryPinned(ctx, c.pin)
	if errors.Is(fault, errNoConnection) {
		fault = d.NoAnswer()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.Context.Err() != nil && errors.Is(fault, context.Cause(c.Context)) { // nothing was found out in time
		c.faults[i] = d.NoAnswer()
		return
	}
	c.faults[i], c.found = fault, c.found+1
	if c.found == len(c.faults) && c.useless() && !c.answered.Load() {
		c.cancel(&unreachableError{errors.Join(c.faults...)})
	}
}

// useless reports whether no endpoint can be used.
func (c *EndpointCheck) useless() bool {
	for _, fault := range c.faults {
		if fault == nil {
			return false
		}
	}
	return true
}

// unreachableError has a reason for each endpoint.
type unreachableError struct{ reasons error }

func (e *unreachableError) Error() string { return e.reasons.Error() }
func (e *unreachableError) Unwrap() error { return e.reasons }

// Explain replaces a generic timeout or unavailability error with the diagnosed causes.
func (c *EndpointCheck) Explain(err error) error {
	if !unanswered(err) {
		return err
	}
	c.once.Do(func() { close(c.hurry) })
	select {
	case <-c.looked:
	case <-time.After(explainWithin):
	}
	if known, ok := errors.AsType[*unreachableError](context.Cause(c.Context)); ok {
		return cli.ExitWith(cli.ExitUnavailable, c.unused.explainTLS(known))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	reasons := errors.Join(c.faults...)
	if c.found == len(c.faults) && !c.useless() {
		reasons = errors.Join(reasons, ErrNoMajority)
	}
	if reasons == nil {
		return err
	}
	return &unansweredError{err, c.unused.explainTLS(reasons)}
}

// unanswered reports whether err is a timeout or an unavailability for which no member has given a reason.
func unanswered(err error) bool {
	code := status.Code(err)
	vague := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) ||
		code == codes.Unavailable || code == codes.DeadlineExceeded || code == codes.Canceled
	return vague && !strings.Contains(err.Error(), "etcdserver: ")
}

// ErrNoMajority means that an endpoint can be used, and yet there is no answer.
var ErrNoMajority = errors.New("members are reachable, but may be electing a leader or have lost quorum: run holdfast status")

// unansweredError has the reasons in place of the client's own words.
type unansweredError struct{ err, reasons error }

func (e *unansweredError) Error() string   { return e.reasons.Error() }
func (e *unansweredError) Unwrap() []error { return []error{e.err, e.reasons} }

// Stop cancels the check and its Context.
func (c *EndpointCheck) Stop() { c.cancel(nil) }
