package budget

import (
	"slices"
	"sync"
	"time"
)

// limits are those of a lane. A request that exceeds max or share by itself is granted when it
// would be the only holder.
type limits struct {
	max   int64 // for all connections
	share int64 // for one connection
	floor int64 // what one connection may hold even if others have used up max
	// second is the largest request that may exceed max beside a single other connection, so that one
	// stalled client doesn't close the lane.
	second int64
}

// waitersMax is how many requests of one connection may wait in a lane. Each costs a goroutine.
const waitersMax = 10_000

// lane grants memory to the requests of each connection in order, and to connections in turn.
//
// Invariants:
//  1. used is the sum of all accounts' used.
//  2. line has the accounts whose first waiter is within their share. The waiter of line[0] exceeds max.
type lane struct {
	limits

	mu      sync.Mutex
	used    int64
	holders int // accounts that hold memory
	line    []*account
	// starvedAt is when a request last left the line without memory.
	starvedAt time.Time
}

// account is one connection's part of a lane. lane.mu guards it.
type account struct {
	used     int64
	queue    []*waiter
	inLine   bool
	servedAt time.Time // when a waiter was last granted memory
}

type waiter struct {
	bytes    int64
	granted  chan struct{}
	ownShare bool // the connection had used up its own share when the wait began
}

func (l *lane) withinFloor(a *account, bytes int64) bool { return a.used+bytes <= l.floor }

func (l *lane) withinShare(a *account, bytes int64) bool {
	return a.used == 0 || a.used+bytes <= max(l.share, l.floor)
}

func (l *lane) withinMax(bytes int64) bool {
	return l.holders == 0 || l.used+bytes <= l.max || l.holders == 1 && bytes <= l.second
}

func (l *lane) add(a *account, bytes int64) {
	if a.used == 0 {
		l.holders++
	}
	l.used += bytes
	switch a.used += bytes; {
	case a.used == 0:
		l.holders--
	case a.used < 0:
		panic("budget: released more than was reserved")
	}
}

// admits reports whether a connection's next request needs no place in the line.
func (l *lane) admits(a *account, bytes int64) bool {
	return l.withinFloor(a, bytes) || l.withinShare(a, bytes) && len(l.line) == 0 && l.withinMax(bytes)
}

func (l *lane) try(a *account, bytes int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(a.queue) > 0 || !l.admits(a, bytes) {
		return false
	}
	l.add(a, bytes)
	return true
}

// enqueue adds a waiter. It returns nil if the queue is bounded and full.
func (l *lane) enqueue(a *account, bytes int64, bounded bool) *waiter {
	l.mu.Lock()
	defer l.mu.Unlock()
	if bounded && len(a.queue) >= waitersMax {
		return nil
	}
	w := &waiter{bytes: bytes, granted: make(chan struct{}), ownShare: !l.withinShare(a, bytes)}
	a.queue = append(a.queue, w)
	l.serve(a)
	return w
}

// cancel removes a waiter. It returns false if the waiter was granted its memory before.
func (l *lane) cancel(a *account, w *waiter) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch at := slices.Index(a.queue, w); at {
	case -1:
		return false
	case 0:
		if a.inLine {
			l.starvedAt = time.Now()
		}
		l.pop(a)
	default:
		a.queue = slices.Delete(a.queue, at, at+1)
	}
	l.serve(a)
	return true
}

// adjust changes the bytes that an account holds.
func (l *lane) adjust(a *account, bytes int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.add(a, bytes)
	l.serve(a)
}

// serve grants the waiting requests that fit after a change to an account.
func (l *lane) serve(a *account) {
	l.advance(a)
	for len(l.line) > 0 && l.withinMax(l.line[0].queue[0].bytes) {
		first := l.line[0]
		l.grant(first)
		l.advance(first)
	}
}

// advance grants an account's waiters that need no place in the line, and lines up for the next one.
func (l *lane) advance(a *account) {
	for len(a.queue) > 0 && l.admits(a, a.queue[0].bytes) {
		l.grant(a)
	}
	if len(a.queue) > 0 && !a.inLine && l.withinShare(a, a.queue[0].bytes) {
		a.inLine, l.line = true, append(l.line, a)
	}
}

func (l *lane) grant(a *account) {
	w := l.pop(a)
	l.add(a, w.bytes)
	a.servedAt = time.Now()
	close(w.granted)
}

// pop removes an account's first waiter, and with it the account's place in the line.
func (l *lane) pop(a *account) *waiter {
	w := a.queue[0]
	a.queue[0] = nil
	if a.queue = a.queue[1:]; len(a.queue) == 0 {
		a.queue = nil
	}
	if a.inLine {
		at := slices.Index(l.line, a)
		a.inLine, l.line = false, slices.Delete(l.line, at, at+1)
	}
	return w
}

func (l *lane) servedAt(a *account) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return a.servedAt
}

func (l *lane) starves(a *account, since time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return a.used > 0 && l.starvedAt.After(since)
}

func (l *lane) held() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.used
}
