package grpcproxy

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// history is a member's store for watches: each revision is an event of one of a few keys.
type history struct {
	mu      sync.Mutex
	changed sync.Cond
	keys    []string // by revision, from 1 on
	epoch   int      // streams of an older epoch are broken
	refuse  error    // of new streams
	refused int      // number of streams
}

// forbidden is a key whose watches are refused.
const forbidden = "forbidden"

func newHistory() *history {
	h := &history{}
	h.changed.L = &h.mu
	return h
}

func (h *history) change(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f()
	h.changed.Broadcast()
}

func (h *history) revision() int64 { return int64(len(h.keys)) }

// Range returns the newest revision alone.
func (h *history) Range(context.Context, *pb.RangeRequest) (*pb.RangeResponse, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return &pb.RangeResponse{Header: &pb.ResponseHeader{Revision: h.revision()}}, nil
}

// Watch implements pb.WatchClient.
func (h *history) Watch(ctx context.Context, _ ...grpc.CallOption) (grpc.BidiStreamingClient[pb.WatchRequest, pb.WatchResponse], error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.refuse != nil {
		h.refused++
		return nil, h.refuse
	}
	s := &memberStream{history: h, ctx: ctx, epoch: h.epoch, next: map[int64]int64{}, keys: map[int64]string{}}
	context.AfterFunc(ctx, func() { h.change(func() {}) })
	return s, nil
}

// memberStream is a watch stream to the member.
type memberStream struct {
	grpc.ClientStream
	history *history
	ctx     context.Context
	epoch   int
	answers []*pb.WatchResponse
	next    map[int64]int64 // by watch
	keys    map[int64]string
}

func (s *memberStream) Send(r *pb.WatchRequest) error {
	s.history.change(func() {
		header := &pb.ResponseHeader{Revision: s.history.revision()}
		switch u := r.RequestUnion.(type) {
		case *pb.WatchRequest_CreateRequest:
			c := u.CreateRequest
			s.keys[c.WatchId], s.next[c.WatchId] = string(c.Key), c.StartRevision
			if c.StartRevision == 0 {
				s.next[c.WatchId] = header.Revision + 1
			}
			if string(c.Key) == forbidden {
				delete(s.next, c.WatchId)
				s.answers = append(s.answers, &pb.WatchResponse{Header: header, WatchId: noWatch, Created: true, Canceled: true})
				return
			}
			s.answers = append(s.answers, &pb.WatchResponse{Header: header, WatchId: c.WatchId, Created: true})
		case *pb.WatchRequest_CancelRequest:
			delete(s.next, u.CancelRequest.WatchId)
			s.answers = append(s.answers, &pb.WatchResponse{Header: header, WatchId: u.CancelRequest.WatchId, Canceled: true})
		}
	})
	return nil
}

func (s *memberStream) Recv() (*pb.WatchResponse, error) {
	h := s.history
	h.mu.Lock()
	defer h.mu.Unlock()
	for {
		if s.ctx.Err() != nil {
			return nil, s.ctx.Err()
		}
		if s.epoch != h.epoch {
			return nil, errStopping
		}
		if len(s.answers) > 0 {
			r := s.answers[0]
			s.answers = s.answers[1:]
			return r, nil
		}
		for id := range s.next {
			if events := s.take(id); len(events) > 0 {
				return &pb.WatchResponse{Header: &pb.ResponseHeader{Revision: h.revision()}, WatchId: id, Events: events}, nil
			}
		}
		h.changed.Wait()
	}
}

// take returns a watch's undelivered events in one response, as a member does for a watch that is behind. The caller
// holds the history's mutex.
func (s *memberStream) take(id int64) (events []*mvccpb.Event) {
	h := s.history
	for revision := s.next[id]; revision <= h.revision(); revision++ {
		if key := h.keys[revision-1]; key == s.keys[id] {
			events = append(events, &mvccpb.Event{Kv: &mvccpb.KeyValue{Key: []byte(key), ModRevision: revision}, PrevKv: &mvccpb.KeyValue{}})
		}
	}
	s.next[id] = max(s.next[id], h.revision()+1)
	return events
}

// clientStream is the client's end of a watch stream.
type clientStream struct {
	grpc.ServerStream
	ctx      context.Context
	requests chan *pb.WatchRequest
	answers  chan *pb.WatchResponse
}

func (c *clientStream) Context() context.Context { return c.ctx }

func (c *clientStream) Send(r *pb.WatchResponse) error {
	select {
	case c.answers <- r:
		return nil
	case <-c.ctx.Done():
		return c.ctx.Err()
	}
}

func (c *clientStream) Recv() (*pb.WatchRequest, error) {
	select {
	case r, ok := <-c.requests:
		if !ok {
			return nil, io.EOF
		}
		return r, nil
	case <-c.ctx.Done():
		return nil, c.ctx.Err()
	}
}

func newHub(t *testing.T, h *history) *watchHub {
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	k := &presentKeys{history: h}
	return &watchHub{ctx: ctx, client: h, keys: k, latest: &latestRevision{}, metrics: newMetrics(func() int { return 0 }), upstreams: map[caller]*watchUpstream{}}
}

// presentKeys implements only Range.
type presentKeys struct {
	keys
	*history
}

func (k *presentKeys) Range(ctx context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	return k.history.Range(ctx, r)
}

// TestEachWatchSeesEachEventOnce: keys change, streams to the member break, and watches begin at any revision and
// end. Each watch gets every event of its key from its start on, once and in order.
func TestEachWatchSeesEachEventOnce(t *testing.T) {
	for seed := range uint64(20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			h := newHistory()
			hub := newHub(t, h)
			h.change(func() { h.keys = append(h.keys, "k0") })
			stop := make(chan struct{})
			var world, clients sync.WaitGroup
			world.Go(func() { disturb(h, rand.New(rand.NewPCG(seed, 2)), stop) })
			for i := range 6 {
				mine := rand.New(rand.NewPCG(seed, uint64(10+i)))
				clients.Go(func() {
					for range 5 {
						visit(t, hub, h, mine)
					}
				})
			}
			clients.Wait()
			close(stop)
			world.Wait()
			poll.Until(t, "all upstreams to close", func() bool { hub.mu.Lock(); defer hub.mu.Unlock(); return len(hub.upstreams) == 0 })
			if n := value(t, hub.metrics.watchersCoalescing); n != 0 {
				t.Errorf("%v shared watches are still counted", n)
			}
		})
	}
}

// disturb writes keys until stop is closed, and breaks streams. It breaks few: the proxy pauses longer after each
// break, and on a slow machine a stream could otherwise always break before the watches have caught up.
func disturb(h *history, rng *rand.Rand, stop <-chan struct{}) {
	breaks := 5
	for {
		select {
		case <-stop:
			return
		case <-time.After(time.Duration(rng.IntN(300)) * time.Microsecond):
		}
		h.change(func() {
			for range 1 + rng.IntN(8) {
				h.keys = append(h.keys, fmt.Sprintf("k%d", rng.IntN(3)))
			}
		})
		h.change(func() {
			if breaks > 0 && rng.IntN(40) == 0 {
				breaks--
				h.epoch++ // most likely with events that were not delivered
			}
		})
	}
}

// visit is a client with one stream and two watches, which leaves after some events of each.
func visit(t *testing.T, hub *watchHub, h *history, rng *rand.Rand) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	c := &clientStream{ctx: ctx, requests: make(chan *pb.WatchRequest), answers: make(chan *pb.WatchResponse)}
	done := make(chan error, 1)
	go func() { done <- watchServer{hub: hub}.Watch(c) }()
	if rng.IntN(3) == 0 { // a client that disconnects before the response to its create request
		c.requests <- &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte("k0")}}}
		cancel()
		<-done
		return
	}
	next, keys, left := map[int64]int64{}, map[int64]string{}, map[int64]int{}
	for range 2 {
		key, start := fmt.Sprintf("k%d", rng.IntN(3)), int64(0)
		if rng.IntN(2) == 0 {
			h.mu.Lock()
			start = max(1, h.revision()-int64(rng.IntN(20))+5)
			h.mu.Unlock()
		}
		c.requests <- &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte(key), StartRevision: start}}}
		for {
			r := <-c.answers
			if !r.Created {
				checkEvents(t, h, r, keys, next, left)
				continue
			}
			keys[r.WatchId], next[r.WatchId], left[r.WatchId] = key, start, 3+rng.IntN(10)
			if start == 0 {
				next[r.WatchId] = r.Header.Revision + 1
			}
			break
		}
	}
	for left[0] > 0 || left[1] > 0 {
		select {
		case r := <-c.answers:
			checkEvents(t, h, r, keys, next, left)
		case err := <-done:
			t.Errorf("the stream ended: %v", err)
			return
		case <-time.After(poll.Limit):
			t.Error("nothing came")
			return
		}
	}
	cancel()
	<-done
}

func checkEvents(t *testing.T, h *history, r *pb.WatchResponse, keys map[int64]string, next map[int64]int64, left map[int64]int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, ev := range r.Events {
		want := next[r.WatchId]
		for want <= h.revision() && h.keys[want-1] != keys[r.WatchId] {
			want++
		}
		if ev.Kv.ModRevision != want || string(ev.Kv.Key) != keys[r.WatchId] {
			t.Errorf("watcher of %s: %s at %d, want %d", keys[r.WatchId], ev.Kv.Key, ev.Kv.ModRevision, want)
		}
		next[r.WatchId] = ev.Kv.ModRevision + 1
		left[r.WatchId]--
	}
}

// An error that concerns the caller reaches the client. After a transient error, the client's stream continues.
func TestErrorsAboutCallerEndStreams(t *testing.T) {
	for _, c := range []struct {
		err  error
		ends bool
	}{
		{rpctypes.ErrGRPCNoLeader, true},
		{rpctypes.ErrGRPCInvalidAuthToken, true},
		{rpctypes.ErrGRPCPermissionDenied, true},
		{rpctypes.ErrGRPCStopped, false},
		{status.Error(codes.Unavailable, "connection refused"), false},
	} {
		h := newHistory()
		h.refuse = c.err
		hub := newHub(t, h)
		ctx, cancel := context.WithCancel(metadata.NewIncomingContext(t.Context(), metadata.Pairs("hasleader", "true")))
		s := &clientStream{ctx: ctx, requests: make(chan *pb.WatchRequest, 1), answers: make(chan *pb.WatchResponse, 1)}
		done := make(chan error, 1)
		go func() { done <- watchServer{hub: hub}.Watch(s) }()
		s.requests <- &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte("k0")}}}
		if c.ends {
			if err := <-done; err != c.err {
				t.Errorf("%v instead of %v", err, c.err)
			}
			cancel()
			continue
		}
		poll.Until(t, "a refused stream", func() bool { h.mu.Lock(); defer h.mu.Unlock(); return h.refused > 0 })
		h.change(func() { h.refuse = nil })
		select {
		case r := <-s.answers:
			if !r.Created || r.Canceled {
				t.Errorf("%v: then %v", c.err, r)
			}
		case err := <-done:
			t.Errorf("%v ended a stream: %v", c.err, err)
		}
		cancel()
		<-done
	}
}

// TestRefusedWatchesLeaveNothing: when a caller's watches are refused, its upstream is closed, also while the
// client's stream stays open.
func TestRefusedWatchesLeaveNothing(t *testing.T) {
	hub := newHub(t, newHistory())
	for i := range 5 {
		ctx, cancel := context.WithCancel(metadata.NewIncomingContext(t.Context(), metadata.Pairs(rpctypes.TokenFieldNameGRPC, fmt.Sprint(i))))
		s := &clientStream{ctx: ctx, requests: make(chan *pb.WatchRequest, 1), answers: make(chan *pb.WatchResponse, 1)}
		done := make(chan error, 1)
		go func() { done <- watchServer{hub: hub}.Watch(s) }()
		defer func() { cancel(); <-done }()
		for range 2 {
			s.requests <- &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte(forbidden)}}}
			if r := <-s.answers; !r.Created || !r.Canceled {
				t.Fatal(r)
			}
		}
	}
	poll.Until(t, "all upstreams to close", func() bool { hub.mu.Lock(); defer hub.mu.Unlock(); return len(hub.upstreams) == 0 })
}

// While no member is reachable, clients that connect and disconnect leak no watches or requests.
func TestNoLeftoversWhileNoMemberAnswers(t *testing.T) {
	h := newHistory()
	h.refuse = rpctypes.ErrGRPCStopped
	hub := newHub(t, h)
	visit := func() (leave func()) {
		s := newWatchStream(hub, t.Context())
		w := newClientWatch(s, &pb.WatchCreateRequest{Key: []byte("k0")})
		s.add(w, 0)
		s.attach(w)
		return s.close
	}
	defer visit()() // keeps the upstream
	for range 100 {
		visit()()
	}
	u := hub.upstreams[caller{}]
	u.mu.Lock()
	asked, waiting := len(u.creating), len(u.stream.unsent)
	u.mu.Unlock()
	if asked+waiting > 2 {
		t.Errorf("%d watches and %d requests are left", asked, waiting)
	}
}
