package rpc

import (
	"bytes"
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc/codes"
	testpb "google.golang.org/grpc/interop/grpc_testing"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// worker processes direct calls in batches, as the member does.
type worker struct {
	server *Server
	mu     sync.Mutex
	calls  []*work
	hold   atomic.Bool // pauses the worker
	count  atomic.Int64
	// batches counts the batches of calls.
	batches atomic.Int64
}

type work struct {
	call    DirectCall
	number  int64
	request testpb.SimpleRequest
}

// begin declines every fifth call, which falls back to the handler.
func (w *worker) begin(call DirectCall) bool {
	if len(call.Message()) > directBytesMax {
		panic("a long message keeps the reader from others")
	}
	k := &work{call: call, number: w.count.Add(1)}
	if k.number%5 == 0 || proto.Unmarshal(call.Message(), &k.request) != nil {
		return false
	}
	w.mu.Lock()
	w.calls = append(w.calls, k)
	w.mu.Unlock()
	return true
}

func (w *worker) run(ctx context.Context) {
	for ctx.Err() == nil {
		time.Sleep(100 * time.Microsecond)
		if w.hold.Load() {
			continue
		}
		w.work()
	}
}

func (w *worker) work() {
	w.mu.Lock()
	calls := w.calls
	w.calls = nil
	w.mu.Unlock()
	for _, k := range calls {
		k.call.Ready(k)
	}
	w.server.FinishReady()
}

// begun processes half of the batches on the reader's goroutine.
func (w *worker) begun() {
	if w.batches.Add(1)%2 == 0 && !w.hold.Load() {
		w.work()
	}
}

// Finish responds immediately, responds from another goroutine, or falls back to the handler.
func (k *work) Finish() {
	if err := k.call.Left(); err != nil {
		k.call.Answer(nil, err)
		return
	}
	switch k.number % 5 {
	case 1:
		k.call.Handle(k.call.Context())
	case 2:
		go k.answer()
	default:
		k.answer()
	}
}

func (k *work) answer() {
	if want := k.request.ResponseStatus; want != nil {
		k.call.Answer(nil, status.Error(codes.Code(want.Code), want.Message))
		return
	}
	from, _ := peer.FromContext(k.call.Context())
	k.call.Answer(&testpb.SimpleResponse{Payload: payload(k.request.ResponseSize), Username: from.Addr.String()}, nil)
}

func startDirect(t *testing.T) (*testServer, *worker) {
	t.Helper()
	s := startServer(t)
	return s, startWorker(t, s)
}

func startWorker(t *testing.T, s *testServer) *worker {
	w := &worker{server: s.Server}
	s.Direct(testpb.TestService_UnaryCall_FullMethodName, w.begin)
	s.Flush = w.begun
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { w.run(ctx) })
	t.Cleanup(func() { stop(); running.Wait() })
	return w
}

// Direct calls are indistinguishable from ordinary calls for clients.
func TestDirectCalls(t *testing.T) {
	s, _ := startDirect(t)
	ctx := within(t, time.Minute)
	var clients sync.WaitGroup
	for i := range 30 {
		client := s.client(t)
		clients.Go(func() {
			for j := range 30 {
				if (i+j)%7 == 0 {
					_, err := client.UnaryCall(ctx, &testpb.SimpleRequest{ResponseStatus: &testpb.EchoStatus{Code: 9, Message: "no"}})
					if st := status.Convert(err); st.Code() != codes.FailedPrecondition || st.Message() != "no" {
						t.Errorf("an error came as %v", err)
					}
					continue
				}
				size := int32((i*30 + j) * 331 % 100_000)
				r, err := client.UnaryCall(ctx, &testpb.SimpleRequest{ResponseSize: size, Payload: payload(size)})
				if err != nil || !bytes.Equal(r.Payload.Body, payload(size).Body) || r.Username == "" {
					t.Errorf("%d bytes: %v", size, err)
				}
			}
		})
	}
	clients.Wait()
}

// The server calls Flush once for calls that arrive together.
func TestDirectCallsBegin(t *testing.T) {
	s, w := startDirect(t)
	w.hold.Store(true)
	r := s.raw(t)
	const calls = 10
	for id := uint32(1); id < 2*calls; id += 2 {
		r.call(id, 5)
	}
	poll.Until(t, "a call of Flush", func() bool { return w.batches.Load() > 0 })
	poll.Until(t, "all calls to begin", func() bool { return w.count.Load() == calls })
	if n := w.batches.Load(); n > calls {
		t.Errorf("told %d times of %d calls", n, calls)
	}
}

// Flush is called even if a protocol error directly follows a call. Otherwise the worker would not be woken, and other
// clients' calls would wait.
func TestDirectCallBeforeBrokenRule(t *testing.T) {
	s, w := startDirect(t)
	w.hold.Store(true)
	r := s.raw(t)
	var together bytes.Buffer
	r.framer = http2.NewFramer(&together, r.conn)
	r.call(1, 5)
	r.open(2) // only a server's streams have even numbers
	r.conn.Write(together.Bytes())
	if got := r.outcome(1); !strings.HasPrefix(got, "goaway PROTOCOL_ERROR") {
		t.Fatal(got)
	}
	if w.count.Load() != 1 || w.batches.Load() != 1 {
		t.Errorf("%d calls have begun, told %d times", w.count.Load(), w.batches.Load())
	}
}

// Canceled direct calls leak no resources, and the server stops reading while too many of them are pending.
func TestDirectCallsWithoutClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startPipeServer(t)
		w := startWorker(t, s)
		w.hold.Store(true)
		r := s.raw(t)
		go r.discardFrames()
		go func() {
			for id := uint32(1); id < 4*abandonedDirectMax; id += 2 {
				r.call(id, 5)
				r.framer.WriteRSTStream(id, http2.ErrCodeCancel)
			}
		}()
		poll.Until(t, "the connection", func() bool { return len(s.all()) == 1 })
		c := s.all()[0]
		left := func() int { c.mu.Lock(); defer c.mu.Unlock(); return c.abandonedDirect }
		poll.Until(t, "the limit of abandoned calls", func() bool { return left() > abandonedDirectMax })
		time.Sleep(50 * time.Millisecond) // until the server stops reading
		if n := left(); n > abandonedDirectMax+1 {
			t.Errorf("%d calls without a client are in work", n)
		}
		w.hold.Store(false)
		poll.Until(t, "the remaining calls", func() bool {
			c.mu.Lock()
			defer c.mu.Unlock()
			return c.lastStream == 4*abandonedDirectMax-1 && c.abandonedDirect == 0 && len(c.streams) == 0 && len(c.finishers) == 0
		})
	})
}

// The server enforces the deadline of a direct call even if the client does not.
func TestDirectCallAfterDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startPipeServer(t)
		w := startWorker(t, s)
		w.hold.Store(true)
		r := s.raw(t)
		r.open(1, ":method", "POST", ":scheme", "http", ":path", testpb.TestService_UnaryCall_FullMethodName, "content-type", "application/grpc", "grpc-timeout", "1m")
		r.framer.WriteData(1, true, framed(&testpb.SimpleRequest{}))
		time.Sleep(20 * time.Millisecond)
		w.hold.Store(false)
		if got := r.outcome(1); !strings.Contains(got, "4") {
			t.Errorf("%s, want grpc-status 4", got)
		}
	})
}

// EndDirect fails all pending direct calls.
func TestEndDirect(t *testing.T) {
	s, w := startDirect(t)
	w.hold.Store(true)
	w.count.Store(5) // the next four calls are begun directly
	client := s.client(t)
	answers := make(chan error, 3)
	for range cap(answers) {
		go func() {
			_, err := client.UnaryCall(within(t, poll.Limit), &testpb.SimpleRequest{})
			answers <- err
		}()
	}
	poll.Until(t, "the calls to begin", func() bool { w.mu.Lock(); defer w.mu.Unlock(); return len(w.calls) == cap(answers) })
	s.EndDirect(status.Error(codes.Unavailable, "stopped"))
	for range cap(answers) {
		if err := <-answers; status.Convert(err).Message() != "stopped" {
			t.Error(err)
		}
	}
	w.hold.Store(false) // late responses are ignored
	if _, err := client.UnaryCall(within(t, poll.Limit), &testpb.SimpleRequest{}); err != nil {
		t.Error(err)
	}
}

// A server may end a call while the reader begins it.
func TestEndDirectWhileBeginning(t *testing.T) {
	s := startServer(t)
	body := payload(20_000) // large enough for a pooled buffer
	s.Direct(testpb.TestService_UnaryCall_FullMethodName, func(call DirectCall) bool {
		s.EndDirect(status.Error(codes.Unavailable, "stopped"))
		for range 10 {
			clear((*mem.DefaultBufferPool().Get(20_000))[:20_000]) // overwrites the buffer if it was freed
		}
		var r testpb.SimpleRequest
		if err := proto.Unmarshal(call.Message(), &r); err != nil || !bytes.Equal(r.Payload.GetBody(), body.Body) {
			t.Errorf("the message has changed (%v)", err)
		}
		return false
	})
	_, err := s.client(t).UnaryCall(within(t, poll.Limit), &testpb.SimpleRequest{Payload: body})
	if status.Convert(err).Message() != "stopped" {
		t.Error(err)
	}
}

// Canceled direct calls don't block a client's later calls. Otherwise a slow cluster would cut the client off from its
// leases and watches.
func TestLeftDirectCallsBlockNobody(t *testing.T) {
	s, w := startDirect(t)
	w.hold.Store(true)
	conn := s.dial(t)
	client := testpb.NewTestServiceClient(conn)
	var calls sync.WaitGroup
	for range 2 * abandonedMax {
		ctx, leave := context.WithTimeout(context.Background(), 200*time.Millisecond)
		calls.Go(func() {
			defer leave()
			client.UnaryCall(ctx, &testpb.SimpleRequest{})
		})
	}
	calls.Wait()
	stream, err := client.FullDuplexCall(within(t, poll.Limit))
	if err == nil {
		err = stream.Send(&testpb.StreamingOutputCallRequest{ResponseParameters: []*testpb.ResponseParameters{{Size: 1}}})
	}
	if err == nil {
		_, err = stream.Recv()
	}
	if err != nil {
		t.Errorf("another call on the connection: %v", err)
	}
}
