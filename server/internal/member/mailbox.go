package member

import (
	"sync"

	"github.com/holdfast-db/holdfast/server/replica"
)

// mailboxBacklog is the number of queued events at which addWait and putWait block. Peer connections and watch
// streams use those methods. Events between actors never block, because flow control (raft.Credit) bounds them.
// Client requests are bounded by the number of requests in flight.
const mailboxBacklog = 8192

// mailbox is an actor's queue. Many goroutines add events, and each turn of the actor takes all of them. The
// events that accumulate during one turn form the next batch. The mailbox's owner is the actor's own goroutine;
// other goroutines may also run a turn (see [turn]).
//
// Invariants:
//  1. Events from one goroutine are taken in the order in which they were added.
//  2. If scheduled is true, then wake holds a token, or some goroutine is about to drain the mailbox or to call
//     signal. If scheduled is false, the mailbox holds only events from addLazy, which are taken at the next
//     tick at the latest.
type mailbox struct {
	mu        sync.Mutex
	drained   sync.Cond // wakes addWait
	events    []replica.Event
	requests  []*replica.Request
	scheduled bool // some goroutine is responsible for draining the mailbox
	ownerOnly bool // only the owner may drain it, because an event may be slow
	closed    bool
	wake      chan struct{}

	spareEvents   []replica.Event
	spareRequests []*replica.Request
}

func newMailbox() *mailbox {
	m := &mailbox{wake: make(chan struct{}, 1)}
	m.drained.L = &m.mu
	return m
}

// put adds an event that only the owner may process, and wakes the owner. It never blocks.
func (m *mailbox) put(ev replica.Event) {
	m.mu.Lock()
	m.append(ev)
	m.ownerOnly = true
	m.mu.Unlock()
	m.signal()
}

// add adds an event without waking the owner. If it returns true, the caller must arrange for the mailbox to be
// drained. Otherwise another goroutine is already responsible for that.
func (m *mailbox) add(ev replica.Event) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.append(ev)
}

// append implements add. m.mu must be held.
func (m *mailbox) append(ev replica.Event) bool {
	m.events = append(m.events, ev)
	return m.schedule()
}

// schedule sets m.scheduled, and reports whether it was previously false. m.mu must be held.
func (m *mailbox) schedule() bool {
	before := m.scheduled
	m.scheduled = true
	return !before
}

// addLazy adds an event without scheduling a turn. The event is processed in the actor's next turn.
func (m *mailbox) addLazy(ev replica.Event) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.events = append(m.events, ev)
}

// addWait is like add, but blocks while mailboxBacklog or more events are queued. If the mailbox is closed, it
// drops the event and returns open == false.
func (m *mailbox) addWait(ev replica.Event) (mustDrain, open bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for len(m.events) >= mailboxBacklog && !m.closed {
		m.drained.Wait()
	}
	if m.closed {
		return false, false
	}
	return m.append(ev), true
}

// putWait calls addWait, and then wakes the owner.
func (m *mailbox) putWait(ev replica.Event) {
	m.addWait(ev)
	m.signal()
}

// submit queues a client request without waking the actor. Like add, it reports whether the caller
// must arrange for the mailbox to be drained.
func (m *mailbox) submit(r *replica.Request) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.requests = append(m.requests, r)
	return m.schedule()
}

// signal wakes the owner, even if nothing is queued.
func (m *mailbox) signal() {
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// take removes and returns all queued events and requests. The slices are valid until the next call. If the
// caller is not the owner and an event requires the owner, take removes nothing and returns ok == false.
func (m *mailbox) take(owner bool) (events []replica.Event, requests []*replica.Request, ok bool) {
	// Let the previous batch be garbage collected. Only take uses the spare slices, so no lock is needed.
	clear(m.spareEvents)
	clear(m.spareRequests)
	m.mu.Lock()
	if m.ownerOnly && !owner {
		m.mu.Unlock()
		return nil, nil, false
	}
	events, requests = m.events, m.requests
	m.events, m.requests, m.scheduled, m.ownerOnly = m.spareEvents[:0], m.spareRequests[:0], false, false
	m.mu.Unlock()
	m.spareEvents, m.spareRequests = events, requests
	m.drained.Broadcast()
	return events, requests, true
}

// close unblocks all calls of addWait and putWait.
func (m *mailbox) close() {
	m.mu.Lock()
	m.closed = true
	m.mu.Unlock()
	m.drained.Broadcast()
}
