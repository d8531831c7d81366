package grpcproxy

import (
	"math"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
)

// sharedWatch is one watch on a member. It serves all clients that watch the same keys as the same caller. The
// upstream's mutex guards it.
type sharedWatch struct {
	upstream *watchUpstream
	id       int64
	span     span
	// next is the first revision whose events may not have been delivered; the watch resumes there on a new stream. For
	// a watch without a start revision, it is 0 until the member confirms the watch.
	next      int64
	clients   map[*clientWatch]struct{}
	confirmed bool // a member has created the watch
	live      bool // the member has created the watch on the current stream
	future    bool // the member hadn't reached the start revision then, and no replacement has been requested
	header    *pb.ResponseHeader
	// after is the number of progress requests that precede the create request on the current stream, and createdAt the
	// revision of its confirmation.
	after, createdAt int64
}

// request returns the create request, with previous values and progress notifications enabled in case any client needs
// them.
func (s *sharedWatch) request() *pb.WatchRequest {
	from, to := s.upstream.hub.namespace.addWatchRange(s.span)
	return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{
		WatchId: s.id, Key: from, RangeEnd: to, StartRevision: s.next, ProgressNotify: true, PrevKv: true,
	}}}
}

// addWatchRange is like addRange, for watches, where an empty key means the smallest key.
func (n namespace) addWatchRange(w span) (from, to []byte) {
	key := []byte(w.key)
	if len(key) == 0 {
		key = []byte{0}
	}
	return n.addRange(key, []byte(w.end))
}

// attach adds a client's watch, or returns false if the client would miss events. Events before the client's start
// revision are filtered out on delivery. A shared watch that starts at a future revision gets no events until then, so
// it cannot serve a client that wants earlier events.
func (s *sharedWatch) attach(w *clientWatch, newest int64) bool {
	if !s.confirmed || w.next != 0 && w.next < s.next {
		return false
	}
	seen := max(newest, s.header.GetRevision())
	if w.next == 0 && s.next > seen+1 {
		return false
	}
	newest = max(newest, min(s.next-1, seen))
	if w.next == 0 {
		w.next = newest + 1
	}
	header := &pb.ResponseHeader{ClusterId: s.header.GetClusterId(), MemberId: s.header.GetMemberId(), RaftTerm: s.header.GetRaftTerm(), Revision: newest}
	w.shared = s
	w.created(header)
	s.clients[w] = struct{}{}
	return true
}

func (s *sharedWatch) created(header *pb.ResponseHeader) {
	s.header, s.createdAt = header, header.GetRevision()
	s.live, s.future = true, s.next > s.createdAt
	if s.next == 0 {
		s.next = s.createdAt + 1
	}
	if s.confirmed {
		return // the watch was recreated on a new stream
	}
	s.confirmed = true
	for w := range s.clients {
		if w.next == 0 {
			w.next = s.next
		}
		w.created(header)
	}
	if len(s.clients) == 0 {
		s.replaceFuture()
	}
}

// replaceFuture is called for a shared watch that was created without clients, at the member's current revision. That
// watch takes over the clients that wait for later revisions. If there are none, the member has meanwhile reached their
// start, and the replacement isn't needed.
func (s *sharedWatch) replaceFuture() {
	s.absorb(math.MaxInt64)
	if len(s.clients) == 0 {
		s.upstream.release(s)
		return
	}
	s.upstream.hub.metrics.watchersCoalescing.Dec() // the first client isn't coalesced
}

// events delivers events to all clients. A response always contains complete revisions.
func (s *sharedWatch) events(header *pb.ResponseHeader, events []*mvccpb.Event) {
	s.header, s.future = header, false
	// Don't advance to the header's revision: etcd may still send events up to it.
	next := events[len(events)-1].Kv.ModRevision + 1
	s.absorb(next)
	n := s.upstream.hub.namespace
	for _, ev := range events {
		n.stripAll(ev.Kv, ev.PrevKv)
	}
	for w := range s.clients {
		if !w.events(header, events) {
			s.upstream.detachLocked(w)
			w.stream.fallBehind(w)
		}
	}
	s.next = max(s.next, next)
	s.upstream.hub.metrics.eventsCoalescing.Add(float64(s.coalesced()))
}

// coalesced returns the number of watches that s spares the member.
func (s *sharedWatch) coalesced() int { return max(0, len(s.clients)-1) }

// progress records that all events up to the header's revision have been delivered.
func (s *sharedWatch) progress(header *pb.ResponseHeader) {
	s.header = header
	s.absorb(header.GetRevision() + 1)
	s.next = max(s.next, header.GetRevision()+1)
	for w := range s.clients {
		w.progressed(header)
	}
}

// absorb is called before s delivers the revisions from s.next to next-1. It takes over the clients of each shared
// watch of the same keys that waits for one of those revisions. The clients miss nothing, because s has not passed
// their position. They wait no longer and risk no earlier compaction, because s is overtaking their watch.
func (s *sharedWatch) absorb(next int64) {
	u := s.upstream
	var overtaken []*sharedWatch
	for _, other := range u.bySpan[s.span] {
		if other != s && other.confirmed && s.next <= other.next && other.next < next {
			overtaken = append(overtaken, other)
		}
	}
	for _, other := range overtaken {
		for w := range other.clients {
			w.shared = s
			s.clients[w] = struct{}{}
		}
		u.hub.metrics.watchersCoalescing.Inc()
		u.release(other)
	}
}
