package activity

import (
	"context"
	"errors"
	"iter"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
)

const (
	// closedMax limits the clients whose closed connections are told apart.
	closedMax = 1024
	// observersMax limits the concurrent calls of Top.
	observersMax = 16
)

// ErrObservers is the error of Top beyond observersMax.
var ErrObservers = errors.New("holdfast: too many calls of top are in progress at this member: close another top or console")

// Registry has all accounts of a member.
//
// Invariant: each counted request is in exactly one of the accounts open, closed and others.
type Registry struct {
	Slow, Failed Recent
	// Notices, if set, returns diagnosis.Top.Notices. It must be set before the first call of Top.
	Notices func() []string

	observers atomic.Pointer[[]*observer] // replaced under mu

	mu       sync.Mutex
	open     map[*Account]struct{}
	closed   map[diagnosis.Identity]*Account
	others   Account // the accounts that were evicted from closed
	closings uint64
}

// observer is a call of Top.
type observer struct {
	before map[*Account]diagnosis.Counts // at the start of the call; guarded by Registry.mu
	keys   keyTable
}

// NewRegistry returns an empty registry.
func NewRegistry() *Registry {
	r := &Registry{open: map[*Account]struct{}{}, closed: map[diagnosis.Identity]*Account{}}
	r.others.Host, r.others.User = diagnosis.Others, diagnosis.Others
	r.observers.Store(new([]*observer))
	return r
}

func (r *Registry) add(a *Account) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.open[a] = struct{}{}
}

// retire merges the account of a closed connection into its client's account.
func (r *Registry) retire(a *Account) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.open, a)
	id := a.Group("client")
	if r.closed[id] == nil {
		r.makeRoom()
		r.closed[id] = &Account{Identity: id}
	}
	r.closings++
	r.closed[id].usedAt = r.closings
	r.merge(a, r.closed[id])
}

// makeRoom evicts the least recently used account from a full table.
func (r *Registry) makeRoom() {
	if len(r.closed) < closedMax {
		return
	}
	var oldest *Account
	for _, a := range r.closed {
		if oldest == nil || a.usedAt < oldest.usedAt {
			oldest = a
		}
	}
	delete(r.closed, oldest.Identity)
	r.merge(oldest, &r.others)
}

func (r *Registry) merge(a, heir *Account) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.heir = heir
	heir.Add(a.method, &a.counts)
	for _, o := range *r.observers.Load() {
		sum, part := o.before[heir], o.before[a]
		sum.Add(&part, 1)
		o.before[heir] = sum
		delete(o.before, a)
	}
}

// accounts yields each account with its number of open connections. The caller holds mu.
func (r *Registry) accounts() iter.Seq2[*Account, int64] {
	return func(yield func(*Account, int64) bool) {
		more := yield(&r.others, 0)
		for a := range r.open {
			more = more && yield(a, 1)
		}
		for _, a := range r.closed {
			more = more && yield(a, 0)
		}
	}
}

// Observed reports whether a call of Top is in progress.
func (r *Registry) Observed() bool { return len(*r.observers.Load()) > 0 }

// AddKey counts a request for a key, or for the keys with a prefix, in each call of Top.
func (r *Registry) AddKey(key []byte, request *diagnosis.BusyKey) {
	for _, o := range *r.observers.Load() {
		o.keys.add(key, request)
	}
}

// Top observes the clients for the request's interval. revision returns the member's revision.
func (r *Registry) Top(ctx context.Context, q *diagnosis.TopRequest, revision func() int64) (*diagnosis.Top, error) {
	o, began := r.beginObserving(), time.Now()
	if o == nil {
		return nil, ErrObservers
	}
	select {
	case <-ctx.Done():
	case <-time.After(q.Interval):
	}
	perSecond := 1 / time.Since(began).Seconds()
	top := &diagnosis.Top{Clients: r.endObserving(o, perSecond, revision())}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	top.RankClients(q)
	top.Keys, top.Slow, top.Failed = o.keys.busiest(q.Limit, perSecond), r.Slow.list(q.Limit), r.Failed.list(q.Limit)
	if r.Notices != nil {
		top.Notices = r.Notices()
	}
	return top, nil
}

func (r *Registry) beginObserving() *observer {
	r.mu.Lock()
	defer r.mu.Unlock()
	observers := *r.observers.Load()
	if len(observers) == observersMax {
		return nil
	}
	o := &observer{before: make(map[*Account]diagnosis.Counts, len(r.open)+len(r.closed))}
	for a := range r.accounts() {
		o.before[a] = a.total()
	}
	r.observers.Store(new(append(slices.Clone(observers), o)))
	return o
}

func (r *Registry) endObserving(o *observer, perSecond float64, revision int64) (clients []diagnosis.Client) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.observers.Store(new(slices.DeleteFunc(slices.Clone(*r.observers.Load()), func(other *observer) bool { return other == o })))
	for a, connections := range r.accounts() {
		if c, before := a.describe(revision), o.before[a]; c.Total.Connects > 0 {
			growth := c.Total
			growth.Add(&before, -1)
			c.PerSecond.Add(&growth, perSecond)
			c.Connections = connections
			clients = append(clients, c)
		}
	}
	return clients
}
