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
// other client, and uses bounded memory. As on a member, each watch adds room for one response, so that a change reaches
// all watches at once.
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
	// asked is true while a progress request of the client has no response. round collects the reports for that response.
	asked bool
	round *progressRound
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
	s.queue(resp)
}

// queue is push for a caller that holds mu.
func (s *watchStream) queue(resp *pb.WatchResponse) {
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

// confirm queues the response to a watch's create request.
func (s *watchStream) confirm(w *clientWatch, header *pb.ResponseHeader) {
	s.accepted.Store(true)
	s.mu.Lock()
	defer s.mu.Unlock()
	w.confirmed = true
	s.round = nil // the progress of the stream must now cover w too
	s.queue(&pb.WatchResponse{Header: header, WatchId: w.id, Created: true})
}

// full reports whether the queue has its maximum number of responses. The caller holds mu.
func (s *watchStream) full() bool { return len(s.items) >= streamItemsMax+len(s.watches) }

// pushEvents queues events, or returns false if the queue is full. An empty queue
// accepts events of any size.
func (s *watchStream) pushEvents(w *clientWatch, resp *pb.WatchResponse) bool {
	size := proto.Size(resp)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.watches[w.id] != w {
		return true // the client has canceled the watch, and may have given its ID to another
	}
	if s.full() || s.bytes > 0 && s.bytes+size > streamBytesMax {
		return false
	}
	if w.fragment && size > fragmentBytes {
		s.items = append(s.items, fragments(resp)...)
	} else {
		s.items = append(s.items, resp)
	}
	s.bytes += size
	w.heard, s.round = resp.Header.GetRevision(), nil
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

// end unregisters a watch and queues its last response, unless the watch has already ended. A pending progress request
// then no longer waits for the watch. The progress must follow the last response, or the client would take it for the
// progress of this watch too.
func (s *watchStream) end(w *clientWatch, last *pb.WatchResponse) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.watches[w.id] != w {
		return
	}
	delete(s.watches, w.id)
	delete(s.withheld, w)
	s.queue(last)
	s.asked = s.asked && len(s.watches) > 0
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
	s.queueWithheld()
	s.err = err
	s.wake()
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
