package differential

import (
	"context"
	"fmt"
	"strings"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc/status"
)

// sentinelID is the id of the sentinel: a watcher of all keys that a stream gets besides those of the steps. Its events
// show when a change has reached the stream.
const sentinelID = 1 << 40

// watchLog records the responses of a watch stream, by watcher. etcd serves the watchers of one stream in any order, so
// only the order within each is compared.
type watchLog struct {
	stream pb.Watch_WatchClient
	cancel context.CancelFunc

	mu         sync.Mutex
	unanswered []*pb.WatchCreateRequest // requests for watchers
	histories  []*watchHistory          // the first two are for refused creations and for progress of the whole stream
	open       map[int64]*watchHistory
	seen       int64 // the newest revision that the sentinel received
	sentinel   bool
	compacted  bool // compaction canceled a watcher
	finished   bool
	cancels    map[string]int // by reason
}

// watchHistory holds the responses that one watcher has received since its creation.
type watchHistory struct {
	title      string
	start      int64 // the requested revision
	fromPast   bool  // it began in the past: only its events are compared, not their batches
	fragmented bool  // the last response was a fragment
	lines      []string
}

func (t *target) watch(s Watch) outcome {
	w := t.streams[s.Stream]
	if w == nil {
		var err error
		if w, err = t.openWatch(!s.Bare); err != nil {
			return outcome{err: err}
		}
		t.streams[s.Stream] = w
	}
	if err := w.send(s.Request); err != nil || s.Request.GetCreateRequest() != nil {
		return outcome{err: err}
	}
	// The server may answer this request or not. A second request that is always answered shows when this one is done.
	return outcome{err: w.send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{StartRevision: -1}}})}
}

func (t *target) openWatch(sentinel bool) (*watchLog, error) {
	ctx, cancel := context.WithCancel(context.Background())
	stream, err := pb.NewWatchClient(t.conn).Watch(ctx)
	if err != nil {
		cancel()
		return nil, err
	}
	w := &watchLog{stream: stream, cancel: cancel, sentinel: sentinel, open: map[int64]*watchHistory{}, cancels: map[string]int{}, histories: []*watchHistory{{title: "refused"}, {title: "progress"}}}
	go w.receive()
	if !sentinel {
		return w, nil
	}
	return w, w.send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{
		Key: []byte{0}, RangeEnd: []byte{0}, WatchId: sentinelID, PrevKv: true}}})
}

func (t *target) closeWatch(stream int) outcome {
	w := t.streams[stream]
	if w == nil {
		return outcome{text: "no such stream"}
	}
	delete(t.streams, stream)
	w.cancel()
	w.addCancels(t.cancels)
	return outcome{}
}

func (w *watchLog) send(r *pb.WatchRequest) error {
	if c := r.GetCreateRequest(); c != nil {
		w.mu.Lock()
		w.unanswered = append(w.unanswered, c)
		w.mu.Unlock()
	}
	return w.stream.Send(r)
}

func (w *watchLog) receive() {
	for {
		r, err := w.stream.Recv()
		w.mu.Lock()
		if err != nil {
			st := status.Convert(err)
			w.histories[0].add("ended %s: %s", st.Code(), st.Message())
			w.finished = true
			w.mu.Unlock()
			return
		}
		w.record(r)
		w.mu.Unlock()
	}
}

// record adds one response to the history that it belongs to.
func (w *watchLog) record(r *pb.WatchResponse) {
	if r.Created {
		w.begin(r)
	}
	if w.isSeparateProgress(r) {
		return
	}
	h := w.open[r.WatchId]
	switch {
	case r.Created && r.Canceled:
		h = w.histories[0]
	case h == nil:
		h = w.histories[1]
	}
	if r.Canceled && r.CompactRevision != 0 {
		w.cancels["by compaction"]++
	} else if r.Canceled {
		w.cancels[r.CancelReason]++
	}
	head := fmt.Sprintf("id %d rev %d created %t canceled %t compact %d reason %q",
		r.WatchId, r.Header.GetRevision(), r.Created, r.Canceled, r.CompactRevision, r.CancelReason)
	switch {
	case len(r.Events) == 0:
		h.add("%s", head)
	case h.fromPast:
		for _, e := range r.Events {
			h.add("%s", showEvent(e))
		}
	case h.fragmented:
		h.addEvents(r.Events)
	default:
		h.add("%s", head)
		h.addEvents(r.Events)
		if r.Fragment {
			h.addEvents(nil)
		}
	}
	h.fragmented = r.Fragment
	if r.WatchId == sentinelID {
		w.seen = r.Header.GetRevision() // it began at the present, so the stream has all of that revision
	}
	if r.Canceled && !r.Created {
		w.compacted = w.compacted || r.CompactRevision != 0
		delete(w.open, r.WatchId)
	}
}

// isSeparateProgress recognizes a known difference. On a stream with a watcher of a future revision, etcd ignores a
// progress request, and Holdfast notifies each other watcher.
func (w *watchLog) isSeparateProgress(r *pb.WatchResponse) bool {
	h, revision := w.open[r.WatchId], r.Header.GetRevision()
	if h == nil || h.start > revision || r.Created || r.Canceled || len(r.Events) > 0 {
		return false
	}
	for _, other := range w.open {
		if other.start > revision {
			return true
		}
	}
	return false
}

// addCancels adds the number of canceled watchers by reason; "" stands for the client.
func (w *watchLog) addCancels(to map[string]int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for reason, n := range w.cancels {
		to[reason] += n
	}
}

// begin finds the request of a created watcher: a server answers them in order.
func (w *watchLog) begin(r *pb.WatchResponse) {
	h := &watchHistory{title: fmt.Sprintf("watcher %d", len(w.histories)-1)}
	if len(w.unanswered) == 0 {
		w.histories[0].add("created without a request")
	} else {
		c := w.unanswered[0]
		w.unanswered = w.unanswered[1:]
		h.start = c.StartRevision
		h.fromPast = c.StartRevision > 0 && c.StartRevision <= r.Header.GetRevision()
	}
	if !r.Canceled {
		w.histories = append(w.histories, h)
		w.open[r.WatchId] = h
	}
}

func (h *watchHistory) add(format string, args ...any) {
	h.lines = append(h.lines, fmt.Sprintf(format, args...))
}

// addEvents appends events to the last response; nil marks that one as fragmented.
func (h *watchHistory) addEvents(events []*mvccpb.Event) {
	last := &h.lines[len(h.lines)-1]
	if events == nil {
		*last = "fragmented " + *last
	}
	for _, e := range events {
		*last += " " + showEvent(e)
	}
}

// showEvent prints an event, with long values cut: other steps read the same versions and compare them byte for byte.
func showEvent(e *mvccpb.Event) string {
	s := "{" + e.Type.String() + " " + showKV(e.Kv)
	if e.PrevKv != nil {
		s += " was " + showKV(e.PrevKv)
	}
	return s + "}"
}

func showKV(kv *mvccpb.KeyValue) string {
	if kv == nil {
		return "nothing"
	}
	value := string(kv.Value)
	if len(value) > 40 {
		value = fmt.Sprintf("%s…%d bytes", value[:40], len(value))
	}
	return fmt.Sprintf("%q=%q c%d m%d v%d l%d", kv.Key, value, kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease)
}

// transcript returns the stream's responses, one line for each response or event.
func (w *watchLog) transcript() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	var b strings.Builder
	for _, h := range w.histories {
		for _, line := range h.lines {
			fmt.Fprintf(&b, "%s: %s\n", h.title, line)
		}
	}
	fmt.Fprintf(&b, "%d creations unanswered\n", len(w.unanswered))
	return b.String()
}

// caughtUp reports whether every creation was answered and the sentinel, if there is one, has received a revision.
func (w *watchLog) caughtUp(revision int64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.finished || len(w.unanswered) == 0 && (!w.sentinel || w.seen >= revision)
}

func (w *watchLog) canceledByCompaction() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.compacted
}
