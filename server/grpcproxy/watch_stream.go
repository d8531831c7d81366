package grpcproxy

import (
	"context"
	"sync"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

// Limits of a client's response queue. When the queue is full, the client's watches are detached from their shared
// watches. Once the queue has been sent, they are reattached at the same position. A slow client therefore delays no
// other client, and uses bounded memory.
const (
	streamItemsMax = 1024
	streamBytesMax = 8 << 20
)

// watchStream is one client's stream: its watches, and the queue of responses.
type watchStream struct {
	hub    *watchHub
	ctx    context.Context
	caller caller
	ready  chan struct{} // signals that items or behind is not empty, or that err is set
	// accepted is true once a watch was created with the token of this stream.
	accepted atomic.Bool

	mu      sync.Mutex
	room    sync.Cond
	watches map[int64]*clientWatch
	nextID  int64
	items   []*pb.WatchResponse
	bytes   int                // total size of the event responses in items
	behind  []*clientWatch     // watches that were detached by a full queue, or by a compaction that spared them
	header  *pb.ResponseHeader // the newest header from a member
	err     error              // ends the stream
	closed  bool
	// unreported contains the watches whose progress is still needed for the response to the client's progress request.
	// It is nil if no request is pending. lowest is the lowest progress reported so far.
	unreported map[*clientWatch]struct{}
	lowest     *pb.ResponseHeader
	// withheld holds each watch's progress since its last event, if the client was not notified of it.
	withheld map[*clientWatch]*pb.ResponseHeader
}

func newWatchStream(h *watchHub, ctx context.Context) *watchStream {
	s := &watchStream{hub: h, ctx: ctx, caller: callerOf(ctx), ready: make(chan struct{}, 1), watches: map[int64]*clientWatch{}, header: &pb.ResponseHeader{}}
	s.withheld = map[*clientWatch]*pb.ResponseHeader{}
	s.room.L = &s.mu
	return s
}

func (s *watchStream) wake() {
	select {
	case s.ready <- struct{}{}:
	default: // a wake-up is already pending
	}
}

// push queues a response without events, regardless of the queue's limits.
func (s *watchStream) push(resp *pb.WatchResponse) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.items = append(s.items, resp)
	s.noteHeader(resp.Header)
	s.wake()
}

// noteHeader records header if it is the newest. The caller holds mu.
func (s *watchStream) noteHeader(header *pb.ResponseHeader) {
	if header.GetRevision() >= s.header.GetRevision() && header != nil {
		s.header = header
	}
}

func (s *watchStream) lastHeader() *pb.ResponseHeader {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.header
}

// pushEvents queues events, or returns false if the queue is full. An empty queue
// accepts events of any size.
func (s *watchStream) pushEvents(w *clientWatch, resp *pb.WatchResponse) bool {
	size := proto.Size(resp)
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.items) >= streamItemsMax || s.bytes > 0 && s.bytes+size > streamBytesMax {
		return false
	}
	if w.fragment && size > fragmentBytes {
		s.items = append(s.items, fragments(resp)...)
	} else {
		s.items = append(s.items, resp)
	}
	s.bytes += size
	delete(s.withheld, w)
	s.noteHeader(resp.Header)
	s.wake()
	return true
}

// drain removes and returns the queued responses and the detached watches. If err is not nil, the stream must end after
// these responses.
func (s *watchStream) drain() (items []*pb.WatchResponse, behind []*clientWatch, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	items, s.items, s.bytes = s.items, nil, 0
	behind, s.behind = s.behind, nil
	s.room.Broadcast()
	return items, behind, s.err
}

// waitForRoom blocks the reading of requests while the client is not reading its responses. It returns false if the
// stream has ended.
func (s *watchStream) waitForRoom() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.items) >= 2*streamItemsMax && !s.closed {
		s.room.Wait()
	}
	return !s.closed
}

// add registers a watch under the ID that the client chose, or under a free ID if it chose none. It returns false if
// the ID is in use or the stream is closed.
func (s *watchStream) add(w *clientWatch, chosen int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return false
	}
	if chosen == 0 || chosen == noWatch {
		for s.watches[s.nextID] != nil {
			s.nextID++
		}
		chosen = s.nextID
		s.nextID++
	}
	if s.watches[chosen] != nil {
		return false
	}
	w.id = chosen
	s.watches[chosen] = w
	if s.unreported != nil {
		s.unreported[w] = struct{}{} // the pending progress response must also cover this watch
	}
	return true
}

func (s *watchStream) find(id int64) *clientWatch {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.watches[id]
}

func (s *watchStream) has(w *clientWatch) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.closed && s.watches[w.id] == w
}

// remove unregisters a watch. A pending progress request no longer waits for it.
func (s *watchStream) remove(w *clientWatch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.watches[w.id] == w {
		delete(s.watches, w.id)
	}
	delete(s.withheld, w)
	s.reported(w)
}

// fallBehind records a detached watch, which flush reattaches after sending the queue.
func (s *watchStream) fallBehind(w *clientWatch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.behind = append(s.behind, w)
	s.wake()
}

// fail ends the stream. Idle watches first get their progress, so that the client doesn't resume them at a compacted
// revision. Unlike a member, the proxy doesn't know which revisions are compacted.
func (s *watchStream) fail(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for w, header := range s.withheld {
		s.items = append(s.items, &pb.WatchResponse{Header: header, WatchId: w.id})
	}
	clear(s.withheld)
	s.err = err
	s.wake()
}

// startProgress starts collecting the progress of all watches. It returns false if there are none.
func (s *watchStream) startProgress() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.watches) == 0 {
		return false
	}
	s.unreported, s.lowest = map[*clientWatch]struct{}{}, nil
	for _, w := range s.watches {
		s.unreported[w] = struct{}{}
	}
	return true
}

func (s *watchStream) awaitsProgress() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.unreported != nil
}

// progressed records that the client has all events of a watch up to a revision.
func (s *watchStream) progressed(w *clientWatch, header *pb.ResponseHeader) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.noteHeader(header)
	if w.progress && len(s.items) < streamItemsMax {
		s.items = append(s.items, &pb.WatchResponse{Header: header, WatchId: w.id})
		delete(s.withheld, w)
		s.wake()
	} else if s.watches[w.id] == w && header.GetRevision()+1 == w.next { // never move the client's position back
		s.withheld[w] = header
	}
	if _, ok := s.unreported[w]; !ok {
		return
	}
	if s.lowest == nil || header.GetRevision() < s.lowest.GetRevision() {
		s.lowest = header
	}
	s.reported(w)
}

// reported removes a watch from unreported, and queues the progress response if it was the last. The caller holds mu.
func (s *watchStream) reported(w *clientWatch) {
	if s.unreported == nil {
		return
	}
	delete(s.unreported, w)
	if len(s.unreported) > 0 {
		return
	}
	s.unreported = nil
	if s.lowest != nil {
		s.items = append(s.items, &pb.WatchResponse{Header: s.lowest, WatchId: noWatch})
		s.wake()
	}
}

// close ends all watches.
func (s *watchStream) close() {
	s.mu.Lock()
	s.closed = true
	watches := s.watches
	s.watches = nil
	s.room.Broadcast()
	s.mu.Unlock()
	for _, w := range watches {
		s.hub.detach(w)
	}
}
