package load

import (
	"context"
	"fmt"
	"math"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/bench/internal/grpcclient"
)

// store answers as a test wants.
type store struct {
	etcdserverpb.UnimplementedKVServer
	put func(*etcdserverpb.PutRequest) error

	mu  sync.Mutex
	txn *etcdserverpb.TxnRequest   // the last one
	get *etcdserverpb.RangeRequest // the last one
}

func (s *store) Put(_ context.Context, r *etcdserverpb.PutRequest) (*etcdserverpb.PutResponse, error) {
	return &etcdserverpb.PutResponse{}, s.put(r)
}

func (s *store) Txn(_ context.Context, r *etcdserverpb.TxnRequest) (*etcdserverpb.TxnResponse, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.txn = r
	return &etcdserverpb.TxnResponse{}, nil
}

func (s *store) Range(_ context.Context, r *etcdserverpb.RangeRequest) (*etcdserverpb.RangeResponse, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.get = r
	return &etcdserverpb.RangeResponse{}, nil
}

// connect starts a server and connects to it.
func connect(t *testing.T, s *store, connections int) *Pool {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	etcdserverpb.RegisterKVServer(server, s)
	go server.Serve(l)
	t.Cleanup(server.Stop)
	p, err := Connect(t.Context(), connections, func(ctx context.Context, _, _ int) (*grpcclient.Conn, error) {
		return grpcclient.Dial(ctx, grpcclient.Options{Address: l.Addr().String()})
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	return p
}

func do(t *testing.T, r *Run) *Outcome {
	t.Helper()
	o, err := r.Do(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if o.Latency.TotalCount() > o.Sent || o.Failed > o.Sent {
		t.Errorf("%d latencies and %d failures of %d requests", o.Latency.TotalCount(), o.Failed, o.Sent)
	}
	return o
}

var keys = Keys{Prefix: "bench/x/", Count: 1000, ValueBytes: 200}

// TestStallIsSeen: a server that stands still for 200 ms is late for all requests of that time, not for one. A closed
// loop with one client sees a single slow answer.
func TestStallIsSeen(t *testing.T) {
	for _, open := range []bool{true, false} {
		var stall sync.Once
		p := connect(t, &store{put: func(*etcdserverpb.PutRequest) error {
			stall.Do(func() { time.Sleep(200 * time.Millisecond) }) // later requests wait for the first
			return nil
		}}, 2)
		r := &Run{Sender: p.Calls(keys.Put()), For: 500 * time.Millisecond, Patience: time.Minute}
		if open {
			r.Rate = 1000
		} else {
			r.Clients = 1
		}
		o := do(t, r)
		if open && o.Sent != 500 {
			t.Errorf("%d requests in half a second at 1000/s", o.Sent)
		}
		slow := int64(0)
		for _, bar := range o.Latency.Distribution() {
			if bar.From > int64(50*time.Millisecond) {
				slow += bar.Count
			}
		}
		if open && slow < 100 || !open && slow < 1 {
			t.Errorf("open loop %t: %d slow requests", open, slow)
		}
	}
}

// hasty answers each request while its start still returns.
type hasty struct{}

func (hasty) Connections() int { return 1 }
func (hasty) Flush(int)        {}
func (hasty) Start(_ int, buf []byte, done grpcclient.Receiver) ([]byte, error) {
	go done.End(nil)
	return append(buf, "request"...), nil
}

func TestAnswerBeforeTheStartReturns(t *testing.T) {
	o := do(t, &Run{Sender: hasty{}, Clients: 8, Requests: 5000, For: time.Minute, Patience: time.Minute})
	if o.Sent != 5000 || o.Failed != 0 {
		t.Errorf("%d requests, %d failed", o.Sent, o.Failed)
	}
}

func TestErrorsAreNamed(t *testing.T) {
	var mu sync.Mutex
	count := 0
	p := connect(t, &store{put: func(*etcdserverpb.PutRequest) error {
		mu.Lock()
		defer mu.Unlock()
		if count++; count%4 == 0 {
			return status.Error(codes.ResourceExhausted, "no room")
		}
		return nil
	}}, 1)
	o := do(t, &Run{Sender: p.Calls(keys.Put()), Rate: 1000, For: 200 * time.Millisecond, Patience: time.Minute})
	if o.Failed != 50 || o.Errors["no room (ResourceExhausted)"] != 50 || o.Answered() != 150 {
		t.Errorf("%+v", o)
	}
}

// TestNoAnswer: requests that nobody answers are failures, with the time that they waited.
func TestNoAnswer(t *testing.T) {
	end := make(chan struct{})
	defer close(end)
	p := connect(t, &store{put: func(*etcdserverpb.PutRequest) error { <-end; return nil }}, 1)
	o := do(t, &Run{Sender: p.Calls(keys.Put()), Clients: 7, For: 50 * time.Millisecond, Patience: 50 * time.Millisecond})
	if o.Errors["no response"] != 7 || time.Duration(o.Latency.Max()) < 90*time.Millisecond {
		t.Errorf("%v, at most %v", o.Errors, time.Duration(o.Latency.Max()))
	}
}

// TestConnectionsComeBack: the server dies and another one takes its place; the load goes on.
func TestConnectionsComeBack(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	// start returns a server, and a channel that is closed once the server has received that many puts.
	start := func(l net.Listener, puts int64) (*grpc.Server, <-chan struct{}) {
		server, reached := grpc.NewServer(), make(chan struct{})
		var count atomic.Int64
		etcdserverpb.RegisterKVServer(server, &store{put: func(*etcdserverpb.PutRequest) error {
			if count.Add(1) == puts {
				close(reached)
			}
			return nil
		}})
		go server.Serve(l)
		return server, reached
	}
	first, used := start(l, 100)
	second, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	replacement, replaced := start(second, 500)
	defer replacement.Stop()
	addresses := []string{l.Addr().String(), second.Addr().String()}
	p, err := Connect(t.Context(), 1, func(ctx context.Context, _, attempt int) (*grpcclient.Conn, error) {
		return grpcclient.Dial(ctx, grpcclient.Options{Address: addresses[attempt%2]})
	})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	go func() {
		<-used
		first.Stop()
	}()
	o := do(t, &Run{Sender: p.Calls(keys.Put()), Rate: 1000, For: 30 * time.Second, Until: replaced, Patience: 30 * time.Second})
	if !closed(replaced) || o.Answered() < 500 {
		t.Errorf("%d answered, errors %v", o.Answered(), o.Errors)
	}
}

func TestRequests(t *testing.T) {
	written := map[string]string{}
	var mu sync.Mutex
	s := &store{put: func(r *etcdserverpb.PutRequest) error {
		mu.Lock()
		defer mu.Unlock()
		written[string(r.Key)] = string(r.Value)
		return nil
	}}
	p := connect(t, s, 1)
	for name, operation := range map[string]Operation{
		"put": keys.Fill(), "txn": keys.Txn(), "get": keys.Get(true),
	} {
		if o := do(t, &Run{Sender: p.Calls(operation), Rate: 5000, For: 200 * time.Millisecond, Patience: time.Minute}); o.Failed > 0 || o.Sent != 1000 {
			t.Errorf("%s: %+v", name, o)
		}
	}
	if len(written) != 1000 || len(written["bench/x/00000999"]) != 200 || written["bench/x/00000001"] == written["bench/x/00000002"] {
		t.Errorf("%d keys, values of %d bytes", len(written), len(written["bench/x/00000999"]))
	}
	put := s.txn.Success[0].GetRequestPut()
	if key := string(s.txn.Compare[0].Key); key != string(put.Key) || strings.Contains(key+string(put.Value), "???") || len(key) != 16 {
		t.Errorf("txn %v", s.txn)
	}
	if !s.get.Serializable || strings.Contains(string(s.get.Key), "?") {
		t.Errorf("get %v", s.get)
	}
}

func TestValueSizes(t *testing.T) {
	for _, size := range []int{0, 1, 127, 128, 16383, 16384, 1 << 20} {
		k := Keys{Prefix: "p/", Count: 10, ValueBytes: size}
		template := k.template("", &etcdserverpb.PutRequest{Key: k.sample(), Value: k.value()})
		if len(template.numbers) != 1 || len(template.values) != min(size, 1) {
			t.Errorf("%d bytes: %d keys and %d values were found", size, len(template.numbers), len(template.values))
		}
	}
}

func TestBadRun(t *testing.T) {
	one := connect(t, &store{}, 1).Calls(nil)
	for _, r := range []Run{{Sender: (&Pool{}).Calls(nil), Clients: 1}, {Sender: one}, {Sender: one, Rate: -1, Clients: 1}, {Sender: one, Rate: math.Inf(1)}, {Sender: one, Rate: math.NaN()}} {
		if _, err := r.Do(t.Context()); err == nil {
			t.Errorf("%s runs", fmt.Sprint(r.Rate, r.Clients))
		}
	}
}
