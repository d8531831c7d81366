package waitlimit

import (
	"context"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// queryPause is the retryPause of queries. It is longer, because etcdctl prints a warning for each attempt.
const queryPause = 400 * time.Millisecond

// Query serves a read that the Go client repeats up to 100 times after the code Unavailable, whatever the text. The
// final error therefore has another code, which that client replaces when it recognizes etcd's text. A read has its own
// timeout, so Query doesn't interrupt serve.
func (l *Limit) Query(ctx context.Context, serve func() (any, error)) (any, error) {
	a := l.newAttempt(ctx)
	defer a.close()
	a.pause = queryPause
	key := a.key(afterQuery, 0)
	a.start(key)
	resp, err := serve()
	if !transient(err) {
		l.forget(key)
		return resp, err
	}
	err = a.refused(err, key)
	if _, final := err.(finalError); final {
		return nil, status.Error(codes.Aborted, rpctypes.ErrorDesc(err))
	}
	return nil, err
}
