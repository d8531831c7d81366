package front

import (
	"context"
	"fmt"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/server/api"
)

// phase is a member's behavior until a time: a request fails with err, or waits for the next phase if err is nil.
type phase struct {
	until time.Duration
	err   error
}

const always = 1000 * time.Hour

// troubledMember serves the renewals of lease 1, and the reads of logins, only after their phases. Auth is off, which a
// login finds out with its read.
type troubledMember struct {
	api.Backend
	state      *state.State
	leaderless bool
	stopped    chan struct{}

	mu               sync.Mutex // for a test that changes the phases while the client runs
	began            time.Time
	logins, renewals []phase
}

func (m *troubledMember) Limits() api.Limits                   { return api.Limits{ElectionMS: 1000} }
func (m *troubledMember) Head() api.Head                       { return api.Head{HasLeader: !m.leaderless} }
func (m *troubledMember) Auth() *auth.View                     { return m.state.Auth() }
func (m *troubledMember) Stopped() <-chan struct{}             { return m.stopped }
func (m *troubledMember) Draining() <-chan struct{}            { return nil }
func (m *troubledMember) Stranded() <-chan struct{}            { return nil }
func (m *troubledMember) LeaderLost() <-chan struct{}          { return nil }
func (m *troubledMember) Renew(int64, func(int64, error)) bool { return false }
func (m *troubledMember) ViewAsync(context.Context, bool, func(*state.View, error)) bool {
	return false
}

func (m *troubledMember) View(ctx context.Context, _ bool) (*state.View, error) {
	return m.state.View(), m.pass(ctx, &m.logins)
}

func (m *troubledMember) KeepAlive(ctx context.Context, lease int64) (int64, error) {
	if lease != 1 {
		return 60, nil
	}
	return 60, m.pass(ctx, &m.renewals)
}

func (m *troubledMember) TimeToLive(ctx context.Context, _ int64) (ttl, granted int64, err error) {
	return 60, 60, m.pass(ctx, &m.logins)
}

func (m *troubledMember) pass(ctx context.Context, of *[]phase) error {
	m.mu.Lock()
	began, phases := m.began, *of
	m.mu.Unlock()
	for _, p := range phases {
		left := p.until - time.Since(began)
		if left <= 0 {
			continue
		}
		if p.err != nil {
			left = time.Millisecond // lets the clock advance in a loop without a pause
		}
		select {
		case <-time.After(left):
		case <-ctx.Done():
			return ctx.Err()
		}
		if p.err != nil {
			return p.err
		}
	}
	return nil
}

// connectTo serves the members with the real services and interceptors, and returns etcd's client of all of them. The
// client logs in before each stream.
func connectTo(t *testing.T, members ...*troubledMember) *clientv3.Client {
	listeners, endpoints := map[string]*bufconn.Listener{}, []string(nil)
	for i, m := range members {
		m.state = state.New(state.Options{})
		m.stopped = make(chan struct{})
		t.Cleanup(func() { close(m.stopped) })
		guard := api.NewGuard(m)
		go guard.Run()
		s := grpc.NewServer(grpc.ForceServerCodecV2(api.NewCodec()),
			grpc.UnaryInterceptor(retryableUnary(guard.Unary)), grpc.StreamInterceptor(retryableStream(guard.Stream)))
		api.Register(s, api.NewService(m))
		l := bufconn.Listen(1 << 16)
		endpoints = append(endpoints, fmt.Sprint("member", i, ":1"))
		listeners[endpoints[i]] = l
		go s.Serve(l)
		t.Cleanup(s.Stop)
	}
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		return listeners[address].DialContext(ctx)
	}
	c, err := clientv3.New(clientv3.Config{Endpoints: endpoints, Username: "u", Password: "p", Logger: zap.NewNop(),
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(dial)}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	for _, m := range members {
		m.began = time.Now() // after the client's first login
	}
	return c
}

var errUnforeseen = status.Error(codes.Unavailable, "holdfast: a refusal that no list names")

func TestSingleRenewalEndsInTime(t *testing.T) {
	const s = time.Second
	overloaded := replica.ErrTooManyRequests
	for name, c := range map[string]struct {
		member *troubledMember
		want   error
		after  time.Duration // with a tolerance of half a second
	}{
		"no leader":              {&troubledMember{renewals: []phase{{always, nil}}, leaderless: true}, rpctypes.ErrNoLeader, 7 * s},
		"no response":            {&troubledMember{renewals: []phase{{always, nil}}}, rpctypes.ErrTimeout, 7 * s},
		"full disk":              {&troubledMember{renewals: []phase{{always, state.ErrNoSpace}}}, rpctypes.ErrTimeout, 7 * s},
		"removed directory":      {&troubledMember{renewals: []phase{{always, api.ErrDataDirRemoved}}}, rpctypes.ErrTimeout, 7 * s},
		"other refusal":          {&troubledMember{renewals: []phase{{always, errUnforeseen}}}, rpctypes.ErrTimeout, 7 * s},
		"internal error":         {&troubledMember{renewals: []phase{{always, net.ErrClosed}}}, rpctypes.ErrTimeout, 7 * s},
		"lasting overload":       {&troubledMember{renewals: []phase{{always, overloaded}}}, rpctypes.ErrTimeout, 7 * s},
		"refused, then waits":    {&troubledMember{renewals: []phase{{5 * s, overloaded}, {always, nil}}}, rpctypes.ErrTimeout, 7 * s},
		"waits, then refused":    {&troubledMember{renewals: []phase{{5 * s, nil}, {always, errUnforeseen}}}, rpctypes.ErrTimeout, 7 * s},
		"short overload":         {&troubledMember{renewals: []phase{{6 * s, overloaded}}}, nil, 6 * s},
		"restart":                {&troubledMember{renewals: []phase{{s, replica.ErrStopped}, {6 * s, nil}}}, nil, 6 * s},
		"login waits":            {&troubledMember{logins: []phase{{always, nil}}}, rpctypes.ErrTimeout, 7 * s},
		"login refused":          {&troubledMember{logins: []phase{{always, errUnforeseen}}}, rpctypes.ErrTimeout, 7 * s},
		"login overloaded":       {&troubledMember{logins: []phase{{always, overloaded}}}, rpctypes.ErrTimeout, 7 * s},
		"login during a restart": {&troubledMember{logins: []phase{{6 * s, replica.ErrStopped}}}, nil, 6 * s},
		"late login, then renewal waits": {
			&troubledMember{logins: []phase{{5 * s, nil}}, renewals: []phase{{always, nil}}}, rpctypes.ErrTimeout, 7 * s},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				client := connectTo(t, c.member)
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				_, err := client.KeepAliveOnce(ctx, 1)
				if took := time.Since(c.member.began); err != c.want || took < c.after || took > c.after+s/2 {
					t.Errorf("%v after %v, want %v after %v", err, took, c.want, c.after)
				}
			})
		})
	}
}

func TestConcurrentRenewalsEndInTime(t *testing.T) {
	for _, m := range []*troubledMember{{logins: []phase{{always, errUnforeseen}}}, {renewals: []phase{{always, errUnforeseen}}}} {
		synctest.Test(t, func(t *testing.T) {
			client := connectTo(t, m)
			ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second)
			defer cancel()
			var calls sync.WaitGroup
			for range 5 {
				calls.Go(func() {
					if _, err := client.KeepAliveOnce(ctx, 1); err != rpctypes.ErrTimeout {
						t.Errorf("a renewal failed with %v, want etcd's timeout", err)
					}
				})
				<-time.After(30 * time.Millisecond)
				calls.Go(func() { // the success of another lease must not restart the wait
					<-time.After(3 * time.Second)
					_, _ = client.KeepAliveOnce(ctx, 2)
				})
			}
			calls.Wait()
		})
	}
}

// A client with several endpoints is not affected by a member that has refused for a long time.
func TestRenewalUsesNextEndpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refusal := []phase{{always, errUnforeseen}}
		client := connectTo(t, &troubledMember{logins: refusal, renewals: refusal}, &troubledMember{}, &troubledMember{})
		ticks := time.Tick(3 * time.Second)
		for range 20 {
			began := <-ticks
			if _, err := client.KeepAliveOnce(t.Context(), 1); err != nil || time.Since(began) > 10*time.Millisecond {
				t.Fatalf("%v after %v, want success at once", err, time.Since(began))
			}
		}
	})
}

func TestKeepAliveSurvivesFinalErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		outage := []phase{{time.Second, nil}, {10 * time.Second, errUnforeseen}, {20 * time.Second, replica.ErrTooManyRequests}, {40 * time.Second, nil}}
		m := &troubledMember{}
		client := connectTo(t, m)
		responses, err := client.KeepAlive(t.Context(), 1)
		if err != nil || <-responses == nil {
			t.Fatalf("no first renewal: %v", err)
		}
		synctest.Wait()
		m.mu.Lock()
		m.began, m.renewals, m.logins = time.Now().Add(15*time.Second), outage, outage // the next renewal is due in 20 s
		m.mu.Unlock()
		if r, took := <-responses, time.Since(m.began); r == nil || took < 40*time.Second || took > 41*time.Second {
			t.Errorf("got %v after %v, want a renewal when the outage of 40 s ends", r, took)
		}
	})
}

// Each renewal of a stream has its own deadline, and an idle stream has none.
func TestLaterRenewalEndsInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &troubledMember{renewals: []phase{{always, nil}}, leaderless: true}
		stream, err := pb.NewLeaseClient(connectTo(t, m).ActiveConnection()).LeaseKeepAlive(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		renew := func(lease int64) error {
			_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: lease}) // Recv returns the error
			_, err := stream.Recv()
			return err
		}
		if err := renew(2); err != nil {
			t.Fatal(err)
		}
		began := <-time.After(time.Minute)
		if err := renew(1); rpctypes.Error(err) != rpctypes.ErrNoLeader || time.Since(began) != 7*time.Second {
			t.Errorf("%v after %v, want %v after 7s", err, time.Since(began), rpctypes.ErrNoLeader)
		}
	})
}

// etcdctl sends these queries without a deadline.
func TestQueriesEndInTime(t *testing.T) {
	errOf := func(_ any, err error) error { return err }
	for name, query := range map[string]func(context.Context, *clientv3.Client) error{
		"lease list":       func(ctx context.Context, c *clientv3.Client) error { return errOf(c.Leases(ctx)) },
		"lease timetolive": func(ctx context.Context, c *clientv3.Client) error { return errOf(c.TimeToLive(ctx, 1)) },
		"user get":         func(ctx context.Context, c *clientv3.Client) error { return errOf(c.UserGet(ctx, "u")) },
		"user list":        func(ctx context.Context, c *clientv3.Client) error { return errOf(c.UserList(ctx)) },
		"role get":         func(ctx context.Context, c *clientv3.Client) error { return errOf(c.RoleGet(ctx, "r")) },
		"role list":        func(ctx context.Context, c *clientv3.Client) error { return errOf(c.RoleList(ctx)) },
	} {
		for endpoints := 1; endpoints <= 2; endpoints++ {
			synctest.Test(t, func(t *testing.T) {
				var members []*troubledMember
				for range endpoints {
					members = append(members, &troubledMember{leaderless: true, logins: []phase{{always, replica.ErrTimeout}}})
				}
				err := query(t.Context(), connectTo(t, members...))
				if took := time.Since(members[0].began); err != rpctypes.ErrNoLeader || took < 7*time.Second || took > 8*time.Second {
					t.Errorf("%s with %d endpoints: %v after %v, want %v after 7s", name, endpoints, err, took, rpctypes.ErrNoLeader)
				}
			})
		}
	}
}

func TestQueryUsesNextEndpoint(t *testing.T) {
	for pause, m := range map[time.Duration]*troubledMember{
		2 * time.Second: {leaderless: true, logins: []phase{{always, nil}}},
		time.Second / 2: {logins: []phase{{always, errUnforeseen}}},
	} {
		synctest.Test(t, func(t *testing.T) {
			client := connectTo(t, m, &troubledMember{})
			for range 30 {
				<-time.After(pause)
				if _, err := client.Leases(t.Context()); err != nil {
					t.Fatalf("with pauses of %v: %v", pause, err)
				}
			}
		})
	}
}

func TestQueryWithDeadlineOutlastsOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := connectTo(t, &troubledMember{leaderless: true, logins: []phase{{10 * time.Second, nil}, {11 * time.Second, replica.ErrTimeout}}})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := client.Leases(ctx); err != nil {
			t.Error(err)
		}
	})
}
