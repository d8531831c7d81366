package server

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"runtime/pprof"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server/api/v3electionpb"
	"github.com/holdfast-db/holdfast/server/api/v3lockpb"
)

// slowTimeouts gives a member a request timeout of 105 s, so that a stop that waits for that timeout
// outlasts poll.Limit, as does a wait for the keepalive timeout. The election timeout outlasts poll.Limit/2.
func slowTimeouts(c *Config) { c.ElectionMS, c.KeepAliveTimeout = 50_000, time.Hour }

// beginStop calls Stop on another goroutine and returns when the member refuses connections.
func beginStop(t *testing.T, s *Server) {
	t.Helper()
	go s.Stop()
	poll.Until(t, "the client port to close", func() bool {
		conn, err := net.Dial("tcp", s.ClientAddrs()[0].String())
		if err == nil {
			conn.Close()
		}
		return err != nil
	})
}

func awaitStop(t *testing.T, s *Server, limit time.Duration) {
	t.Helper()
	select {
	case <-s.Stopped():
	case <-time.After(limit):
		pprof.Lookup("goroutine").WriteTo(t.Output(), 1) // shows which step of the stop is blocked
		t.Fatalf("the member has not stopped within %v", limit)
	}
}

// Requests that have begun before a stop succeed, even if their bodies arrive after it has begun.
func TestStopCompletesBegunRequests(t *testing.T) {
	t.Parallel()
	underBothServers(t, func(t *testing.T, server func(*Config)) {
		c := newCluster(t, 1, server, slowTimeouts)
		s, ctx := c.members[0], within(t, 2*poll.Limit) // outlasts awaitStop
		conn := c.client().ActiveConnection()
		put, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true}, pb.KV_Put_FullMethodName)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := pb.NewKVClient(conn).Range(ctx, &pb.RangeRequest{Key: []byte("k")}); err != nil { // the header of the put has arrived
			t.Fatal(err)
		}
		web, err := net.Dial("tcp", s.ClientAddrs()[0].String())
		if err != nil {
			t.Fatal(err)
		}
		defer web.Close()
		const body = `{"key":"aw=="}`
		fmt.Fprintf(web, "POST /v3/kv/put HTTP/1.1\r\nHost: member\r\nExpect: 100-continue\r\nContent-Length: %d\r\n\r\n", len(body))
		responses := bufio.NewReader(web)
		if r, err := http.ReadResponse(responses, nil); err != nil || r.StatusCode != http.StatusContinue {
			t.Fatal(r, err)
		}

		beginStop(t, s)
		time.Sleep(400 * time.Millisecond) // longer than Front.Close waits
		put.SendMsg(&pb.PutRequest{Key: []byte("k")})
		put.CloseSend()
		if err := put.RecvMsg(new(pb.PutResponse)); err != nil {
			t.Errorf("gRPC: %v", err)
		}
		io.WriteString(web, body)
		if r, err := http.ReadResponse(responses, nil); err != nil || r.StatusCode != http.StatusOK {
			t.Errorf("HTTP: %v, %v", r, err)
		}
		awaitStop(t, s, poll.Limit/2)
	})
}

// A reverse proxy may send HTTP and gRPC on one connection, which net/http serves under grpc-go.
func TestStopCompletesCallOnMixedConnection(t *testing.T) {
	t.Parallel()
	underBothServers(t, func(t *testing.T, server func(*Config)) {
		s := newCluster(t, 1, server, slowTimeouts).members[0]
		conn, err := net.Dial("tcp", s.ClientAddrs()[0].String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		conn.SetDeadline(time.Now().Add(poll.Limit))
		out := bufio.NewWriter(conn)
		out.WriteString(http2.ClientPreface)
		framer := http2.NewFramer(out, conn)
		framer.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
		framer.WriteSettings()
		framer.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, EndHeaders: true, EndStream: true, BlockFragment: requestHeader("GET", "/version", "text/plain")})
		framer.WriteHeaders(http2.HeadersFrameParam{StreamID: 3, EndHeaders: true, BlockFragment: requestHeader("POST", pb.KV_Put_FullMethodName, "application/grpc")})
		framer.WritePing(false, [8]byte{})
		out.Flush()
		for {
			frame, err := framer.ReadFrame()
			if err != nil {
				t.Fatal(err)
			}
			switch f := frame.(type) {
			case *http2.PingFrame:
				if f.IsAck() { // the member has both requests
					beginStop(t, s)
					time.Sleep(100 * time.Millisecond)                                 // the stop must not close the connection meanwhile
					framer.WriteData(3, true, []byte("\x00\x00\x00\x00\x03\x0a\x01k")) // a put of the key k
					out.Flush()
				}
			case *http2.MetaHeadersFrame:
				if f.StreamID == 3 && f.StreamEnded() {
					if !slices.Contains(f.Fields, hpack.HeaderField{Name: "grpc-status", Value: "0"}) {
						t.Errorf("the put ended with %v", f.Fields)
					}
					return
				}
			}
		}
	})
}

func requestHeader(method, path, contentType string) []byte {
	var block bytes.Buffer
	encoder := hpack.NewEncoder(&block)
	for _, f := range [][2]string{{":method", method}, {":scheme", "http"}, {":authority", "member"}, {":path", path}, {"content-type", contentType}} {
		encoder.WriteField(hpack.HeaderField{Name: f[0], Value: f[1], Sensitive: true}) // not indexed, so each block stands alone
	}
	return block.Bytes()
}

// Calls without a natural end don't delay a stop.
func TestStopEndsStreams(t *testing.T) {
	t.Parallel()
	underBothServers(t, func(t *testing.T, server func(*Config)) {
		c := newCluster(t, 1, server, slowTimeouts)
		cli, ctx := c.client(), within(t, 3*poll.Limit) // the deadline must not end the streams during awaitStop
		conn := cli.ActiveConnection()
		watch, _ := pb.NewWatchClient(conn).Watch(ctx)
		renewals, _ := pb.NewLeaseClient(conn).LeaseKeepAlive(ctx)
		health, _ := healthpb.NewHealthClient(conn).Watch(ctx, &healthpb.HealthCheckRequest{})
		if _, err := health.Recv(); err != nil {
			t.Fatal(err)
		}
		locks := make(chan error, 2)
		for range 2 {
			go func() {
				_, err := v3lockpb.NewLockClient(conn).Lock(ctx, &v3lockpb.LockRequest{Name: []byte("lock")})
				locks <- err
			}()
		}
		poll.Until(t, "the holder and the waiter of the lock", func() bool {
			r, err := cli.Get(ctx, "lock/", clientv3.WithPrefix())
			return err == nil && r.Count == 2
		})
		requests, more := io.Pipe() // the body of this watch never ends
		defer more.Close()
		go io.WriteString(more, `{"create_request":{"key":"aw=="}}`)
		web, err := http.Post(c.configs[0].AdvertiseClientURLs+"/v3/watch", "application/json", requests)
		if err != nil {
			t.Fatal(err)
		}
		defer web.Body.Close()

		go c.members[0].Stop()
		awaitStop(t, c.members[0], poll.Limit/2)
		for name, stream := range map[string]grpc.ClientStream{"watch": watch, "keep-alive": renewals, "health": health} {
			if err := stream.RecvMsg(new(pb.WatchResponse)); status.Code(err) != codes.Unavailable {
				t.Errorf("%s: %v", name, err)
			} else if _, known := rpctypes.Error(err).(rpctypes.EtcdError); known && name == "keep-alive" {
				t.Errorf("KeepAliveOnce would give up after %v", err)
			}
		}
		if err := fmt.Sprint(<-locks, <-locks); !strings.Contains(err, "<nil>") || !strings.Contains(err, "server stopped") {
			t.Errorf("the holder of the lock and the waiter: %s", err)
		}
		if lines, _ := io.ReadAll(web.Body); !strings.Contains(string(lines), "server stopped") {
			t.Errorf("watch over HTTP: %s", lines)
		}
	})
}

// A stop deletes the keys of waiting calls, whose clients may give up and keep their leases. Holders keep their keys.
func TestStopDeletesWaiters(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, slowTimeouts)
	cli, ctx := c.client(), within(t, 3*poll.Limit)
	keys := func() int64 {
		r, err := cli.Get(ctx, "queue-", clientv3.WithPrefix())
		if err != nil {
			t.Fatal(err)
		}
		return r.Count
	}
	once, conn, results := grpc.WaitForReady(false), cli.ActiveConnection(), make(chan codes.Code, 6)
	for i, lease := range []int64{1, 2, 0} {
		if _, err := pb.NewLeaseClient(conn).LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: lease, TTL: 600}); err != nil {
			t.Fatal(err)
		}
		go func() {
			_, err := v3lockpb.NewLockClient(conn).Lock(ctx, &v3lockpb.LockRequest{Name: []byte("queue-l"), Lease: lease}, once)
			results <- status.Code(err)
		}()
		go func() {
			_, err := v3electionpb.NewElectionClient(conn).Campaign(ctx, &v3electionpb.CampaignRequest{Name: []byte("queue-e"), Lease: lease}, once)
			results <- status.Code(err)
		}()
		poll.Until(t, "the keys of both calls", func() bool { return keys() == 2*int64(i+1) })
	}
	c.halt(0)
	count := map[codes.Code]int{}
	for range cap(results) {
		count[<-results]++
	}
	c.startAgain(0)
	cli = c.client()
	if want := map[codes.Code]int{codes.OK: 2, codes.Unavailable: 4}; !maps.Equal(count, want) {
		t.Errorf("results: got %v, want %v", count, want)
	}
	left, err := cli.Get(ctx, "queue-", clientv3.WithPrefix())
	noError(t, err)
	var names []string
	for _, kv := range left.Kvs {
		names = append(names, string(kv.Key))
	}
	if got, want := strings.Join(names, " "), "queue-e/1 queue-l/1"; got != want {
		t.Errorf("keys after the stop: got %q, want %q", got, want)
	}
}

// A client that ignores the PING after the first GOAWAY still learns which streams were served.
func TestStopWithSilentClient(t *testing.T) {
	t.Parallel()
	s := newCluster(t, 1, slowTimeouts).members[0]
	framer, _ := dialHTTP2(t, s)
	go s.Stop()
	awaitStop(t, s, poll.Limit)
	var lastStreams []uint32
	for frame, err := framer.ReadFrame(); err == nil; frame, err = framer.ReadFrame() {
		if f, ok := frame.(*http2.GoAwayFrame); ok {
			lastStreams = append(lastStreams, f.LastStreamID)
		}
	}
	if got := fmt.Sprint(lastStreams); got != "[2147483647 0]" {
		t.Errorf("GOAWAY frames with the last streams %s", got)
	}
}

// The request timeout bounds the wait for a client that doesn't read its response.
func TestStopWithStalledClient(t *testing.T) {
	t.Parallel()
	underBothServers(t, func(t *testing.T, server func(*Config)) {
		t.Parallel()
		c := newCluster(t, 1, server, func(c *Config) { c.HeartbeatMS, c.ElectionMS = 20, 100 })
		cli, ctx := c.client(), within(t, time.Minute)
		for i := range 24 { // more than the largest window of the client
			if _, err := cli.Put(ctx, fmt.Sprint("k", i), strings.Repeat("v", 1<<20)); err != nil {
				t.Fatal(err)
			}
		}
		stream, err := pb.NewKVClient(cli.ActiveConnection()).RangeStream(ctx, &pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("l")})
		if err == nil {
			_, err = stream.Header()
		}
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		go c.members[0].Stop()
		awaitStop(t, c.members[0], 20*time.Second)
		if took, timeout := time.Since(began), c.members[0].settings.RequestTimeout(); took < timeout {
			t.Errorf("the client got only %v of %v", took, timeout)
		}
	})
}

// Without a quorum a member fails the waiting requests before their timeout, and gives up deleting a waiter's key.
func TestStopWithoutQuorum(t *testing.T) {
	t.Parallel()
	var logs syncBuffer
	c := newCluster(t, 3, func(c *Config) {
		c.HeartbeatMS, c.ElectionMS, c.Logger = 40, 200, slog.New(slog.NewJSONHandler(&logs, nil))
	})
	last := c.leader()
	conn := c.client(last).ActiveConnection()
	ctx := within(t, time.Minute)
	if _, err := pb.NewMaintenanceClient(conn).Status(ctx, &pb.StatusRequest{}); err != nil {
		t.Fatal(err)
	}
	locks := make(chan error, 2)
	for range cap(locks) {
		go func() {
			_, err := v3lockpb.NewLockClient(conn).Lock(ctx, &v3lockpb.LockRequest{Name: []byte("lock")}, grpc.WaitForReady(false))
			locks <- err
		}()
	}
	noError(t, <-locks)
	poll.Until(t, "the holder and the waiter of the lock", func() bool {
		r, err := pb.NewKVClient(conn).Range(ctx, &pb.RangeRequest{Key: []byte("lock/"), RangeEnd: []byte("lock0")})
		return err == nil && r.Count == 2
	})
	for i, s := range c.members {
		if i != last {
			s.Stop()
		}
	}
	put, err := conn.NewStream(ctx, &grpc.StreamDesc{}, pb.KV_Put_FullMethodName)
	if err != nil {
		t.Fatal(err)
	}
	put.SendMsg(&pb.PutRequest{Key: []byte("k")})
	go c.members[last].Stop()
	awaitStop(t, c.members[last], poll.Limit)
	if err := put.RecvMsg(new(pb.PutResponse)); rpctypes.Error(err) != rpctypes.ErrStopped {
		t.Errorf("put: %v", err)
	}
	if err := <-locks; rpctypes.Error(err) != rpctypes.ErrStopped {
		t.Errorf("the waiter of the lock: got %v, want %v", err, rpctypes.ErrStopped)
	}
	if !strings.Contains(logs.String(), `still in use","reason":"no leader"`) {
		t.Errorf("the lack of a leader did not end the drain:\n%s", logs.String())
	}
}
