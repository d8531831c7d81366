package driver

import (
	"sync"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/server/api"
)

// OpenWatch implements api.Backend.
func (m *Member) OpenWatch(sink func([]mvcc.WatchResponse)) api.WatchStream {
	w := &watchStream{box: m.driver.mailboxes[replica.ToApply], id: mvcc.StreamID(m.streams.Add(1)), sink: sink}
	w.box.put(replica.WatchOpenEvent{Stream: w.id, Sink: w.push})
	return w
}

// watchStream implements api.WatchStream by posting the stream's requests to the apply actor, which owns the state
// machine and its watchers. Create, Cancel and Progress, which a client can request at an unlimited rate, block
// while the actor's queue is full. That applies backpressure to the client.
type watchStream struct {
	box *mailbox
	id  mvcc.StreamID

	mu   sync.Mutex
	sink func([]mvcc.WatchResponse) // nil once closed
}

func (w *watchStream) push(responses []mvcc.WatchResponse) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.sink != nil {
		w.sink(responses)
	}
}

func (w *watchStream) Create(r mvcc.WatchRequest, session auth.Session) {
	w.box.putWait(replica.WatchCreateEvent{Stream: w.id, Request: r, Session: session})
}

func (w *watchStream) Cancel(id mvcc.WatchID) {
	w.box.putWait(replica.WatchCancelEvent{Stream: w.id, ID: id})
}

func (w *watchStream) Progress() { w.box.putWait(replica.WatchProgressEvent{Stream: w.id}) }

func (w *watchStream) Grant(more mvcc.Credit) {
	w.box.put(replica.WatchGrantEvent{Stream: w.id, Credit: more})
}

func (w *watchStream) Finish(done func()) {
	w.box.put(replica.WatchFinishEvent{Stream: w.id, Done: done})
}

func (w *watchStream) Close() {
	w.mu.Lock()
	w.sink = nil
	w.mu.Unlock()
	w.box.put(replica.WatchCloseEvent{Stream: w.id})
}
