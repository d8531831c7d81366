package harness

import "sync"

// Mailbox is an unbounded queue with one consumer, which takes all queued items at once. Benchmarks that run members
// in this process use a Mailbox as the input queue of each event loop.
type Mailbox[T any] struct {
	mu    sync.Mutex
	items []T
	wake  chan struct{}
}

// NewMailbox returns an empty mailbox.
func NewMailbox[T any]() *Mailbox[T] { return &Mailbox[T]{wake: make(chan struct{}, 1)} }

// Put queues an item and wakes the consumer.
func (m *Mailbox[T]) Put(item T) {
	m.Add(item)
	m.Signal()
}

// Add queues an item without waking the consumer, and reports whether the queue was empty.
func (m *Mailbox[T]) Add(item T) (first bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.items = append(m.items, item)
	return len(m.items) == 1
}

// Signal wakes the consumer. It never blocks.
func (m *Mailbox[T]) Signal() {
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// Wake returns the channel on which the consumer waits for a signal.
func (m *Mailbox[T]) Wake() <-chan struct{} { return m.wake }

// Take removes and returns all queued items. The mailbox reuses the memory of spare, which may be nil.
func (m *Mailbox[T]) Take(spare []T) []T {
	m.mu.Lock()
	defer m.mu.Unlock()
	taken := m.items
	m.items = spare[:0]
	return taken
}
