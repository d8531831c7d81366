package driver

import (
	"sync"

	"github.com/holdfast-db/holdfast/member/replica"
)

// mailboxBacklog is the number of queued events at which addWait and putWait block, which slows down the peer
// connections and watch streams that call them. Other senders never block: Raft's flow control (raft.Credit)
// bounds the events between actors, and the limit on requests in flight bounds client requests.
const mailboxBacklog = 8192

// mailbox is the event queue of one actor. Many goroutines add events, and the goroutine that runs the actor takes
// all of them at once. The events that arrive while the actor is busy thus form its next batch. The mailbox's
// owner is the actor's own goroutine, but other goroutines may also run the actor (see [runner]).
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
	ownerOnly bool // put queued an event that may be slow to process, so only the owner may drain the mailbox
	sleeping  bool // the actor may not run at the next tick, so an event of addLazy can't wait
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

// put adds an event that only the actor's own goroutine may process, and wakes that goroutine. It never blocks.
func (m *mailbox) put(ev replica.Event) {
	m.mu.Lock()
	m.append(ev)
	m.ownerOnly = true
	m.mu.Unlock()
	m.signal()
}

// add adds an event without waking the actor's goroutine. If add returns true, the caller must run or wake the
// actor (driver.runOrWake). If it returns false, another goroutine is already responsible for that.
func (m *mailbox) add(ev replica.Event) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.append(ev)
}

// append adds an event, and reports whether the caller must run or wake the actor, as add does. m.mu must be held.
func (m *mailbox) append(ev replica.Event) bool {
	m.events = append(m.events, ev)
	return m.schedule()
}

// schedule notes that the mailbox needs to be drained. It returns true if no goroutine was responsible for that
// yet, in which case the caller now is. m.mu must be held.
func (m *mailbox) schedule() bool {
	before := m.scheduled
	m.scheduled = true
	return !before
}

// addLazy adds an event that can wait until the actor next runs, at the next clock tick at the latest. If the actor is
// sleeping through ticks, addLazy is the same as add.
func (m *mailbox) addLazy(ev replica.Event) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.events = append(m.events, ev)
	return m.sleeping && m.schedule()
}

// sleep marks the actor as sleeping through ticks unless a queued event relies on the next tick, and reports whether
// it did. If the mailbox is scheduled, another step follows without a tick, and moves the timer earlier if necessary.
// Taking a non-empty batch from the mailbox clears the mark.
func (m *mailbox) sleep() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sleeping = len(m.events) == 0 || m.scheduled
	return m.sleeping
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

// putWait adds an event and wakes the actor's goroutine. Like addWait, it blocks while the mailbox is full.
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

// signal wakes the actor's goroutine, even if nothing is queued. It never blocks.
func (m *mailbox) signal() {
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// take removes and returns all queued events and requests. The slices are valid until the next call. owner is true
// if the caller is the actor's own goroutine. Any other caller gets nothing, and ok == false, if a queued event is
// reserved for that goroutine (see mailbox.put).
func (m *mailbox) take(owner bool) (events []replica.Event, requests []*replica.Request, ok bool) {
	// The spare slices still hold the batch that the previous call returned. Clear them so that the batch can be
	// garbage collected. Only this method uses these slices, so m.mu is not needed.
	clear(m.spareEvents)
	clear(m.spareRequests)
	m.mu.Lock()
	if m.ownerOnly && !owner {
		m.mu.Unlock()
		return nil, nil, false
	}
	events, requests = m.events, m.requests
	m.sleeping = m.sleeping && len(events)+len(requests) == 0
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
