package torture

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
)

// slowClient is the kind of event that slowClients cause.
const slowClient = "slow client"

const (
	// responseMemory is small enough that one slow client asks for more than all of it.
	responseMemory = 8 << 20
	// slowRequests is how many requests of each kind a slow client sends.
	slowRequests = 40
	// probeTimeout exceeds the time for which a member lets a response wait for memory.
	probeTimeout = 10 * time.Second
)

// slowClientEnv returns the members' environment. etcd ignores the variable.
func slowClientEnv(c Config) []string {
	if !c.has(SlowClient) || slices.ContainsFunc(c.Args, func(a string) bool { return strings.HasPrefix(a, "--response-memory-bytes") }) {
		return nil
	}
	return []string{fmt.Sprint("ETCD_RESPONSE_MEMORY_BYTES=", responseMemory)}
}

// slowClients connects one client after the other that requests much and then stops reading, as a suspended process
// does. Meanwhile the member has to serve large responses to other clients.
type slowClients struct {
	*rig
	random *rand.Rand
	// revision is the last one before the round; watches begin after it.
	revision int64
}

func (s *slowClients) run(ctx context.Context) error {
	for {
		ctxtime.Sleep(ctx, time.Duration(s.random.Int64N(int64(2*time.Second))))
		if ctx.Err() != nil {
			return nil
		}
		member, length := s.random.IntN(len(s.cluster.Members)), time.Second+time.Duration(s.random.Int64N(int64(2*time.Second)))
		if err := s.stall(ctx, member, length); err != nil {
			return err
		}
	}
}

// readAll returns operations that read all keys n times, from the member's own state.
func readAll(n int) []clientv3.Op {
	return slices.Repeat([]clientv3.Op{clientv3.OpGet(prefix, clientv3.WithPrefix(), clientv3.WithSerializable())}, n)
}

// stall is one slow client's life.
func (s *slowClients) stall(ctx context.Context, member int, length time.Duration) error {
	m := s.cluster.Members[member]
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var frozen atomic.Bool
	config := credentials(s.ca, certificateUser)
	config.Endpoints = []string{m.ClientURL}
	config.DialOptions = []grpc.DialOption{grpc.WithContextDialer(func(dial context.Context, address string) (net.Conn, error) {
		c, err := new(net.Dialer).DialContext(dial, "tcp", address)
		return &freezingConn{Conn: c, frozen: &frozen, thaw: ctx.Done()}, err
	})}
	client, err := clientv3.New(config)
	if err != nil {
		return err
	}
	var requests sync.WaitGroup
	defer func() { cancel(); client.Close(); requests.Wait() }()
	first, done := context.WithTimeout(ctx, requestTimeout)
	defer done()
	if _, err := client.Get(first, prefix, clientv3.WithSerializable()); err != nil {
		return nil // the member is down
	}
	frozen.Store(true)
	defer s.journal.begin(slowClient, "", m.Name)()
	for range slowRequests { // no response arrives, so there is none to check
		requests.Go(func() { _, _ = client.Do(ctx, readAll(1)[0]) })
		requests.Go(func() { _, _ = client.Txn(ctx).Then(readAll(8)...).Commit() })
	}
	requests.Go(func() { client.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithRev(s.revision+1)) })
	requests.Go(func() {
		_, _ = pb.NewKVClient(client.ActiveConnection()).RangeStream(ctx, &pb.RangeRequest{Key: []byte(prefix), RangeEnd: []byte(clientv3.GetPrefixRangeEnd(prefix))})
	})
	ctxtime.Sleep(ctx, length)
	return s.probe(ctx, member)
}

// probe reads a large response through another connection. Other faults may fail the read in many ways, but a
// serializable read is refused for lack of memory only.
func (s *slowClients) probe(ctx context.Context, member int) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if _, err := s.clients.admin(member).Txn(ctx).Then(readAll(4)...).Commit(); errors.Is(err, rpctypes.ErrTooManyRequests) {
		return &verdictError{Unsafe, fmt.Errorf("slow client: %s refused another client's read: %w", s.cluster.Members[member].Name, err)}
	}
	return nil
}

// freezingConn reads nothing from the moment that it is frozen until thaw is closed.
type freezingConn struct {
	net.Conn
	frozen *atomic.Bool
	thaw   <-chan struct{}
}

// Read implements net.Conn.
func (c *freezingConn) Read(b []byte) (int, error) {
	if c.frozen.Load() {
		<-c.thaw
	}
	return c.Conn.Read(b)
}
