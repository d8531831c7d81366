package activity

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
)

// Account has the counters of one user on one connection, or of a client's closed connections.
type Account struct {
	diagnosis.Identity // never changes

	usedAt uint64 // Registry.closings when a connection was last merged into this account

	mu      sync.Mutex
	counts  diagnosis.Counts
	method  string
	watches map[*Watches]struct{}
	// heir has taken over the counters. Requests may end after their connection has closed.
	heir *Account
}

// Add counts requests of a method, or only their bytes.
func (a *Account) Add(method string, counts *diagnosis.Counts) {
	a.mu.Lock()
	heir := a.heir
	a.counts.Add(counts, 1)
	if counts.Requests > 0 {
		a.method = method
	}
	a.mu.Unlock()
	if heir != nil {
		heir.Add(method, counts)
	}
}

func (a *Account) total() diagnosis.Counts {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.counts
}

// describe returns the account's totals and watchers, given the member's revision.
func (a *Account) describe(revision int64) diagnosis.Client {
	a.mu.Lock()
	defer a.mu.Unlock()
	c := diagnosis.Client{Identity: a.Identity, Total: a.counts, Method: a.method}
	for w := range a.watches {
		stream := diagnosis.Client{Watchers: w.Count.Load(), Watched: w.Latest.Load()}
		if sending := w.Sending.Load(); sending > 0 {
			stream.Lag = revision - sending
		}
		c.Add(&stream)
	}
	return c
}

// Watches describes a watch stream.
type Watches struct {
	Count  atomic.Int64
	Latest atomic.Pointer[diagnosis.Key] // of the last watch that was requested
	// Sending is the revision of the response that is being sent, or 0.
	Sending atomic.Int64
	// Failed reports a watch that was refused, or canceled by the member. key is nil if it is unknown.
	Failed func(key []byte, err error)
	// Registry receives the events that are sent. It may be nil.
	Registry *Registry

	client diagnosis.Identity // set by Account.Show, before the first response is sent
}

// Observed reports whether a call of Top is in progress.
func (w *Watches) Observed() bool { return w.Registry != nil && w.Registry.Observed() }

// AddEvent charges an event that was sent to one watcher to the event's key. The caller has checked Observed.
func (w *Watches) AddEvent(key []byte, bytes int) {
	w.Registry.AddKey(key, &diagnosis.BusyKey{Method: diagnosis.WatchEvent, Client: w.client, Requests: 1, Bytes: float64(bytes)})
}

// WatchesOf returns the description of the watch stream with that context. It never returns nil.
func WatchesOf(ctx context.Context) *Watches {
	if t := TraceOf(ctx); t != nil && t.Watches != nil {
		return t.Watches
	}
	return &Watches{Failed: func([]byte, error) {}}
}

// Show adds a watch stream to the account, until the returned function is called.
func (a *Account) Show(w *Watches) (closed func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.watches == nil {
		a.watches = map[*Watches]struct{}{}
	}
	a.watches[w] = struct{}{}
	w.client = a.Identity
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		delete(a.watches, w)
	}
}

// usersMax limits the users that are told apart on one connection. Only a proxy's connection has several.
const usersMax = 32

// Conn holds the accounts of a connection. The zero value is ready for use.
type Conn struct {
	mu       sync.Mutex
	registry *Registry
	accounts []*Account
	closed   bool
}

// Account returns the account of a user, who may be "". identify describes the client if the account is new.
func (c *Conn) Account(r *Registry, user string, identify func() diagnosis.Identity) *Account {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, a := range c.accounts {
		if a.User == user || i == usersMax {
			return a
		}
	}
	a := &Account{Identity: identify(), counts: diagnosis.Counts{Connects: 1}}
	a.User = user
	if len(c.accounts) == usersMax {
		a.User = diagnosis.Others
	}
	c.registry = r
	c.accounts = append(c.accounts, a)
	r.add(a)
	if c.closed {
		r.retire(a)
	}
	return a
}

// Close ends the connection. Later calls do nothing.
func (c *Conn) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.closed = true
		for _, a := range c.accounts {
			c.registry.retire(a)
		}
	}
}
