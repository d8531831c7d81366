package grpcproxy

import (
	"context"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// slowListener limits its connections to a number of bytes per second, in each direction.
type slowListener struct {
	net.Listener
	rate int
}

func (l slowListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	_ = conn.(*net.TCPConn).SetReadBuffer(64 << 10) // an upload then queues at the proxy
	c := &slowConn{Conn: conn, rate: l.rate, queue: make(chan []byte, 4096), closed: make(chan struct{})}
	go c.send()
	return c, nil
}

// slowConn queues its writes, like a socket with a large buffer.
type slowConn struct {
	net.Conn
	rate    int
	queue   chan []byte
	closed  chan struct{}
	closing sync.Once
}

func (c *slowConn) carry(bytes int) {
	time.Sleep(time.Duration(bytes) * time.Second / time.Duration(c.rate))
}

func (c *slowConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.carry(n)
	return n, err
}

func (c *slowConn) Write(b []byte) (int, error) {
	for packet := range slices.Chunk(slices.Clone(b), 1000) {
		c.queue <- packet
	}
	return len(b), nil
}

func (c *slowConn) send() {
	for {
		select {
		case packet := <-c.queue:
			c.carry(len(packet))
			c.Conn.Write(packet)
		case <-c.closed:
			return
		}
	}
}

func (c *slowConn) Close() error {
	c.closing.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

// listBytes fits into gRPC's initial window, so the member queues a whole list at once.
const listBytes = 60_000

// startSlowMember starts a member that is behind a slow link, and responds to each range with listBytes.
func startSlowMember(t *testing.T, rate int) *stubMember {
	fill := func(ctx context.Context, req any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
		resp, err := handle(ctx, req)
		if list, ok := resp.(*pb.RangeResponse); ok {
			list.Kvs = []*mvccpb.KeyValue{{Value: make([]byte, listBytes)}}
		}
		return resp, err
	}
	l := must(net.Listen("tcp", "127.0.0.1:0"))(t)
	return serveStubMember(t, l.Addr().String(), slowListener{l, rate},
		grpc.UnaryInterceptor(fill), grpc.StaticStreamWindowSize(16<<20), grpc.StaticConnWindowSize(16<<20))
}

// A transfer of 6 s delays its member's check, while the other member's checks pass.
func TestTransferOnSlowLink(t *testing.T) {
	t.Parallel()
	for name, bytes := range map[string]int{"list": listBytes, "upload": 1400e3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if name == "upload" && runtime.GOOS != "linux" {
				t.Skip("only Linux reports the progress of an upload")
			}
			a, b := startSlowMember(t, bytes/6), startSlowMember(t, bytes/6)
			client, log := startLoggedProxy(t, a.endpoint, b.endpoint)
			poll.Until(t, "checks", func() bool { return a.checks.Load() > 0 && b.checks.Load() > 0 })
			if name == "list" {
				must(client.Get(testContext(t), "k"))(t)
			} else {
				must(client.Put(testContext(t), "k", strings.Repeat("v", bytes)))(t)
			}
			if calls := a.calls.Load() + b.calls.Load(); calls != 1 || strings.Contains(log.String(), "is unhealthy") {
				t.Errorf("%d calls; log:\n%s", calls, log)
			}
		})
	}
}

// An evicted member's proof of a leader is queued behind a response, for longer than abandonAfter.
func TestSlowLinkAbandonsNoCall(t *testing.T) {
	t.Parallel()
	m := startSlowMember(t, listBytes/9)
	p := startProxy(t, m.endpoint)
	client, ctx := connect(t, p.Addr()), testContext(t)
	var list sync.WaitGroup
	defer list.Wait()
	list.Go(func() { client.Get(ctx, "k") })
	poll.Until(t, "the call", func() bool { return m.calls.Load() > 0 })
	r := &readiness{conn: p.client.ActiveConnection(), address: m.endpoint}
	if !r.awaitLeader(ctx) {
		t.Error("the member's calls would end")
	}
}
