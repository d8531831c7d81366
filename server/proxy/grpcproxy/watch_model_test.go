package grpcproxy

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"
)

// watchWorld runs an upstream without goroutines, between a model of a member and clients that check their responses
// against the cluster's history. A seed decides every step.
type watchWorld struct {
	t        *testing.T
	rng      *rand.Rand
	history  *history
	member   *modelMember
	upstream *watchUpstream
	clients  []*checkingClient
}

// idle is the key of a watch that keeps the upstream open. That key never changes, and no compaction cancels its watch.
const idle = "idle"

// modelMember is the member at the other end of the upstream.
type modelMember struct {
	history   *history
	lag       int64 // revisions that the member hasn't applied
	compacted int64
	kind      int
	watches   map[int64]*modelWatch
	inFlight  []*pb.WatchResponse
}

// Kinds of member. etcd ignores a progress request while a watch starts at a future revision.
const (
	currentMember = iota
	etcdMember    // responses to create requests overtake events and progress
	memberKinds
)

// modelWatch is a watch at the member or at a client. next is the first revision that hasn't been reported.
type modelWatch struct {
	key         string
	start, next int64
	heard       int64 // the revision of a client's last response
}

func (m *modelMember) revision() int64 { return m.history.revision() - m.lag }

func (m *modelMember) response(id int64) *pb.WatchResponse {
	return &pb.WatchResponse{Header: &pb.ResponseHeader{Revision: m.revision()}, WatchId: id}
}

func (m *modelMember) ids() []int64              { return slices.Sorted(maps.Keys(m.watches)) }
func (m *modelMember) behind(w *modelWatch) bool { return w.next <= m.revision() }
func (m *modelMember) future(w *modelWatch) bool { return w.start > m.revision() }

func (m *modelMember) create(c *pb.WatchCreateRequest) {
	r, at := m.response(c.WatchId), len(m.inFlight)
	r.Created = true
	if string(c.Key) == forbidden {
		r.WatchId, r.Canceled = noWatch, true
	} else {
		m.watches[c.WatchId] = &modelWatch{key: string(c.Key), start: c.StartRevision, next: cmp.Or(c.StartRevision, m.revision()+1)}
	}
	for m.kind == etcdMember && at > 0 && !m.inFlight[at-1].Created {
		at--
	}
	m.inFlight = slices.Insert(m.inFlight, at, r)
}

func (m *modelMember) cancel(id int64) {
	if m.watches[id] == nil {
		return
	}
	delete(m.watches, id)
	r := m.response(id)
	r.Canceled = true
	m.inFlight = append(m.inFlight, r)
}

func (m *modelMember) progress() {
	switch all := slices.Collect(maps.Values(m.watches)); {
	case slices.ContainsFunc(all, m.behind):
	case !slices.ContainsFunc(all, m.future):
		m.inFlight = append(m.inFlight, m.response(noWatch))
	case m.kind == currentMember:
		for _, id := range m.ids() {
			m.advance(id, 0, true)
		}
	}
}

// advance scans some revisions for a watch. A watch that is current may get a progress notification.
func (m *modelMember) advance(id int64, revisions int, notify bool) {
	w, r := m.watches[id], m.response(id)
	if w.next < m.compacted && w.key != idle {
		delete(m.watches, id)
		r.Canceled, r.CompactRevision = true, m.compacted
	}
	for ; !r.Canceled && revisions > 0 && m.behind(w); revisions-- {
		if m.history.keys[w.next-1] == w.key {
			r.Events = append(r.Events, &mvccpb.Event{Kv: &mvccpb.KeyValue{Key: []byte(w.key), ModRevision: w.next}})
		}
		r.Header.Revision = w.next
		w.next++
	}
	if r.Canceled || len(r.Events) > 0 || notify && !m.behind(w) && !m.future(w) {
		m.inFlight = append(m.inFlight, r)
	}
}

// checkingClient is a stream with several watches. Like etcd's Go client, it would resume a watch after the last
// event or progress notification. No response's revision may skip an event, or go back.
type checkingClient struct {
	grpc.BidiStreamingServer[pb.WatchRequest, pb.WatchResponse]
	world     *watchWorld
	stream    *watchStream
	requested *modelWatch // awaits its response
	watches   map[int64]*modelWatch
	canceling map[int64]bool
	reports   int // progress responses for the whole stream
}

// missed returns the first revision before end whose event the watch still lacks, or 0.
func (w *watchWorld) missed(watch *modelWatch, end int64) int64 {
	for revision := watch.next; revision < end; revision++ {
		if w.history.keys[revision-1] == watch.key {
			return revision
		}
	}
	return 0
}

func (c *checkingClient) Send(r *pb.WatchResponse) error {
	switch watch := c.watches[r.WatchId]; {
	case r.Created:
		c.created(r)
	case r.WatchId == noWatch:
		c.reports++
		for _, watch := range c.watches {
			c.moveTo(watch, r.Header.Revision)
		}
	case watch == nil:
		c.world.t.Fatalf("a response for no watch: %v", r)
	case r.Canceled:
		if !c.canceling[r.WatchId] && watch.next >= r.CompactRevision {
			c.world.t.Fatalf("a watch at revision %d is canceled by a compaction at %d", watch.next, r.CompactRevision)
		}
		delete(c.watches, r.WatchId)
	case len(r.Events) > 0:
		c.events(watch, r.Events)
		c.hear(watch, r.Header.Revision)
	default:
		c.moveTo(watch, r.Header.Revision)
	}
	return nil
}

func (c *checkingClient) created(r *pb.WatchResponse) {
	watch := c.requested
	c.requested = nil
	if r.Canceled != (watch.key == forbidden) {
		c.world.t.Fatalf("a watch of %s gets %v", watch.key, r)
	}
	if !r.Canceled {
		watch.next = cmp.Or(watch.start, r.Header.Revision+1)
		c.watches[r.WatchId] = watch
	}
}

func (c *checkingClient) events(watch *modelWatch, events []*mvccpb.Event) {
	for _, ev := range events {
		revision := ev.Kv.ModRevision
		if c.world.missed(watch, revision+1) != revision || string(ev.Kv.Key) != watch.key {
			c.world.t.Fatalf("a watch of %s at revision %d gets %s at %d", watch.key, watch.next, ev.Kv.Key, revision)
		}
		watch.next = revision + 1
	}
}

func (c *checkingClient) moveTo(watch *modelWatch, revision int64) {
	c.hear(watch, revision)
	watch.next = revision + 1
}

func (c *checkingClient) hear(watch *modelWatch, revision int64) {
	if missed := c.world.missed(watch, revision+1); missed != 0 {
		c.world.t.Fatalf("progress %d before the event at %d", revision, missed)
	}
	if position := max(watch.next-1, watch.heard); revision < position {
		c.world.t.Fatalf("progress %d for a watch that has passed revision %d", revision, position)
	}
	watch.heard = revision
}

// watch is watchStream.create, without the wait.
func (c *checkingClient) watch(key string, start int64) {
	if c.requested != nil {
		return
	}
	c.requested = &modelWatch{key: key, start: start}
	watch := newClientWatch(c.stream, &pb.WatchCreateRequest{Key: []byte(key), StartRevision: start, ProgressNotify: c.world.rng.IntN(2) == 0})
	c.stream.add(watch, 0)
	c.stream.attach(watch)
}

func (c *checkingClient) cancel() {
	if ids := slices.Sorted(maps.Keys(c.watches)); len(ids) > 0 {
		id := ids[c.world.rng.IntN(len(ids))]
		c.canceling[id] = true
		c.stream.cancel(id)
	}
}

func (c *checkingClient) read() {
	if err := c.stream.flush(c); err != nil {
		c.world.t.Fatal(err)
	}
}

func newWatchWorld(t *testing.T, seed uint64) *watchWorld {
	w := &watchWorld{t: t, rng: rand.New(rand.NewPCG(seed, 1)), history: newHistory()}
	w.member = &modelMember{history: w.history, kind: int(seed % memberKinds), watches: map[int64]*modelWatch{}}
	hub := newHub(t, w.history)
	w.upstream = &watchUpstream{hub: hub, watches: map[int64]*sharedWatch{}, bySpan: map[span][]*sharedWatch{}}
	w.upstream.stream.up = true
	hub.upstreams[caller{}] = w.upstream
	w.put()
	for range 5 {
		w.clients = append(w.clients, w.connect())
	}
	w.clients[0].watch(idle, 1<<40) // this client takes no further step
	return w
}

func (w *watchWorld) connect() *checkingClient {
	stream := newWatchStream(w.upstream.hub, w.t.Context())
	return &checkingClient{world: w, stream: stream, watches: map[int64]*modelWatch{}, canceling: map[int64]bool{}}
}

func (w *watchWorld) put() { w.history.keys = append(w.history.keys, fmt.Sprint("k", w.rng.IntN(4))) }

// request lets the member handle the proxy's next request.
func (w *watchWorld) request() {
	s := &w.upstream.stream
	if len(s.unsent) == 0 {
		return
	}
	r := s.unsent[0]
	s.unsent = s.unsent[1:]
	switch {
	case r.GetCreateRequest() != nil:
		w.member.create(r.GetCreateRequest())
	case r.GetCancelRequest() != nil:
		w.member.cancel(r.GetCancelRequest().WatchId)
	default:
		w.member.progress()
	}
}

// deliver lets the proxy handle the member's next response.
func (w *watchWorld) deliver() {
	if m := w.member; len(m.inFlight) > 0 {
		r := m.inFlight[0]
		m.inFlight = m.inFlight[1:]
		w.upstream.receive(r)
	}
}

// failOver breaks the stream. The next member may lag.
func (w *watchWorld) failOver() {
	m := w.member
	clear(m.watches)
	m.inFlight = nil
	m.lag = min(w.rng.Int64N(6), w.history.revision()-max(1, m.compacted))
	w.upstream.stream.unsent = w.upstream.resume()
}

func (w *watchWorld) step() {
	switch n, m := w.rng.IntN(200), w.member; {
	case n < 12:
		w.put()
	case n < 14:
		m.compacted = max(m.compacted, m.revision()-w.rng.Int64N(15))
	case n < 15:
		w.failOver()
	case n < 18:
		m.lag = max(0, m.lag-1)
	case n < 70:
		w.clientStep(1 + w.rng.IntN(len(w.clients)-1))
	case n < 100:
		w.request()
	case n < 150 && len(m.watches) > 0:
		m.advance(m.ids()[w.rng.IntN(len(m.watches))], 1+w.rng.IntN(8), w.rng.IntN(8) == 0)
	default:
		w.deliver()
	}
}

func (w *watchWorld) clientStep(i int) {
	c, key := w.clients[i], fmt.Sprint("k", w.rng.IntN(3))
	switch n := w.rng.IntN(52); {
	case n < 7:
		c.watch(key, max(1, w.history.revision()+6-w.rng.Int64N(20)))
	case n < 10:
		c.watch(key, 0)
	case n < 12:
		c.watch(forbidden, 0)
	case n < 18:
		c.stream.askProgress()
	case n < 20:
		c.cancel()
	case n < 21:
		c.stream.close()
		w.clients[i] = w.connect()
	case n < 23:
		c.stream.bytes = streamBytesMax // the queue is full until the client reads
	default:
		c.read()
	}
}

// settle runs until the member has sent all events, and the proxy has no more requests.
func (w *watchWorld) settle() {
	w.member.lag = 0
	for {
		for _, id := range w.member.ids() {
			w.member.advance(id, len(w.history.keys), false)
		}
		done := len(w.member.inFlight) == 0 && len(w.upstream.stream.unsent) == 0
		w.request()
		w.deliver()
		for _, c := range w.clients {
			done = done && len(c.stream.behind) == 0
			c.read()
		}
		if done {
			return
		}
	}
}

// checkProgress checks that in a quiet cluster, one request tells each watch that has begun the current revision.
func (w *watchWorld) checkProgress(c *checkingClient) {
	c.reports = 0
	c.stream.askProgress()
	w.settle()
	whole := len(c.watches) > 0
	for _, watch := range c.watches {
		if watch.next <= w.history.revision() {
			w.t.Errorf("a watch of %s is still at revision %d of %d", watch.key, watch.next, w.history.revision())
		}
		whole = whole && watch.start <= w.history.revision()+1
	}
	if whole && c.reports != 1 || c.stream.awaitsProgress() {
		w.t.Errorf("%d responses for the whole stream; the request is pending: %t", c.reports, c.stream.awaitsProgress())
	}
}

// checkEnd checks that no watch lacks an event, and that the member has one watch for each key.
func (w *watchWorld) checkEnd() {
	keys, watches := map[string]bool{}, 0
	for _, c := range w.clients {
		if c.requested != nil {
			w.t.Errorf("a watch of %s is neither confirmed nor refused", c.requested.key)
		}
		for _, watch := range c.watches {
			keys[watch.key] = true
			watches++
			if missed := w.missed(watch, w.history.revision()+1); missed != 0 {
				w.t.Errorf("a watch of %s lacks the event at %d", watch.key, missed)
			}
		}
	}
	if got := len(w.member.watches); got != len(keys) {
		w.t.Errorf("%d watches at the member for %d keys", got, len(keys))
	}
	if got := value(w.t, w.upstream.hub.metrics.watchersCoalescing); int(got) != watches-len(keys) {
		w.t.Errorf("%v coalesced watches are counted, want %d", got, watches-len(keys))
	}
}

// TestWatchGuarantees: watches start at drawn revisions, among refusals, compactions, progress requests, slow clients
// and moves to lagging members. Each watch gets every event once and in order, and only true progress.
func TestWatchGuarantees(t *testing.T) {
	for seed := range uint64(600) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := newWatchWorld(t, seed)
			for range 1000 {
				w.step()
			}
			w.settle()
			for _, c := range w.clients {
				w.checkProgress(c)
			}
			for range 3 { // passes all start revisions
				w.history.keys = append(w.history.keys, "k0", "k1", "k2", "k0", "k1", "k2")
				w.settle()
			}
			w.checkEnd()
		})
	}
}

// A watch whose client falls behind has missed only the events that didn't fit into the queue. A compaction since the
// watch's previous event therefore doesn't cancel the watch.
func TestQuietWatchOfSlowClientSurvivesCompaction(t *testing.T) {
	w := newWatchWorld(t, 0)
	c := w.clients[1]
	c.watch("quiet", 0)
	w.settle()
	w.put()
	w.put()
	w.settle()
	w.member.compacted = w.history.revision()
	c.stream.bytes = streamBytesMax
	w.history.keys = append(w.history.keys, "quiet")
	w.settle()
	if watch := c.watches[0]; watch == nil || watch.next != w.history.revision()+1 {
		t.Errorf("the watch lacks its event: %v", watch)
	}
}

// The events of one revision fit into the queue, however many watches the client has. A compaction that follows at
// once therefore cancels none.
func TestOneChangeReachesAllWatchesOfStream(t *testing.T) {
	w := newWatchWorld(t, 0)
	c := w.clients[1]
	const watches = streamItemsMax + 10
	for range watches {
		c.watch("quiet", 0)
		w.settle()
	}
	w.history.keys = append(w.history.keys, "quiet", "other")
	for _, id := range w.member.ids() {
		w.member.advance(id, 2, false)
	}
	w.member.compacted = w.history.revision()
	w.settle()
	if len(c.watches) != watches {
		t.Errorf("%d of %d watches are left", len(c.watches), watches)
	}
	w.checkEnd()
}
