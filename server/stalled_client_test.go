package server

import (
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server/settings"
)

// stalledClient connects to a member with a flow-control window of zero: it takes no response. Like other HTTP
// clients, it sends the preface with its first request, from which --rpc-server=grpc-go chooses the connection's server.
func stalledClient(t *testing.T, c *cluster, member int) *badClient {
	return greet(t, &firstFlight{Conn: dialMember(t, c, member), hold: 2}, http2.Setting{ID: http2.SettingInitialWindowSize, Val: 0})
}

// calls sends the same request n times. A watch stream stays open.
func (r *badClient) calls(n int, method string, request proto.Message, more ...hpack.HeaderField) {
	r.t.Helper()
	for range n {
		r.send(r.fields(method, more...), message(request), method != pb.Watch_Watch_FullMethodName)
	}
}

func (r *badClient) send(header, body []byte, last bool) {
	r.t.Helper()
	err := r.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: r.stream, BlockFragment: header, EndHeaders: true})
	if err == nil {
		err = r.framer.WriteData(r.stream, last, body)
	}
	if err != nil {
		r.t.Fatal(err)
	}
	r.stream += 2
}

// post sends a request to the JSON gateway.
func (r *badClient) post(path, body string) {
	r.header.Reset()
	for _, f := range []hpack.HeaderField{{Name: ":method", Value: "POST"}, {Name: ":scheme", Value: "http"}, {Name: ":path", Value: path}, {Name: ":authority", Value: "x"}} {
		_ = r.coder.WriteField(f) // into memory
	}
	r.send(r.header.Bytes(), []byte(body), true)
}

// dropped waits until the member resets a stream or closes the connection.
func (r *badClient) dropped() bool {
	r.conn.SetReadDeadline(time.Now().Add(15 * time.Second))
	for {
		f, err := r.framer.ReadFrame()
		if err != nil {
			timeout, ok := err.(interface{ Timeout() bool })
			return !ok || !timeout.Timeout()
		}
		if f.Header().Type == http2.FrameRSTStream {
			return true
		}
	}
}

var allKeys = &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}}

func watchFromStart() *pb.WatchRequest {
	return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte{0}, RangeEnd: []byte{0}, StartRevision: 1}}}
}

// One client asks for many times the member's response memory, in responses of every size, and reads
// none. Its memory is counted and bounded, and other clients are served without waiting.
func TestStalledClientHurtsNoOther(t *testing.T) {
	const limit = 16 * mib
	c := newCluster(t, 1, func(cfg *Config) { cfg.ResponseMemoryBytes, cfg.Seams.ResponseTimeout = limit, time.Hour })
	putKeys(t, c, 100, 100_000)
	ctx, cli, s := within(t, time.Minute), c.client(), c.members[0]
	if _, err := cli.Put(ctx, "small", strings.Repeat("v", 60_000)); err != nil {
		t.Fatal(err)
	}
	before, stalled := memory(), stalledClient(t, c, 0)
	stalled.calls(1000, pb.KV_Range_FullMethodName, &pb.RangeRequest{Key: []byte("small")})
	poll.Until(t, "the unread small responses", func() bool { return s.front.ResponseBytes() >= limit/32 })
	stalled.calls(500, pb.KV_Range_FullMethodName, &pb.RangeRequest{Key: []byte("k0001")})
	poll.Until(t, "the unread large responses", func() bool { return s.front.ResponseBytes() >= limit/32+limit/16-100_000 })
	stalled.calls(1, pb.KV_Range_FullMethodName, allKeys)
	stalled.calls(1, pb.KV_RangeStream_FullMethodName, allKeys)

	for _, op := range []clientv3.Op{
		clientv3.OpGet("small"), clientv3.OpGet("k0002"), clientv3.OpGet("k000", clientv3.WithPrefix()),
		clientv3.OpPut("k0003", "", clientv3.WithPrevKV()), clientv3.OpDelete("k009", clientv3.WithPrefix(), clientv3.WithPrevKV()),
	} {
		if _, err := cli.Do(ctx, op); err != nil {
			t.Fatalf("%s: %v", op.KeyBytes(), err)
		}
	}
	if c.configs[0].RPCServer != settings.RPCServerGo { // there, responses above a connection's share take turns
		if got, err := cli.Get(ctx, "k", clientv3.WithPrefix()); err != nil || len(got.Kvs) != 90 {
			t.Fatalf("the whole list: %v", err)
		}
	}
	if grown := int64(memory() - before); grown > 2*limit { // 120 MB were requested
		t.Errorf("the heap grew by %d MiB", grown>>20)
	}
	stalled.conn.Close()
	waitNoResponseMemory(t, s)
}

// Every kind of response but a watch's is dropped, and its memory released, once its client has read
// nothing for the stall limit. An idle watch stays.
func TestStalledResponsesAreDropped(t *testing.T) {
	c := newCluster(t, 1, shortStallLimit)
	putKeys(t, c, 40, 100_000)
	idle := newBadClient(t, c)
	idle.calls(1, pb.Watch_Watch_FullMethodName, &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte("idle")}}})
	clients := map[string]*badClient{}
	for name, request := range map[string]func(*badClient){
		"get":              func(r *badClient) { r.calls(1, pb.KV_Range_FullMethodName, &pb.RangeRequest{Key: []byte("k0001")}) },
		"list":             func(r *badClient) { r.calls(1, pb.KV_Range_FullMethodName, allKeys) },
		"RangeStream":      func(r *badClient) { r.calls(1, pb.KV_RangeStream_FullMethodName, allKeys) },
		"snapshot":         func(r *badClient) { r.calls(1, pb.Maintenance_Snapshot_FullMethodName, &pb.SnapshotRequest{}) },
		"gateway range":    func(r *badClient) { r.post("/v3/kv/range", `{"key":"AA==","range_end":"AA=="}`) },
		"gateway snapshot": func(r *badClient) { r.post("/v3/maintenance/snapshot", `{}`) },
	} {
		clients[name] = stalledClient(t, c, 0)
		request(clients[name])
	}
	for name, r := range clients {
		if !r.dropped() {
			t.Errorf("%s: not dropped", name)
		}
	}
	waitNoResponseMemory(t, c.members[0])

	if _, err := c.client().Put(within(t, poll.Limit), "idle", "event"); err != nil {
		t.Fatal(err)
	}
	idle.conn.SetReadDeadline(time.Now().Add(poll.Limit))
	for {
		f, err := idle.framer.ReadFrame()
		if err != nil {
			t.Fatal("the idle watch:", err)
		}
		if data, ok := f.(*http2.DataFrame); ok && strings.Contains(string(data.Data()), "event") {
			return
		}
	}
}

// trickle reads the response of stream 1 fast enough not to count as stalled, until the connection ends.
func (r *badClient) trickle() {
	go func() { _, _ = io.Copy(io.Discard, r.conn) }()
	go func() {
		for r.framer.WriteWindowUpdate(0, 4<<10) == nil && r.framer.WriteWindowUpdate(1, 4<<10) == nil {
			time.Sleep(50 * time.Millisecond)
		}
	}()
}

// A client that keeps reading, but would need minutes, loses its response once other requests fail for lack of that memory.
func TestSlowReaderYieldsMemory(t *testing.T) {
	underBothServers(t, func(t *testing.T, server func(*Config)) {
		c := newCluster(t, 1, server, func(cfg *Config) {
			cfg.ResponseMemoryBytes, cfg.Seams.WriteStall, cfg.Seams.ResponseTimeout = 16*mib, time.Second, 100*time.Millisecond
		})
		putKeys(t, c, 100, 100_000)
		sorted := &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}, SortTarget: pb.RangeRequest_MOD, SortOrder: pb.RangeRequest_DESCEND}
		slow := stalledClient(t, c, 0)
		slow.calls(1, pb.KV_Range_FullMethodName, sorted)
		slow.conn.SetDeadline(time.Time{})
		slow.trickle()
		poll.Until(t, "the slow response", func() bool { return c.members[0].front.ResponseBytes() > 9*mib })

		kv := pb.NewKVClient(c.client().ActiveConnection())
		poll.Within(t, 30*time.Second, func() error { // the slow client needs two minutes
			_, err := kv.Range(t.Context(), sorted, grpc.MaxCallRecvMsgSize(16*mib))
			return err
		})
	})
}

// A response's memory is released at the call's deadline, although its client is frozen and resets
// nothing. grpc-go does this only while the handler runs, that is, for streams. Even then, the handler may notice the
// deadline and return before grpc-go resets the stream, so that server has several attempts.
func TestMemoryIsReleasedAtDeadline(t *testing.T) {
	c := newCluster(t, 1)
	putKeys(t, c, 40, 100_000)
	grpcGo := c.configs[0].RPCServer == settings.RPCServerGo
	for attempt := 1; ; attempt++ {
		r, timeout := stalledClient(t, c, 0), hpack.HeaderField{Name: "grpc-timeout", Value: "1S"}
		r.calls(1, pb.KV_RangeStream_FullMethodName, allKeys, timeout)
		if !grpcGo {
			r.calls(1, pb.KV_Range_FullMethodName, allKeys, timeout)
			r.calls(1, pb.KV_Range_FullMethodName, &pb.RangeRequest{Key: []byte("k0001")}, timeout)
		}
		if r.dropped() {
			break
		}
		if !grpcGo || attempt == 8 {
			t.Fatal("not dropped")
		}
		r.conn.Close()
	}
	waitNoResponseMemory(t, c.members[0])
}

// A list that is sent in pieces arrives whole, wherever its values fall on the pieces' borders.
func TestLargeListArrivesWhole(t *testing.T) {
	c := newCluster(t, 1)
	ctx, cli, random := within(t, time.Minute), c.client(), rand.New(rand.NewPCG(1, 1))
	var values []string
	for i := range 60 {
		values = append(values, strings.Repeat(fmt.Sprintf("%02d", i), random.IntN(1<<(i%20))))
		if _, err := cli.Put(ctx, fmt.Sprintf("k%02d", i), values[i]); err != nil {
			t.Fatal(err)
		}
	}
	got, err := cli.Get(ctx, "k", clientv3.WithPrefix(), clientv3.WithLimit(59))
	if err != nil || len(got.Kvs) != 59 || got.Count != 60 || !got.More || got.Header.Revision != 61 || proto.Size((*pb.RangeResponse)(got)) < mib {
		t.Fatalf("%v, or a wrong count or header", err)
	}
	for i, kv := range got.Kvs {
		if string(kv.Value) != values[i] {
			t.Errorf("%s has another value", kv.Key)
		}
	}
	waitNoResponseMemory(t, c.members[0])
}
