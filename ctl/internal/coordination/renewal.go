package coordination

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/cli"
)

// uptime is the clock of the lease, which runs out at the cluster while this machine is suspended. Tests replace the clock.
var uptime = platform.Uptime

// resumePoll limits the time from the end of a suspend to the signal or the renewal that has become due.
const resumePoll = 100 * time.Millisecond

// renewal is an acknowledged grant or keep-alive. The leader restarted the TTL after the request was sent, so the lease
// can't expire before sent+ttl, however late the response arrived.
type renewal struct {
	sent time.Duration // a reading of uptime
	ttl  time.Duration
}

// The schedule after a renewal, in tenths of the TTL. The last tenth allows for clock drift and for processes to exit.
const (
	renewAt     = 1 // the next renewal is sent
	startBefore = 5 // a command may start
	terminateAt = 7 // the command gets SIGTERM
	killAt      = 9 // the command gets SIGKILL
)

// until returns the time that remains until a point of the schedule.
func (r *renewal) until(tenths int) time.Duration {
	return r.ttl/10*time.Duration(tenths) - (uptime() - r.sent)
}

// recheck returns a timer for the time that is left until a point of the schedule. Go's timers stand still during
// a system suspend, so the timer fires early, and the caller consults until again.
func recheck(left time.Duration) <-chan time.Time { return time.After(min(left, resumePoll)) }

// await returns true at a point of the schedule, and false if ctx ends first.
func (r *renewal) await(ctx context.Context, tenths int) bool {
	for r.until(tenths) > 0 && ctx.Err() == nil {
		ctxtime.Sleep(ctx, min(r.until(tenths), resumePoll))
	}
	return ctx.Err() == nil
}

// lease is a lease that this process renews.
type lease struct {
	id      clientv3.LeaseID
	last    atomic.Pointer[renewal]
	refusal atomic.Pointer[error] // of the latest keep-alive; nil after a renewal
	renewed chan struct{}         // signaled after last has changed
	streams sync.Map              // from a *clientv3.Client to its idle *renewalStream; each new stream costs a login
}

type renewalStream struct {
	pb.Lease_LeaseKeepAliveClient
	ctx    context.Context
	cancel context.CancelFunc
}

// grant returns a request for a new lease.
func grant(ttl cli.TTL) request[*lease] { return grantID(0, ttl) }

// grantID is grant with the lease's ID. The member chooses the ID for 0.
func grantID(id int64, ttl cli.TTL) request[*lease] {
	return func(ctx context.Context, client *clientv3.Client) (*lease, error) {
		sent := uptime()
		// A duplicate lease has no key, and expires.
		resp, err := clientv3.RetryLeaseClient(client).LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: id, TTL: int64(ttl)}, grpc.WaitForReady(true))
		if err != nil {
			return nil, err
		}
		l := &lease{id: clientv3.LeaseID(resp.ID), renewed: make(chan struct{}, 1)}
		l.last.Store(&renewal{sent, time.Duration(resp.TTL) * time.Second})
		return l, nil
	}
}

// keepAlive renews the lease until a member refuses or ctx ends.
func (l *lease) keepAlive(ctx context.Context, c *cluster) error {
	for l.last.Load().await(ctx, renewAt) {
		r, err := send(ctx, c, l.renew)
		if err != nil {
			if c.refused(err) {
				l.refusal.Store(&err)
			}
			return err
		}
		l.refusal.Store(nil)
		l.last.Store(r)
		notify(l.renewed)
	}
	return ctx.Err()
}

// renew sends one keep-alive. A stream is reused only after its response, so each response belongs to the last request.
func (l *lease) renew(ctx context.Context, client *clientv3.Client) (_ *renewal, err error) {
	idle, _ := l.streams.LoadAndDelete(client)
	s, open := idle.(*renewalStream)
	if !open {
		s = &renewalStream{}
		s.ctx, s.cancel = context.WithCancel(client.Ctx())
	}
	detach := context.AfterFunc(ctx, s.cancel)
	defer func() {
		if detach() && err == nil {
			l.streams.Store(client, s)
		} else {
			s.cancel()
		}
	}()
	if !open {
		if s.Lease_LeaseKeepAliveClient, err = pb.NewLeaseClient(client.ActiveConnection()).LeaseKeepAlive(s.ctx); err != nil {
			return nil, err
		}
	}
	sent := uptime()
	_ = s.Send(&pb.LeaseKeepAliveRequest{ID: int64(l.id)}) // Recv returns the stream's error
	resp, err := s.Recv()
	switch {
	case err != nil && open: // never a refusal, because a new stream logs in again
		return nil, errors.New("the keep-alive stream has ended")
	case err != nil:
		return nil, err
	case resp.TTL <= 0:
		return nil, rpctypes.ErrLeaseNotFound
	}
	return &renewal{sent, time.Duration(resp.TTL) * time.Second}, nil
}

// closeStreams releases the idle streams of a lease that has ended.
func (l *lease) closeStreams() {
	for _, idle := range l.streams.Range {
		idle.(*renewalStream).cancel()
	}
}

// revoke ends the lease, which deletes its keys. It gives up after --timeout.
func (l *lease) revoke(c *cluster) error {
	ctx, cancel := context.WithTimeout(context.Background(), c.flags.Timeout)
	defer cancel()
	return l.revokeUntil(ctx, c)
}

// revokeUntil is revoke, but gives up when ctx ends.
func (l *lease) revokeUntil(ctx context.Context, c *cluster) error {
	_, err := send(ctx, c, func(ctx context.Context, client *clientv3.Client) (*clientv3.LeaseRevokeResponse, error) {
		return client.Revoke(ctx, l.id)
	})
	if errors.Is(err, rpctypes.ErrLeaseNotFound) {
		return nil
	}
	return c.flags.NameTimeout(err)
}
