package waitlimit

import (
	"context"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// attemptKey is the key of a login's attempt in its context.
type attemptKey struct{}

// Login serves a login of the Go client within the limit.
func (l *Limit) Login(ctx context.Context, serve func(context.Context) (any, error)) (any, error) {
	a := l.newAttempt(ctx)
	defer a.close()
	key := a.key(afterRefusal, 0)
	a.start(key)
	resp, err := serve(context.WithValue(a.ctx, attemptKey{}, a))
	switch {
	case a.expired(err):
		return nil, a.refused(rpctypes.ErrGRPCTimeout, key)
	case transient(err):
		return nil, a.refused(err, key)
	case status.Code(err) == codes.Canceled:
		return nil, err
	}
	l.forget(key)
	if time.Since(a.began) > attemptMin {
		l.record(a.began, a.key(afterLogin, 0))
	}
	return resp, err
}

// PauseLogin stops the clock of a login that waits for its turn among other logins, until resume is called. That
// queue advances, and a final error would close the watches of a crowd that reconnects.
func PauseLogin(ctx context.Context) (resume func()) {
	a, ok := ctx.Value(attemptKey{}).(*attempt)
	if !ok {
		return func() {}
	}
	a.stop()
	paused := time.Now()
	return func() {
		now := time.Now()
		a.began = a.began.Add(now.Sub(paused))
		a.setTimer(now)
	}
}

// RestartLogin is PauseLogin for a login that finds no room in that queue.
func RestartLogin(ctx context.Context) {
	if a, ok := ctx.Value(attemptKey{}).(*attempt); ok {
		a.began = time.Now()
	}
}
