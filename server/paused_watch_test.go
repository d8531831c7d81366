package server

import (
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/net/http2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

func shortStallLimit(cfg *Config) { cfg.Seams.WriteStall = 500 * time.Millisecond }

// pullWatch watches all history with gRPC's default message limit. The client takes events only while it calls Recv.
func pullWatch(t *testing.T, c *cluster) pb.Watch_WatchClient {
	t.Helper()
	conn, err := grpc.NewClient(c.members[0].front.Addrs()[0].String(),
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithInitialWindowSize(64<<10))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	stream, err := pb.NewWatchClient(conn).Watch(within(t, poll.Limit))
	if err == nil {
		err = stream.Send(watchFromStart())
	}
	if err != nil {
		t.Fatal(err)
	}
	return stream
}

// receivePuts expects the first n revisions, and keeps the header as its position.
func receivePuts(t *testing.T, stream pb.Watch_WatchClient, n int64) {
	t.Helper()
	for position := int64(1); position <= n; {
		r, err := stream.Recv()
		if err != nil {
			t.Fatalf("after revision %d: %v", position, err)
		}
		for _, ev := range r.Events {
			if position++; ev.Kv.ModRevision != position {
				t.Fatalf("event at revision %d, want %d", ev.Kv.ModRevision, position)
			}
		}
		if !r.Created && r.Header.Revision != position {
			t.Fatalf("header %d after the event at revision %d", r.Header.Revision, position)
		}
	}
}

func TestWatchResponsesFitDefaultClients(t *testing.T) {
	c := newCluster(t, 1, func(cfg *Config) { cfg.MaxRequestBytes = 10 * mib })
	putKeys(t, c, 12, 500_000)
	receivePuts(t, pullWatch(t, c), 12)
}

func grpcWatch(r *badClient) { r.calls(1, pb.Watch_Watch_FullMethodName, watchFromStart()) }

func gatewayWatch(r *badClient) {
	r.post("/v3/watch", `{"create_request":{"key":"AA==","range_end":"AA==","start_revision":1}}`)
}

// resume opens the flow-control windows of a stalled client's first stream, and reads until text arrives.
func (r *badClient) resume(text string) {
	r.t.Helper()
	r.conn.SetDeadline(time.Now().Add(poll.Limit))
	for received := ""; !strings.Contains(received, text); {
		for _, stream := range []uint32{0, 1} {
			if err := r.framer.WriteWindowUpdate(stream, 16<<10); err != nil {
				r.t.Fatal(err)
			}
		}
		f, err := r.framer.ReadFrame()
		if err != nil || f.Header().Type == http2.FrameRSTStream {
			r.t.Fatalf("the stream was dropped: %v, %v", f, err)
		}
		if data, ok := f.(*http2.DataFrame); ok {
			received = received[max(0, len(received)-len(text)):] + string(data.Data())
		}
	}
}

func TestPausedWatchOutlastsStallLimit(t *testing.T) {
	underBothServers(t, func(t *testing.T, server func(*Config)) {
		c := newCluster(t, 1, server, shortStallLimit)
		putKeys(t, c, 12, 500_000)
		stream, gateway := pullWatch(t, c), stalledClient(t, c, 0)
		gatewayWatch(gateway)
		for range 3 { // each dropped response proves that the stall limit has passed
			r := stalledClient(t, c, 0)
			r.calls(1, pb.KV_Range_FullMethodName, &pb.RangeRequest{Key: []byte("k0001")})
			if !r.dropped() {
				t.Fatal("an unread range was not dropped")
			}
		}
		receivePuts(t, stream, 12)
		gateway.resume(`"mod_revision":"13"`)
		waitNoResponseMemory(t, c.members[0])
	})
}

func TestPausedWatchIsDroppedForMemory(t *testing.T) {
	underBothServers(t, func(t *testing.T, server func(*Config)) {
		for name, k := range map[string]struct {
			config func(*Config)
			used   int64 // of a memory limit of 1 GiB
			watch  func(*badClient)
			reason string
		}{
			"hardened":    {func(cfg *Config) { cfg.Hardened = true }, 0, grpcWatch, "--hardened"},
			"memory full": {func(*Config) {}, 1 << 30, grpcWatch, "near its memory limit"},
			"connection": {func(cfg *Config) { cfg.ResponseMemoryBytes = 16 * mib }, 0,
				func(r *badClient) { grpcWatch(r); grpcWatch(r) }, "of the same connection"},
		} {
			t.Run(name, func(t *testing.T) {
				var log syncBuffer
				var used atomic.Int64
				c := newCluster(t, 1, server, shortStallLimit, withMemory(&used, 1<<30), k.config,
					func(cfg *Config) { cfg.Logger = slog.New(slog.NewTextHandler(&log, nil)) })
				putKeys(t, c, 12, 500_000)
				used.Store(k.used)
				r := stalledClient(t, c, 0)
				k.watch(r)
				if !r.dropped() {
					t.Fatal("the watch was not dropped")
				}
				awaitLog(t, &log, "dropping a paused watch", k.reason, r.conn.LocalAddr().String())
				if name == "connection" { // the other stream may stay
					r.conn.Close()
				}
				waitNoResponseMemory(t, c.members[0])
			})
		}
	})
}

// One paused watch fits in a quarter of the response memory, and two don't.
func TestPausedWatchesShareMemoryLimit(t *testing.T) {
	underBothServers(t, func(t *testing.T, server func(*Config)) {
		var log syncBuffer
		c := newCluster(t, 1, server, shortStallLimit, func(cfg *Config) {
			cfg.ResponseMemoryBytes, cfg.Logger = 8*mib, slog.New(slog.NewTextHandler(&log, nil))
		})
		putKeys(t, c, 12, 500_000)
		grpcWatch(stalledClient(t, c, 0))
		gatewayWatch(stalledClient(t, c, 0))
		awaitLog(t, &log, "dropping a paused watch", "--response-memory-bytes")
		poll.Until(t, "a watch to release its memory", func() bool { return c.members[0].front.ResponseBytes() <= 2*mib })
	})
}

// A client that leaves its windows open but doesn't read its socket is not paused by flow control.
func TestWatchOnUnreadSocketIsDropped(t *testing.T) {
	underBothServers(t, func(t *testing.T, server func(*Config)) {
		c := newCluster(t, 1, server, shortStallLimit)
		putKeys(t, c, 12, 500_000)
		r := newBadClient(t, c, http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 30})
		if err := r.framer.WriteWindowUpdate(0, 1<<30); err != nil {
			t.Fatal(err)
		}
		r.calls(7, pb.Watch_Watch_FullMethodName, watchFromStart()) // more than the socket buffers, within the memory limits
		r.conn.SetDeadline(time.Time{})
		poll.Until(t, "the member to close the socket", func() bool { return r.framer.WriteWindowUpdate(0, 1) != nil })
		waitNoResponseMemory(t, c.members[0])
	})
}
