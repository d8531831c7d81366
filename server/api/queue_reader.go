package api

import (
	"context"
	"errors"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/server/internal/condition"
)

// queueReader reads and watches the keys below a name for a call that may last for months. Like a watch, the call
// outlives its token, but not its user's password or permission.
type queueReader struct {
	service *Service
	name    []byte
	session auth.Session
	// stop ends every wait with "server stopped".
	stop <-chan struct{}
	// stranded ends every wait with condition.Stranded.WatchErr().
	stranded <-chan struct{}
}

// readQueue returns a reader, if the caller may read the keys below name.
func (s *Service) readQueue(ctx context.Context, name []byte) (*queueReader, error) {
	markChecked(ctx)
	session, err := s.authorizer.readSession(ctx, queuePrefix(name), queueEnd(name))
	return &queueReader{service: s, name: name, session: session, stop: s.backend.Draining(), stranded: s.backend.Stranded()}, ToGRPC(err)
}

// view returns a linearizable view. It waits through elections and overload.
func (r *queueReader) view(ctx context.Context) (view *state.View, err error) {
	err = r.retry(ctx, func() error {
		view, err = r.service.backend.View(ctx, true)
		return err
	})
	return view, err
}

// authorizedView returns a linearizable view in which the caller may still read the queue. After a change of
// credentials it returns "invalid auth token", upon which Go's client and jetcd log in and repeat a unary call.
func (r *queueReader) authorizedView(ctx context.Context) (*state.View, error) {
	view, err := r.view(ctx)
	if err != nil {
		return nil, err
	}
	if err = view.Auth().CheckSession(r.session, queuePrefix(r.name), queueEnd(r.name)); credentialsRefused(err) {
		err = auth.ErrInvalidToken
	}
	return view, ToGRPC(err)
}

// retry repeats an idempotent request to the backend until its result is not a transient error.
func (r *queueReader) retry(ctx context.Context, request func() error) error {
	for {
		err := ToGRPC(request())
		passing := status.Code(err) == codes.Unavailable && !condition.Permanent(err) ||
			errors.Is(err, rpctypes.ErrGRPCRequestTooManyRequests) || errors.Is(err, rpctypes.ErrGRPCAuthOldRevision)
		if !passing {
			return err
		}
		if err := r.sleep(ctx, r.electionTimeout()/10); err != nil {
			return err
		}
	}
}

func (r *queueReader) electionTimeout() time.Duration {
	return time.Duration(r.service.limits.ElectionMS) * time.Millisecond
}

func (r *queueReader) sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-r.stop:
		return condition.Draining.WatchErr()
	case <-r.stranded:
		return condition.Stranded.WatchErr()
	}
}

// watch calls visit with each event after a revision, until visit returns false. It also returns nil if the hub
// cancels a watcher, after a compaction or a change of permissions: the caller then reads a new view.
func (r *queueReader) watch(ctx context.Context, after int64, visit func(*mvcc.Event) bool, requests ...mvcc.WatchRequest) error {
	queue := newWatchQueue()
	stream := r.service.backend.OpenWatch(queue.push)
	defer stream.Close()
	stream.Grant(watchCredit)
	for _, request := range requests {
		request.ID, request.StartRevision = mvcc.AutoWatchID, after+1
		stream.Create(request, r.session)
	}
	for {
		select {
		case <-queue.ready:
			responses := queue.take()
			if !visitEvents(responses, visit) {
				return nil
			}
			stream.Grant(creditOf(responses))
		case <-ctx.Done():
			return ctx.Err()
		case <-r.stop:
			return condition.Draining.WatchErr()
		case <-r.stranded:
			return condition.Stranded.WatchErr()
		}
	}
}

func visitEvents(responses []mvcc.WatchResponse, visit func(*mvcc.Event) bool) (more bool) {
	for i := range responses {
		if responses[i].Canceled {
			return false
		}
		for _, event := range responses[i].Events {
			if !visit(event) {
				return false
			}
		}
	}
	return true
}

// firstKey returns the first key that a request selects at the view's revision, or nil.
func firstKey(view *state.View, request *mvcc.RangeRequest) *mvcc.KeyValue {
	result, _ := view.KV.Range(request) // fails only for another revision
	if len(result.KVs) == 0 {
		return nil
	}
	first := result.KVs[0] // a copy, so that a long wait doesn't retain the other rows
	return &first
}
