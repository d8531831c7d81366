package grpcproxy

import (
	"cmp"
	"context"
	"slices"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
)

// span is the watched key or range, as in the client's request. Unlike interval, it can be a map key.
type span struct{ key, end string }

// watchUpstream is the stream to a member that carries all shared watches of one
// caller.
//
// Lock order: watchHub, watchUpstream, watchStream.
type watchUpstream struct {
	hub    *watchHub
	caller caller
	cancel context.CancelFunc
	stream reconnectingStream[pb.WatchRequest, pb.WatchResponse]

	mu      sync.Mutex
	lastID  int64
	watches map[int64]*sharedWatch // by the watch ID that the proxy chose
	bySpan  map[span][]*sharedWatch
	// creating lists the shared watches whose create requests on this stream have no known response, in request order.
	creating []*sharedWatch
	// requests counts the progress requests on this stream. The first settled of them can have no further response.
	requests, settled int64
	// progressDue is true if a progress request is to be repeated once creating is empty.
	progressDue bool
}

func (u *watchUpstream) open(ctx context.Context) (grpc.BidiStreamingClient[pb.WatchRequest, pb.WatchResponse], error) {
	return u.hub.client.Watch(ctx)
}

func (u *watchUpstream) has(s span) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return len(u.bySpan[s]) > 0
}

func (u *watchUpstream) idle() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return len(u.watches) == 0
}

// attach adds w to a shared watch on which it would miss no events, or to a new shared watch. If newest is 0, it always
// creates a new shared watch.
func (u *watchUpstream) attach(w *clientWatch, newest int64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if newest > 0 {
		for _, shared := range u.bySpan[w.span] {
			if shared.attach(w, newest) {
				u.hub.metrics.watchersCoalescing.Inc()
				return
			}
		}
	}
	w.shared = u.add(w.span, w.next)
	w.shared.clients[w] = struct{}{}
}

// add starts a shared watch without clients. The caller holds mu.
func (u *watchUpstream) add(keys span, next int64) *sharedWatch {
	u.lastID++
	shared := &sharedWatch{upstream: u, id: u.lastID, span: keys, next: next, clients: map[*clientWatch]struct{}{}}
	u.watches[shared.id] = shared
	u.bySpan[keys] = append(u.bySpan[keys], shared)
	u.create(shared)
	return shared
}

func byID(a, b *sharedWatch) int { return cmp.Compare(a.id, b.id) }

// create sends the create request for a shared watch. While no stream is open it does nothing, because resume recreates
// all watches. The caller holds mu.
func (u *watchUpstream) create(shared *sharedWatch) {
	if !u.stream.up {
		return
	}
	shared.after = u.requests
	u.creating = append(u.creating, shared)
	u.stream.send(shared.request())
}

// detach removes w and reports whether the upstream has no watches left.
func (u *watchUpstream) detach(w *clientWatch) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	shared := w.shared
	if shared == nil || shared.upstream != u {
		return len(u.watches) == 0
	}
	u.detachLocked(w)
	return len(u.watches) == 0
}

// detachLocked removes w from its shared watch, and cancels the shared watch if w was its last client. The caller holds
// mu.
func (u *watchUpstream) detachLocked(w *clientWatch) {
	shared := w.shared
	delete(shared.clients, w)
	w.shared = nil
	if len(shared.clients) > 0 {
		u.hub.metrics.watchersCoalescing.Dec()
		return
	}
	u.release(shared)
}

// release cancels a shared watch that no client needs. The caller holds mu.
func (u *watchUpstream) release(shared *sharedWatch) {
	u.forget(shared)
	u.stream.send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CancelRequest{CancelRequest: &pb.WatchCancelRequest{WatchId: shared.id}}})
}

// forget removes a shared watch from the upstream's indexes. The caller holds mu.
func (u *watchUpstream) forget(shared *sharedWatch) {
	delete(u.watches, shared.id)
	u.bySpan[shared.span] = slices.DeleteFunc(u.bySpan[shared.span], func(other *sharedWatch) bool { return other == shared })
	if len(u.bySpan[shared.span]) == 0 {
		delete(u.bySpan, shared.span)
	}
}

// resume returns the requests that recreate all shared watches on a new stream, each at its next revision.
func (u *watchUpstream) resume() (requests []*pb.WatchRequest) {
	u.creating = nil
	u.requests, u.settled = 0, 0
	for _, shared := range u.watches {
		shared.live = false
		shared.future = false
		shared.after = 0
		u.creating = append(u.creating, shared)
	}
	slices.SortFunc(u.creating, byID)
	for _, shared := range u.creating {
		requests = append(requests, shared.request())
	}
	return requests
}

// receive handles the member's responses, one at a time. If the member cancels the last shared watch, no client remains
// whose detach would close the upstream, so receive closes it.
func (u *watchUpstream) receive(resp *pb.WatchResponse) {
	u.mu.Lock()
	u.handle(resp)
	over := (resp.Created || resp.Canceled) && len(u.watches) == 0
	u.mu.Unlock()
	if over {
		u.hub.prune(u)
	}
}

// handle dispatches a response to its shared watches. The caller holds mu.
func (u *watchUpstream) handle(resp *pb.WatchResponse) {
	switch {
	case resp.Created:
		u.responded(resp)
	case resp.WatchId == noWatch: // progress of the whole stream, or a rejection that concerns no current watch
		if len(resp.Events) == 0 && !resp.Canceled {
			u.progressed(resp.Header)
		}
	default:
		u.deliver(resp)
	}
}

// responded handles the response to a create request. A confirmation names its watch. A refusal doesn't, and so belongs
// to the oldest request, because members respond in order. The caller holds mu.
func (u *watchUpstream) responded(resp *pb.WatchResponse) {
	i := slices.IndexFunc(u.creating, func(s *sharedWatch) bool { return resp.Canceled || s.id == resp.WatchId })
	if i < 0 {
		return
	}
	shared := u.creating[i]
	copy(u.creating[1:], u.creating[:i]) // slices.Delete would move all later requests
	u.creating = u.creating[1:]
	if !resp.Canceled {
		u.settled = max(u.settled, shared.after-overtakenMax)
	}
	switch {
	case u.watches[shared.id] != shared: // all its clients have detached, and a cancel request has been sent
	case resp.Canceled:
		u.end(shared, resp)
	default:
		shared.created(resp.Header)
	}
	if u.progressDue && len(u.creating) == 0 {
		u.progressDue = false
		u.sendProgressRequest()
	}
}

func (u *watchUpstream) deliver(resp *pb.WatchResponse) {
	shared := u.watches[resp.WatchId]
	switch {
	case shared == nil: // canceled meanwhile
	case resp.Canceled:
		u.end(shared, resp)
	case len(resp.Events) == 0:
		shared.progress(resp.Header)
	default:
		u.settled = max(u.settled, shared.after) // events overtake no progress response
		shared.events(resp.Header, resp.Events)
	}
}

// end cancels all clients of a shared watch that the member has canceled or rejected. After a compaction, the
// clients that need only later revisions are reattached instead. The caller holds mu.
func (u *watchUpstream) end(shared *sharedWatch, resp *pb.WatchResponse) {
	u.forget(shared)
	u.hub.metrics.watchersCoalescing.Sub(float64(shared.coalesced()))
	for w := range shared.clients {
		w.shared = nil
		if resp.CompactRevision > shared.next && w.next >= resp.CompactRevision && w.answered {
			w.stream.fallBehind(w)
			continue
		}
		w.canceled(resp)
	}
}

// failed ends the streams of all clients. A non-transient error concerns their caller, for example an expired token, so
// only the clients can handle it.
func (u *watchUpstream) failed(err error) bool {
	u.hub.drop(u)
	u.cancel()
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, shared := range u.watches {
		u.hub.metrics.watchersCoalescing.Sub(float64(shared.coalesced()))
		for w := range shared.clients {
			w.shared = nil
			w.stream.fail(err)
		}
	}
	u.watches, u.bySpan = map[int64]*sharedWatch{}, map[span][]*sharedWatch{}
	return false
}
