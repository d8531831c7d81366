package grpcproxy

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"
)

// mergeWorld runs an upstream without goroutines, between a model of a member and clients that check their responses
// against the member's history. A seed decides every step.
type mergeWorld struct {
	t         *testing.T
	rng       *rand.Rand
	history   *history
	compacted int64
	upstream  *watchUpstream
	watches   map[int64]*modelWatch // at the member
	inFlight  []*pb.WatchResponse
	clients   []*checkingClient
}

type modelWatch struct {
	key  string
	next int64
}

// checkingClient has one watch. next is the first revision that the proxy hasn't reported.
type checkingClient struct {
	grpc.BidiStreamingServer[pb.WatchRequest, pb.WatchResponse]
	modelWatch
	world  *mergeWorld
	stream *watchStream
	ended  bool
}

// missed returns the first revision before end whose event the client still lacks, or 0.
func (c *checkingClient) missed(end int64) int64 {
	for revision := c.next; revision < end; revision++ {
		if c.world.history.keys[revision-1] == c.key {
			return revision
		}
	}
	return 0
}

func (c *checkingClient) Send(r *pb.WatchResponse) error {
	t := c.world.t
	switch {
	case r.Created:
		if c.next == 0 {
			c.next = r.Header.Revision + 1
		}
	case r.Canceled:
		if c.next >= r.CompactRevision {
			t.Fatalf("a watch at revision %d is canceled by a compaction at %d", c.next, r.CompactRevision)
		}
		c.ended = true
	case len(r.Events) == 0:
		if missed := c.missed(r.Header.Revision + 1); missed != 0 {
			t.Fatalf("progress %d before the event at %d", r.Header.Revision, missed)
		}
		c.next = max(c.next, r.Header.Revision+1)
	}
	for _, ev := range r.Events {
		revision := ev.Kv.ModRevision
		if want := c.missed(revision + 1); want != revision || string(ev.Kv.Key) != c.key {
			t.Fatalf("a watch of %s at revision %d gets %s at %d", c.key, c.next, ev.Kv.Key, revision)
		}
		c.next = revision + 1
	}
	return nil
}

func newMergeWorld(t *testing.T, seed uint64) *mergeWorld {
	w := &mergeWorld{t: t, rng: rand.New(rand.NewPCG(seed, 1)), history: newHistory(), watches: map[int64]*modelWatch{}}
	hub := newHub(t, w.history)
	w.upstream = &watchUpstream{hub: hub, watches: map[int64]*sharedWatch{}, bySpan: map[span][]*sharedWatch{}}
	w.upstream.stream.up = true
	hub.upstreams[caller{}] = w.upstream
	w.put()
	w.watch("idle", 1<<40) // keeps the upstream open
	w.clients = nil
	return w
}

func (w *mergeWorld) header() *pb.ResponseHeader {
	return &pb.ResponseHeader{Revision: w.history.revision()}
}

func (w *mergeWorld) put() { w.history.keys = append(w.history.keys, fmt.Sprint("k", w.rng.IntN(3))) }

func (w *mergeWorld) watch(key string, start int64) {
	c := &checkingClient{modelWatch: modelWatch{key, start}, world: w, stream: newWatchStream(w.upstream.hub, w.t.Context())}
	watch := newClientWatch(c.stream, &pb.WatchCreateRequest{Key: []byte(key), StartRevision: start, ProgressNotify: w.rng.IntN(2) == 0})
	c.stream.add(watch, 0)
	c.stream.attach(watch)
	w.clients = append(w.clients, c)
}

// request lets the member handle the proxy's next request.
func (w *mergeWorld) request() {
	s := &w.upstream.stream
	if len(s.unsent) == 0 {
		return
	}
	r := s.unsent[0]
	s.unsent = s.unsent[1:]
	if c := r.GetCreateRequest(); c != nil {
		w.watches[c.WatchId] = &modelWatch{string(c.Key), c.StartRevision}
		if c.StartRevision == 0 {
			w.watches[c.WatchId].next = w.history.revision() + 1
		}
		w.inFlight = append(w.inFlight, &pb.WatchResponse{Header: w.header(), WatchId: c.WatchId, Created: true})
	} else if c := r.GetCancelRequest(); c != nil {
		delete(w.watches, c.WatchId)
		w.inFlight = append(w.inFlight, &pb.WatchResponse{Header: w.header(), WatchId: c.WatchId, Canceled: true})
	} else if !slices.ContainsFunc(slices.Collect(maps.Values(w.watches)), w.behind) {
		w.inFlight = append(w.inFlight, &pb.WatchResponse{Header: w.header(), WatchId: noWatch})
	}
}

func (w *mergeWorld) behind(m *modelWatch) bool { return m.next <= w.history.revision() }

// advance lets the member scan some revisions for a watch. A watch that is current may get a progress notification.
func (w *mergeWorld) advance(id int64, revisions int, notify bool) {
	m, r := w.watches[id], &pb.WatchResponse{Header: w.header(), WatchId: id}
	if m.next < w.compacted {
		delete(w.watches, id)
		r.Canceled, r.CompactRevision = true, w.compacted
	}
	for ; !r.Canceled && revisions > 0 && w.behind(m); revisions-- {
		if w.history.keys[m.next-1] == m.key {
			r.Events = append(r.Events, &mvccpb.Event{Kv: &mvccpb.KeyValue{Key: []byte(m.key), ModRevision: m.next}})
		}
		m.next++
	}
	if r.Canceled || len(r.Events) > 0 || notify && !w.behind(m) {
		w.inFlight = append(w.inFlight, r)
	}
}

func (w *mergeWorld) deliver() {
	if len(w.inFlight) > 0 {
		r := w.inFlight[0]
		w.inFlight = w.inFlight[1:]
		w.upstream.receive(r)
	}
	for _, c := range w.clients {
		if err := c.stream.flush(c); err != nil {
			w.t.Fatal(err)
		}
	}
}

func (w *mergeWorld) step() {
	revision := w.history.revision()
	switch n := w.rng.IntN(200); {
	case n < 20:
		w.put()
	case n < 30:
		w.watch(fmt.Sprint("k", w.rng.IntN(2)), max(1, revision+4-w.rng.Int64N(20)))
	case n < 33:
		w.watch(fmt.Sprint("k", w.rng.IntN(2)), 0)
	case n < 35:
		w.compacted = max(w.compacted, revision-w.rng.Int64N(15))
	case n < 36: // the stream breaks
		clear(w.watches)
		w.inFlight = nil
		w.upstream.stream.unsent = w.upstream.resume()
	case n < 41 && len(w.clients) > 0:
		w.clients[w.rng.IntN(len(w.clients))].stream.askProgress()
	case n < 44 && len(w.clients) > 0:
		c := w.clients[w.rng.IntN(len(w.clients))]
		c.stream.close()
		c.ended = true
	case n < 80:
		w.request()
	case n < 140 && len(w.watches) > 0:
		ids := slices.Sorted(maps.Keys(w.watches))
		w.advance(ids[w.rng.IntN(len(ids))], 1+w.rng.IntN(8), w.rng.IntN(8) == 0)
	default:
		w.deliver()
	}
}

// settle runs until the member has sent all events, and the proxy has no more requests.
func (w *mergeWorld) settle() {
	for {
		w.request()
		for _, id := range slices.Sorted(maps.Keys(w.watches)) {
			w.advance(id, len(w.history.keys), false)
		}
		idle := len(w.inFlight) == 0
		w.deliver()
		if idle && len(w.upstream.stream.unsent) == 0 {
			return
		}
	}
}

// TestWatchesMerge: watches start at drawn revisions, among compactions, progress notifications and broken streams.
// Each client gets every event once and in order, and the member finally has one watch for each key.
func TestWatchesMerge(t *testing.T) {
	for seed := range uint64(300) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := newMergeWorld(t, seed)
			for range 600 {
				w.step()
			}
			for range 3 { // passes all start revisions
				w.settle()
				w.history.keys = append(w.history.keys, "k0", "k1", "k0", "k1")
			}
			w.settle()
			keys, clients := map[string]bool{}, 0
			for _, c := range w.clients {
				if c.ended {
					continue
				}
				keys[c.key] = true
				clients++
				if missed := c.missed(w.history.revision() + 1); missed != 0 {
					t.Errorf("a watch of %s lacks the event at %d", c.key, missed)
				}
			}
			if got := len(w.watches) - 1; got != len(keys) {
				t.Errorf("%d watches at the member for %d keys", got, len(keys))
			}
			if got := value(t, w.upstream.hub.metrics.watchersCoalescing); int(got) != clients-len(keys) {
				t.Errorf("%v coalesced watches are counted, want %d", got, clients-len(keys))
			}
		})
	}
}
