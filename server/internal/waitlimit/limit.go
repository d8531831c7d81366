// Package waitlimit limits how long a client waits for a lease renewal, and the Go client for the login that precedes
// each of its streams. A holder must learn that its renewal fails before its lease ends, but KeepAliveOnce of client/v3
// repeats the login and the renewal without a limit after every transient error. The member therefore adds up the
// attempts, whatever delays or refuses them, and returns a final error after the request timeout. It does the same
// for the queries that etcdctl repeats without a deadline.
//
// The time counts for each connection, not for the member. A client that meets an old condition for the first time
// still gets a transient error, and can use its next endpoint.
package waitlimit

import (
	"context"
	"maps"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
	"github.com/holdfast-db/holdfast/server/internal/budget"
)

const (
	// retryGap is the longest time after a refusal in which the next attempt continues the same wait.
	retryGap = time.Second
	// retryPause delays each refusal after the first, because KeepAliveOnce retries without backoff.
	retryPause = 100 * time.Millisecond
	// attemptMin is the least time that an attempt gets. A later refusal is held until the deadline, and is final.
	attemptMin = 500 * time.Millisecond
	// openWaitsMax bounds the memory of Limit. A refusal that can't be recorded is final.
	openWaitsMax = 1 << 16
)

// waitKey identifies the attempts that belong to one wait.
type waitKey struct {
	conn  budget.ConnID
	kind  waitKind
	lease int64 // only for afterRenewal
}

type waitKind uint8

const (
	afterRefusal waitKind = iota // of any attempt; continued by a login, or by a stream that has no request yet
	afterRenewal                 // that was refused; continued by a renewal of the same lease
	afterLogin                   // that succeeded late; continued by any renewal
	afterQuery                   // that was refused; continued by any query
)

// Limit holds the waits whose clients are between two attempts.
type Limit struct {
	timeout time.Duration

	mu    sync.Mutex
	open  map[waitKey]openWait
	swept time.Time
}

type openWait struct{ began, lastAttempt time.Time }

// New returns a Limit. It derives the request timeout from the election timeout, as the server's settings do.
func New(election time.Duration) *Limit {
	return &Limit{timeout: 5*time.Second + 2*election, open: map[waitKey]openWait{}}
}

// began returns the start of the oldest wait that an attempt continues, or now.
func (l *Limit) began(now time.Time, keys ...waitKey) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	began := now
	for _, key := range keys {
		if w, ok := l.open[key]; ok && now.Sub(w.lastAttempt) <= retryGap && w.began.Before(began) {
			began = w.began
		}
	}
	return began
}

// record keeps a wait open for the next attempt. It returns false if too many waits are open.
func (l *Limit) record(began time.Time, keys ...waitKey) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if now.Sub(l.swept) > retryGap {
		l.swept = now
		maps.DeleteFunc(l.open, func(_ waitKey, w openWait) bool { return now.Sub(w.lastAttempt) > retryGap })
	}
	if len(l.open) >= openWaitsMax {
		return false
	}
	for _, key := range keys {
		l.open[key] = openWait{began: began, lastAttempt: now}
	}
	return true
}

func (l *Limit) forget(keys ...waitKey) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, key := range keys {
		delete(l.open, key)
	}
}

// attempt is one login or query, or the unanswered renewals of one stream. Its methods are not safe for concurrent use.
type attempt struct {
	limit  *Limit
	conn   budget.ConnID
	parent context.Context
	ctx    context.Context // ends at the deadline, with the cause errWaitedTooLong
	cancel context.CancelCauseFunc
	timer  *time.Timer   // nil until start
	pause  time.Duration // before each refusal but the first

	began   time.Time // of the wait
	retried bool      // the wait began before this attempt
}

// errWaitedTooLong equals etcd's timeout, but is a distinct value.
var errWaitedTooLong = status.Error(codes.Unavailable, rpctypes.ErrorDesc(rpctypes.ErrGRPCTimeout))

// newAttempt returns an attempt whose clock is stopped. The caller must call close.
func (l *Limit) newAttempt(ctx context.Context) *attempt {
	a := &attempt{limit: l, conn: budget.ConnIDOf(ctx), parent: ctx, pause: retryPause}
	a.ctx, a.cancel = context.WithCancelCause(ctx)
	return a
}

func (a *attempt) key(kind waitKind, lease int64) waitKey { return waitKey{a.conn, kind, lease} }

// start starts the clock, which continues the oldest of the given waits.
func (a *attempt) start(continues ...waitKey) {
	now := time.Now()
	a.began = now
	if len(continues) > 0 {
		a.began = a.limit.began(now, continues...)
	}
	a.retried = a.began.Before(now)
	a.setTimer(now)
}

func (a *attempt) setTimer(now time.Time) {
	left := max(a.limit.timeout-now.Sub(a.began), attemptMin)
	if a.timer == nil {
		a.timer = time.AfterFunc(left, func() { a.cancel(errWaitedTooLong) })
	} else {
		a.timer.Reset(left)
	}
}

func (a *attempt) stop() {
	if a.timer != nil {
		a.timer.Stop()
	}
}

func (a *attempt) close() {
	a.stop()
	a.cancel(nil)
}

// expired reports whether the attempt failed with err because of its deadline.
func (a *attempt) expired(err error) bool {
	return context.Cause(a.ctx) == errWaitedTooLong && (err == errWaitedTooLong || status.Code(err) == codes.Canceled)
}

// refused returns the error for a transient refusal. Before the deadline that is err, and the wait stays open under the
// given keys.
func (a *attempt) refused(err error, keys ...waitKey) error {
	a.stop()
	if a.retried {
		ctxtime.Sleep(a.parent, min(a.pause, a.left()))
	}
	if left := a.left(); left < attemptMin {
		ctxtime.Sleep(a.parent, left)
	} else if a.limit.record(a.began, keys...) {
		return err
	}
	a.limit.forget(keys...)
	if err == rpctypes.ErrGRPCNoLeader {
		return finalError{err}
	}
	return finalError{rpctypes.ErrGRPCTimeout}
}

func (a *attempt) left() time.Duration { return a.limit.timeout - time.Since(a.began) }

// transient reports whether KeepAliveOnce retries after err, as package front words it.
func transient(err error) bool {
	code := status.Code(err)
	return code == codes.Unavailable || code == codes.Internal ||
		err == rpctypes.ErrGRPCRequestTooManyRequests || err == rpctypes.ErrGRPCNoSpace
}

// finalError has one of etcd's exact texts, after which client/v3 retries neither a renewal nor a login. Its code
// is Unavailable whatever the cause, so that clients and proxies that decide by the code still try another member.
type finalError struct{ error }

// Final tells package front to leave the text unchanged.
func (finalError) Final() {}

func (e finalError) Unwrap() error { return e.error }

func (e finalError) GRPCStatus() *status.Status { return status.Convert(e.error) }
