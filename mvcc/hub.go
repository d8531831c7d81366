package mvcc

import (
	"cmp"
	"container/list"
	"fmt"
)

// HubOptions configures a Hub.
type HubOptions struct {
	// FragmentBytes is the size above which events are split across several responses, measured as for
	// [Credit]. The default is 2 MiB, which is etcd's maximum request size plus its allowance for framing.
	FragmentBytes int
}

// Emit receives the responses for one stream, in order, and may keep the slice. It is called
// synchronously by the [Hub], and must not call the Hub.
type Emit func(StreamID, []WatchResponse)

// Hub delivers the store's changes to watchers. Only the goroutine that owns the [Store] may use the Hub.
//
// The Hub has no event queues: each watcher is a position in the store's history. A watcher whose
// stream can't accept more events falls behind and later catches up from the history. A slow stream
// thus uses no extra memory and loses no events, unless compaction overtakes it.
//
// The owner must call Publish after each batch of commands, and before CompactStep. It should call Step
// whenever it has time, until Step returns false. It must send each stream's responses in the order in
// which the Hub returned or emitted them.
type Hub struct {
	store     *Store
	limit     int   // HubOptions.FragmentBytes, or its default
	published int64 // last revision offered to the up-to-date watchers

	streams map[StreamID]*stream // for lookup; never ranged over
	order   []*stream
	index   watchIndex
	count   int
	behind  []*watcher

	// ready has each *stream with credit and lagging watchers, in the order of the streams' turns. Step examines only
	// these streams, so a client that has stopped reading costs Step nothing. A stream that has run out of credit
	// stays until the next Step.
	ready      list.List
	lowestTurn bool  // the last Step read from the lowest cursor; see Hub.next
	cursorMin  int64 // no lagging watcher has a lower cursor; spares Step a scan of Hub.behind

	live    cursor // position after the last published record
	liveGen int64  // history.generation for which Hub.live is valid, or -1

	// The remaining fields describe the current pass. A pass is one call of Publish or Step, which reads a range
	// of the history and delivers the matching events.
	hits       []hit
	groups     []*group
	responding []*stream
}

// NewHub returns a hub without streams. A store can have at most one hub.
func NewHub(s *Store, o HubOptions) *Hub {
	h := &Hub{limit: o.FragmentBytes, streams: map[StreamID]*stream{}, index: newWatchIndex()}
	if h.limit <= 0 {
		h.limit = 2 << 20
	}
	h.attach(s)
	return h
}

// attach connects the hub to s. From then on, CompactStep waits until the hub has published a compaction's revision.
func (h *Hub) attach(s *Store) {
	h.store, h.published, h.liveGen = s, s.rev, -1
	s.published = func() int64 { return h.published }
}

// Watchers returns the number of watchers.
func (h *Hub) Watchers() int { return h.count }

// Behind returns the number of watchers that are catching up from the history.
func (h *Hub) Behind() int { return len(h.behind) }

// Streams returns the number of open streams.
func (h *Hub) Streams() int { return len(h.order) }

// Open adds a watch stream. The stream receives no events until [Hub.Grant] gives it flow-control credit. Open
// panics if the ID is already in use.
func (h *Hub) Open(id StreamID) {
	if h.streams[id] != nil {
		panic(fmt.Sprintf("mvcc: watch stream %d opened twice", id))
	}
	s := &stream{id: id, watchers: map[WatchID]*watcher{}, inOrder: len(h.order)}
	h.streams[id] = s
	h.order = append(h.order, s)
}

// Close removes a stream and its watchers, without a response. An unknown
// stream is ignored.
func (h *Hub) Close(id StreamID) {
	s := h.streams[id]
	if s == nil {
		return
	}
	for len(s.list) > 0 {
		h.remove(s.list[len(s.list)-1])
	}
	delete(h.streams, id)
	last := h.order[len(h.order)-1]
	h.order[s.inOrder], last.inOrder = last, s.inOrder
	h.order = h.order[:len(h.order)-1]
}

// Grant adds flow-control credit to a stream. Two kinds of response need no credit, because their
// number is bounded anyway: the single response to a client's request, and cancellations, of which each
// watcher gets at most one.
func (h *Hub) Grant(id StreamID, more Credit) {
	if s := h.streams[id]; s != nil {
		s.credit.Responses += more.Responses
		s.credit.Bytes += more.Bytes
		if s.credit.available() {
			h.resume(s)
		}
	}
}

// Create adds a watcher and returns the responses to send:
//   - normally, one response with Created set;
//   - for an empty range, a duplicate ID or a negative start revision, one response with Created,
//     Canceled and a CancelReason;
//   - if the start revision is compacted, a Created response followed by a Canceled response with the
//     compacted revision.
//
// The CancelReason is the text of one of this package's errors, which the API layer must translate to
// etcd's text. For a closed stream, Create returns nil.
func (h *Hub) Create(id StreamID, req *WatchRequest) []WatchResponse {
	s := h.streams[id]
	if s == nil {
		return nil
	}
	at := spanOf(req.Key, req.End)
	watchID, err := s.checkWatch(req, at)
	if err != nil {
		return []WatchResponse{{ID: NoWatchID, Created: true, Canceled: true,
			CancelReason: err.Error(), Revision: h.store.rev}}
	}
	created := WatchResponse{ID: watchID, Created: true, Revision: h.store.rev}
	if req.StartRevision != 0 && req.StartRevision < h.store.compacted {
		return []WatchResponse{created, h.compactedResponse(watchID)}
	}
	w := &watcher{stream: s, id: watchID, start: req.StartRevision, cursor: req.StartRevision,
		resume: cmp.Or(req.StartRevision, h.store.rev), want: variantOf(req), progress: req.ProgressNotify}
	if w.cursor == 0 {
		w.cursor = h.store.rev + 1
	}
	h.insert(w, at)
	if w.cursor <= h.published {
		h.fallBehind(w, w.cursor)
	}
	return []WatchResponse{created}
}

// checkWatch validates a request and returns the new watcher's ID.
func (s *stream) checkWatch(req *WatchRequest, at span) (WatchID, error) {
	switch {
	case req.StartRevision < 0:
		return 0, ErrCompacted
	case at.empty():
		return 0, ErrWatcherRange
	case req.ID == AutoWatchID:
		for s.watchers[s.nextID] != nil {
			s.nextID++
		}
		s.nextID++
		return s.nextID - 1, nil
	case s.watchers[req.ID] != nil:
		return 0, ErrDuplicateWatch
	}
	return req.ID, nil
}

// compactedResponse returns the cancellation for a watcher that needs compacted history. As in etcd,
// its Revision is 0.
func (h *Hub) compactedResponse(id WatchID) WatchResponse {
	return WatchResponse{ID: id, Canceled: true, CompactRevision: h.store.compacted}
}

// Cancel removes a watcher and returns the response to send. It ignores an unknown watcher.
func (h *Hub) Cancel(id StreamID, watch WatchID) []WatchResponse {
	s := h.streams[id]
	if s == nil || s.watchers[watch] == nil {
		return nil
	}
	h.remove(s.watchers[watch])
	return []WatchResponse{{ID: watch, Canceled: true, Revision: h.store.rev}}
}

// RequestProgress returns a progress notification: the revision up to which the stream has received all
// events. As in etcd, it returns nothing if the stream has no watchers, or if any of its watchers is behind.
//
// A notification for the whole stream would move a watcher of a future revision back, because clients resume after the
// notification's revision. On such a stream, each other watcher gets a notification of its own, which costs credit.
func (h *Hub) RequestProgress(id StreamID) []WatchResponse {
	s := h.streams[id]
	if s == nil || len(s.list) == 0 {
		return nil
	}
	for _, w := range s.list {
		if !h.upToDate(w) {
			return h.separateProgress(s)
		}
	}
	return []WatchResponse{{ID: NoWatchID, Revision: h.published}}
}

// separateProgress returns a progress notification for each watcher of s whose start revision has been reached, unless
// a watcher of s is behind.
func (h *Hub) separateProgress(s *stream) (responses []WatchResponse) {
	if s.lagging.Len() > 0 {
		return nil
	}
	for _, w := range s.list {
		if h.upToDate(w) && s.credit.available() {
			s.credit.Responses--
			responses = append(responses, WatchResponse{ID: w.id, Revision: h.published})
		}
	}
	return responses
}

// FinalProgress returns the progress notifications to send before the server ends a stream. A client resumes a watch
// after its last event, which fails if that revision is compacted, even though the client has missed nothing. Only
// such watchers are notified, because an application may not expect a response without events. No credit is needed.
func (h *Hub) FinalProgress(id StreamID) (responses []WatchResponse) {
	s := h.streams[id]
	if s == nil {
		return nil
	}
	for _, w := range s.list {
		if h.upToDate(w) && w.resume < h.store.compacted {
			responses = append(responses, WatchResponse{ID: w.id, Revision: h.published})
		}
	}
	return responses
}

// upToDate reports whether w's start revision has been reached and w has received all published events. Only such
// a watcher may be sent a progress notification.
func (h *Hub) upToDate(w *watcher) bool { return !w.behind && w.start <= h.published }

// ProgressTick sends periodic progress notifications. A watcher receives one if it requested them, is up to date,
// has had no events since the last call, and its stream has flow-control credit.
func (h *Hub) ProgressTick(emit Emit) {
	for _, s := range h.order {
		for _, w := range s.list {
			if w.progress && !w.sent && h.upToDate(w) && s.admits(w, Credit{Responses: 1}) {
				s.credit.Responses--
				h.respond(s, WatchResponse{ID: w.id, Revision: h.published})
			}
			w.sent = false
		}
	}
	h.flush(emit)
}

// Reset attaches the hub to s, a store that was loaded from a snapshot and holds a later state than the hub's
// previous store. Each watcher resumes at the next revision that it needs: Step sends the missed events, or
// cancels the watcher if s has compacted them.
func (h *Hub) Reset(s *Store) {
	before := h.published
	if s.rev < before {
		panic(fmt.Sprintf("mvcc: watch hub reset from revision %d back to %d", before, s.rev))
	}
	h.attach(s)
	for _, st := range h.order {
		for _, w := range st.list {
			if w.behind {
				continue
			}
			w.cursor = max(w.cursor, before+1)
			if w.cursor <= h.published {
				h.fallBehind(w, w.cursor)
			}
		}
	}
}

// insert adds w to its stream, and to the group of all watchers of the given key or range.
func (h *Hub) insert(w *watcher, at span) {
	s := w.stream
	w.group = h.index.join(at)
	w.inGroup, w.inStream = len(w.group.watchers), len(s.list)
	w.group.watchers = append(w.group.watchers, w)
	w.group.swap(w, w.group.current()-1)
	s.list = append(s.list, w)
	s.watchers[w.id] = w
	h.count++
}

// remove removes w from its stream, from the lagging watchers, and from the group of watchers of its key or range.
func (h *Hub) remove(w *watcher) {
	if w.behind {
		h.markCaughtUp(w)
	}
	s, g := w.stream, w.group
	lastInStream := s.list[len(s.list)-1]
	s.list[w.inStream], lastInStream.inStream = lastInStream, w.inStream
	g.swap(w, g.current()-1)
	g.swap(w, len(g.watchers)-1)
	s.list, g.watchers = pop(s.list), pop(g.watchers)
	delete(s.watchers, w.id)
	if len(g.watchers) == 0 {
		h.index.remove(g)
	}
	h.count--
}

// fallBehind marks w as lagging, with rev as its next revision.
func (h *Hub) fallBehind(w *watcher, rev int64) {
	w.behind, w.cursor, w.inBehind = true, rev, len(h.behind)
	h.behind = append(h.behind, w)
	w.group.swap(w, w.group.current()-1)
	w.group.behind++
	h.cursorMin = min(h.cursorMin, rev)
	h.enqueue(w)
}

// markCaughtUp removes w from the lagging watchers.
func (h *Hub) markCaughtUp(w *watcher) {
	last := h.behind[len(h.behind)-1]
	h.behind[w.inBehind], last.inBehind = last, w.inBehind
	h.behind = pop(h.behind)
	w.behind = false
	w.group.swap(w, w.group.current())
	w.group.behind--
	h.dequeue(w)
}

// respond queues a response until the next flush.
func (h *Hub) respond(s *stream, r WatchResponse) {
	if len(s.out) == 0 {
		h.responding = append(h.responding, s)
	}
	s.out = append(s.out, r)
}

// flush emits the queued responses, with one call per stream.
func (h *Hub) flush(emit Emit) {
	for i, s := range h.responding {
		out := s.out
		s.out, h.responding[i] = nil, nil
		emit(s.id, out)
	}
	h.responding = h.responding[:0]
}

func pop[T any](s []*T) []*T {
	s[len(s)-1] = nil
	return s[:len(s)-1]
}
