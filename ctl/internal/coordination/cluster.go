package coordination

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
	"github.com/holdfast-db/holdfast/internal/base/redial"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

const (
	hedgeAfter = 250 * time.Millisecond // a request without a response is also sent to the next member
	retryAfter = 200 * time.Millisecond // a member that failed a request gets the request again
	pollEvery  = 3 * time.Second        // a watched condition is also read, because a watch can stall silently

	diagnoseAfter = 500 * time.Millisecond // the endpoints are examined if a request has no response
)

// cluster has a separate client for each endpoint. A single client would keep sending a share of the requests to a
// paused or partitioned member, for longer than a lease lasts.
type cluster struct {
	flags     *conn.Flags
	config    clientv3.Config
	members   []*member
	preferred atomic.Int32           // index of the member that responded last
	rejection atomic.Pointer[string] // the text of the last conn.RefusedByMember
	close     context.CancelFunc

	outages    *redial.Reporter
	started    atomic.Bool           // sendFirst has returned
	diagnosing sync.Mutex            // held during a diagnosis and the pause after it
	outage     atomic.Pointer[error] // why no endpoint is usable; nil after a response
}

// member is an endpoint, which is dialed on first use.
type member struct {
	config clientv3.Config
	turn   chan struct{} // a mutex for client, for which a request waits only until its deadline
	client *clientv3.Client
}

// newCluster checks the flags. Outages are reported to log. The caller calls close.
func newCluster(ctx context.Context, f *conn.Flags, log io.Writer) (*cluster, error) {
	config, err := f.Config(ctx)
	if err != nil {
		return nil, err
	}
	c := &cluster{flags: f, config: config, outages: conn.NewOutageLog(log)}
	config.Context, c.close = context.WithCancel(ctx)
	config.DialOptions = []grpc.DialOption{conn.UserAgent, grpc.WithConnectParams(grpc.ConnectParams{ // gRPC's own pauses outlast a lease
		Backoff:           backoff.Config{BaseDelay: retryAfter, Multiplier: 1.6, Jitter: 0.2, MaxDelay: time.Second},
		MinConnectTimeout: config.DialTimeout,
	}), grpc.WithChainUnaryInterceptor(c.noteRejection)}
	config.DialOptions = append(config.DialOptions, f.RecordDenials()...)
	for _, endpoint := range config.Endpoints {
		c.members = append(c.members, &member{config: f.Reloading(conn.ForEndpoint(config, endpoint)), turn: make(chan struct{}, 1)})
	}
	return c, nil
}

// noteRejection records why a member rejects requests. The client repeats them, and then reports only its deadline.
func (c *cluster) noteRejection(ctx context.Context, method string, request, response any, cc *grpc.ClientConn, send grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	err := send(ctx, method, request, response, cc, opts...)
	if conn.RefusedByMember(err) {
		text := status.Convert(err).Message()
		c.rejection.Store(&text)
	}
	return err
}

func (m *member) connect(ctx context.Context) (*clientv3.Client, error) {
	select {
	case m.turn <- struct{}{}:
		defer func() { <-m.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if m.client == nil {
		client, err := clientv3.New(m.config)
		if err != nil {
			return nil, err
		}
		m.client = client
		context.AfterFunc(m.config.Context, func() { client.Close() })
	}
	return m.client, nil
}

// request must be idempotent, and safe to run on several members at once.
type request[T any] func(context.Context, *clientv3.Client) (T, error)

// send repeats a request until a member responds or refuses, or ctx ends. It starts with the preferred member and
// adds another after each hedgeAfter.
func send[T any](ctx context.Context, c *cluster, do request[T]) (T, error) {
	type result struct {
		member int
		value  T
		err    error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results, first := make(chan result, len(c.members)), int(c.preferred.Load())
	for n := range c.members {
		go func() {
			i := (first + n) % len(c.members)
			for pause := time.Duration(n) * hedgeAfter; ctxtime.Sleep(ctx, pause); pause = retryAfter {
				if value, err := attempt(ctx, c.members[i], c.flags.Timeout, do); err == nil || c.refused(err) {
					results <- result{i, value, err}
					return
				}
			}
		}()
	}
	defer time.AfterFunc(diagnoseAfter, func() { c.diagnose(ctx) }).Stop()
	select {
	case r := <-results:
		cancel() // ends the diagnosis
		c.outage.Store(nil)
		c.outages.Note(nil)
		c.preferred.Store(int32(r.member))
		return r.value, r.err
	case <-ctx.Done():
		var none T
		return none, ctx.Err()
	}
}

// diagnose reports why no endpoint is usable, until ctx ends. Of concurrent requests, one diagnoses at a time.
func (c *cluster) diagnose(ctx context.Context) {
	c.diagnosing.Lock()
	defer c.diagnosing.Unlock()
	for pause := time.Duration(0); c.started.Load() && ctxtime.Sleep(ctx, pause); {
		switch err := c.flags.Unreachable(ctx, c.clientConfigs()...); {
		case err == nil: // the cluster is slow or has no quorum
			c.outage.Store(nil)
			pause = pollEvery
		case ctx.Err() == nil:
			c.outage.Store(&err)
			c.outages.Note(err)
			pause = time.Second
		}
	}
}

func (c *cluster) clientConfigs() (configs []clientv3.Config) {
	for _, m := range c.members {
		configs = append(configs, m.config)
	}
	return configs
}

func attempt[T any](ctx context.Context, m *member, timeout time.Duration, do request[T]) (value T, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	client, err := m.connect(ctx)
	if err == nil {
		value, err = do(ctx, client)
	}
	return value, clientv3.ContextError(ctx, err)
}

// sendFirst is send for a command's first request, which fails within --timeout and explains unusable endpoints.
func sendFirst[T any](ctx context.Context, c *cluster, do request[T]) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, c.flags.Timeout)
	defer cancel()
	check := c.flags.CheckReloading(ctx, c.clientConfigs()...)
	defer check.Stop()
	defer c.started.Store(true)
	value, err := send(check.Context, c, do)
	if text := c.rejection.Load(); text != nil && errors.Is(err, context.DeadlineExceeded) {
		return value, cli.ExitWith(cli.ExitUnavailable, errors.New(*text))
	}
	return value, c.flags.NameTimeout(check.Explain(err))
}

// refused reports whether repeating the request would give the same error.
func (c *cluster) refused(err error) bool {
	if errors.Is(err, rpctypes.ErrInvalidAuthToken) || errors.Is(err, rpctypes.ErrAuthOldRevision) {
		return c.config.Username == "" // otherwise the client logs in again
	}
	code := status.Code(err)
	if known, ok := errors.AsType[rpctypes.EtcdError](err); ok {
		code = known.Code()
	}
	switch code {
	case codes.InvalidArgument, codes.NotFound, codes.PermissionDenied, codes.OutOfRange, codes.DataLoss:
		return true
	case codes.ResourceExhausted:
		return !errors.Is(err, rpctypes.ErrTooManyRequests)
	}
	return false
}

// await calls check after each change in scopes and at least every pollEvery, until check is done or fails.
func (c *cluster) await(ctx context.Context, scopes changeset.Selection, check func() (done bool, err error)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	changed := make(chan struct{}, 1)
	for _, scope := range scopes {
		go func() {
			for pause := time.Duration(0); ctxtime.Sleep(ctx, pause); pause = time.Second {
				c.watch(ctx, scope, changed)
			}
		}()
	}
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-changed:
		case <-time.After(pollEvery):
		}
		if done, err := check(); done || err != nil {
			return err
		}
	}
}

// watch signals the start of a watch and each change, until the watch fails or another member is preferred.
func (c *cluster) watch(ctx context.Context, scope changeset.Scope, changed chan<- struct{}) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	i := c.preferred.Load()
	go func() {
		for ctxtime.Sleep(ctx, time.Second) {
			if c.preferred.Load() != i {
				cancel()
			}
		}
	}()
	client, err := c.members[i].connect(ctx)
	if err != nil {
		return
	}
	watcher := clientv3.NewWatcher(client) // a new stream logs in; a shared stream would keep an expired token
	defer watcher.Close()
	key, end := scope.Bounds()
	for range watcher.Watch(ctx, key, clientv3.WithRange(end), clientv3.WithCreatedNotify()) {
		notify(changed)
	}
}

// notify signals a channel of capacity 1 without blocking.
func notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
