package sim

import (
	"fmt"
	"math"

	"github.com/holdfast-db/holdfast/linearizability"
	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/sim/internal/model"
)

// watchStream is a client with a few watchers on one stream. If the connection breaks, the client reconnects to any
// member, and resumes each watcher after its last complete revision.
type watchStream struct {
	w        *World
	index    int
	node     *Node
	id       mvcc.StreamID
	opened   uint64 // numbers the connections
	watchers []*watcher
	arrives  int64 // the last response's arrival time, which keeps responses in order
	user     string
	// asked are the watchers with a pending create request, and denied are those whose refusal is in flight. Both are
	// in request order.
	asked, denied []*watcher
	// room is the member's remaining credit, in responses. fragment is 1 + the ID of the watcher that is receiving a
	// fragmented revision, or 0.
	room     int
	fragment mvcc.WatchID
	story    *storyWatch // nil unless a scenario created the stream
	// A program's stream has IDs from idBase on, and passes each checked response to deliver.
	idBase  uint64
	deliver func(*mvcc.WatchResponse)
}

// watcher is one watch and its progress through history.
type watcher struct {
	stream  *watchStream
	id      mvcc.WatchID
	request mvcc.WatchRequest
	// created is set once the watch exists on the current connection.
	created bool
	// backingOff: the client waits before it asks again, so the member owes no response.
	backingOff bool
	// from is the first revision that has not been received completely. 0 starts at the member's current revision.
	from int64
	// next is the index of the first undelivered change in the model.
	next int
	// partial: a revision is being delivered in fragments.
	partial bool
	heard   int64 // largest revision in a response of this connection
	record  *linearizability.Watch
	session model.WatchSession
	// The watcher has waited for the revision waiting since the time since, on the connection waitsOn.
	waiting, since int64
	waitsOn        uint64
}

func newWatchStream(w *World, index int) *watchStream {
	s := &watchStream{w: w, index: index}
	d := w.loadDraw
	for i := range 1 + d.IntN(3) {
		at := &watcher{stream: s, id: mvcc.WatchID(i)}
		at.request = mvcc.WatchRequest{
			ID: at.id, PrevKV: d.Percent(50), NoPut: d.Percent(10), NoDelete: d.Percent(10),
			ProgressNotify: d.Percent(40), Fragment: d.Percent(50),
		}
		at.request.Key, at.request.End = watchSpan(d, w.plan.Load.Keys)
		if d.Percent(50) {
			at.from = 1 // all history
		}
		s.watchers = append(s.watchers, at)
	}
	return s
}

func watchSpan(d draw, keys int) (key, end []byte) {
	from := d.IntN(keys)
	switch d.IntN(4) {
	case 0:
		return []byte{0}, []byte{0}
	case 1:
		return keyName(from), nil
	case 2:
		return keyName(from), []byte{0}
	default:
		return keyName(from), keyName(from + 5)
	}
}

// reconnect opens the stream at some member after a delay.
func (s *watchStream) reconnect(delay int64) {
	s.node = nil
	s.opened++
	opened := s.opened
	s.w.at(delay, eventWatch, 0, func() {
		if s.opened == opened {
			s.open()
		}
	})
}

func (s *watchStream) open() {
	w := s.w
	n := w.node(w.load.anyMember(w.loadDraw))
	if s.story != nil && s.story.on != nil {
		n, s.story.on = s.story.on, nil
	}
	if !n.up || !n.reachable() || n.checker.condemned { // the server of a diverged member accepts no stream
		s.reconnect(100 * millisecond)
		return
	}
	s.node = n
	s.id = mvcc.StreamID(s.idBase + s.opened*100 + uint64(s.index))
	s.arrives, s.asked, s.denied = w.now, nil, nil
	opened := s.opened
	n.enqueue(replica.WatchOpenEvent{Stream: s.id, Sink: func(rs []mvcc.WatchResponse) {
		n.checker.checkWatchWithheld()
		s.sink(opened, rs)
	}})
	s.room, s.fragment = w.plan.Load.WatchCredit+len(s.watchers), 0
	n.enqueue(replica.WatchGrantEvent{Stream: s.id, Credit: mvcc.Credit{
		Responses: s.room, Bytes: math.MaxInt / 2, // bounded by responses alone
	}})
	for _, at := range s.watchers {
		s.create(at)
	}
	w.count.add("watch streams")
	if s.story == nil {
		w.at(w.loadDraw.Around(5*second), eventWatch, uint8(n.id), func() { s.sometimesMove(opened) })
	}
}

func (s *watchStream) create(at *watcher) {
	at.created, at.heard, at.waiting = false, 0, 0 // a refusal also ends the wait
	at.backingOff = false
	q := at.request
	q.StartRevision = at.from
	if at.partial {
		at.rewind()
	}
	at.recordWatch(&q)
	if !s.node.up {
		return // the client will notice soon that the connection is gone
	}
	create := replica.WatchCreateEvent{Stream: s.id, Request: q}
	if s.user != "" {
		a := s.node.authNow()
		create.Session = stateOf(s.node.rep).Auth().Session(auth.Caller{Name: s.user})
		at.session = model.WatchSession{User: s.user, Since: a.Users[s.user].Since, EnabledAt: a.EnabledAt}
		s.asked = append(s.asked, at)
	}
	s.node.enqueue(create)
}

// rewind discards the fragments of an incomplete revision.
func (at *watcher) rewind() {
	at.partial = false
	changes := at.stream.w.oracle.model.Changes
	for at.next > 0 && changes[at.next-1].ModRevision >= at.from {
		at.next--
	}
}

// sometimesMove connects to another member now and then, or asks for progress.
func (s *watchStream) sometimesMove(opened uint64) {
	if s.opened != opened || s.node == nil {
		return
	}
	d := s.w.loadDraw
	switch {
	case d.Percent(50):
		s.node.enqueue(replica.WatchProgressEvent{Stream: s.id})
	case d.Percent(50):
		s.node.enqueue(replica.WatchCloseEvent{Stream: s.id})
		s.reconnect(d.Between(0, 50*millisecond))
		return
	}
	s.w.at(d.Around(3*second), eventWatch, uint8(s.node.id), func() { s.sometimesMove(opened) })
}

// sink is called on the apply actor's step.
func (s *watchStream) sink(opened uint64, responses []mvcc.WatchResponse) {
	w, n := s.w, s.node
	if s.opened != opened {
		return // closed by the client, not yet by the member
	}
	s.checkSent(responses)
	s.checkRoom(responses)
	batch := append([]mvcc.WatchResponse(nil), responses...)
	s.arrives = max(s.arrives, w.load.answering+w.load.travel())
	n.later(w.load.answering-w.now, eventWatch, func() {
		w.at(max(0, s.arrives-w.now), eventWatch, uint8(n.id), func() { s.receive(opened, batch) })
	})
}

// receive checks responses in order, and returns each response's credit after a processing delay.
func (s *watchStream) receive(opened uint64, responses []mvcc.WatchResponse) {
	w := s.w
	for i := range responses {
		if s.opened != opened || s.node == nil {
			return
		}
		r := &responses[i]
		w.trace.mark(w.now, eventWatch, uint8(s.node.id), uint64(s.id), uint64(r.Revision), uint64(len(r.Events)))
		if w.trace.verbose() {
			w.trace.line(w.now, eventWatch, uint8(s.node.id), "stream %d: %s", s.index, responseText(r))
		}
		s.checkResponse(r)
		w.count.add("watch responses")
		n, id := s.node, s.id
		if s.deliver != nil {
			s.deliver(r)
		}
		digest := w.plan.Load.SlowWatcher
		if w.phase >= PhaseConverge {
			digest = 50 // from here on only the cluster can delay a delivery
		}
		n.later(w.loadDraw.Around(digest), eventWatch, func() {
			if s.id == id {
				s.room++
			}
			n.enqueue(replica.WatchGrantEvent{Stream: id, Credit: mvcc.Credit{Responses: 1}})
		})
	}
}

func responseText(r *mvcc.WatchResponse) string {
	text := fmt.Sprintf("watcher %d revision %d created %v canceled %v fragment %v", r.ID, r.Revision, r.Created, r.Canceled, r.Fragment)
	for _, e := range r.Events {
		text += fmt.Sprintf(" %s@%d", e.KV.Key, e.KV.ModRevision)
	}
	return text
}

// createLater retries a denied or canceled watch after a delay. what names a counter.
func (at *watcher) createLater(what string) {
	s, opened := at.stream, at.stream.opened
	at.created, at.backingOff = false, true
	s.w.count.add(what)
	s.w.at(s.w.loadDraw.Around(300*millisecond), eventWatch, 0, func() {
		if s.opened == opened && s.node != nil {
			s.create(at)
		}
	})
}
