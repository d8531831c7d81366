package tcpproxy

import (
	"cmp"
	"sync"
	"sync/atomic"

	"github.com/holdfast-db/holdfast/server/proxy/steering"
)

// Endpoint is an address at which a member listens.
type Endpoint struct {
	Address string // host:port
	// Priority and Weight are those of its SRV record; 0 without one.
	Priority, Weight uint16
}

// member is an endpoint with its state in the pool.
type member struct {
	Endpoint
	aside bool // set aside: it failed, and hasn't answered a probe since
	// credit decides about the next turn. The credits of the endpoints that
	// take turns together add up to 0 between turns.
	credit int
	health *steering.Member // nil until the checks start
	// foreign is true if the last response of /readyz didn't come from Holdfast. An eviction spares such a member's
	// connections, because etcd's checks also hang during a defragmentation, whose caller must keep its connection.
	foreign atomic.Bool
	traffic traffic
}

// rank lets an Unchecked member keep its turn and its priority. The connection then waits for that member's check.
func (m *member) rank() steering.Rank {
	if m.health == nil {
		return steering.Healthy
	}
	if rank := m.health.Rank(); rank != steering.Unchecked {
		return rank
	}
	return steering.Healthy
}

// pool chooses an endpoint for each connection.
type pool struct {
	mu      sync.Mutex
	members []*member
}

func newPool(endpoints []Endpoint) *pool {
	p := &pool{}
	for _, e := range endpoints {
		p.members = append(p.members, &member{Endpoint: e})
	}
	return p
}

// pick chooses an endpoint that isn't set aside, by health and then by priority; nil if there is none.
func (p *pool) pick() *member {
	p.mu.Lock()
	defer p.mu.Unlock()
	var best []*member
	var bestRank steering.Rank
	for _, m := range p.members {
		if m.aside {
			continue
		}
		rank := m.rank()
		order := -1
		if len(best) > 0 {
			order = cmp.Or(cmp.Compare(rank, bestRank), cmp.Compare(m.Priority, best[0].Priority))
		}
		if order < 0 {
			best, bestRank = nil, rank
		}
		if order <= 0 {
			best = append(best, m)
		}
	}
	return nextByWeight(best)
}

// nextByWeight is a smooth weighted round-robin: each endpoint gains its weight
// as credit, and the one with the highest credit is picked and pays the total.
// So turns are spread out, and every endpoint gets one. If others have a
// weight, an endpoint with weight 0 gets the very small share that RFC 2782
// asks for.
func nextByWeight(members []*member) (next *member) {
	weighted := false
	for _, m := range members {
		weighted = weighted || m.Weight > 0
	}
	total := 0
	for _, m := range members {
		gain := 1
		if weighted {
			gain = max(1, 100*int(m.Weight))
		}
		total += gain
		m.credit += gain
		if next == nil || m.credit > next.credit {
			next = m
		}
	}
	if next != nil {
		next.credit -= total
	}
	return next
}

// setAside reports whether the endpoint was in use until now.
func (p *pool) setAside(m *member) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	was := m.aside
	m.aside = true
	return !was
}

func (p *pool) isAside(m *member) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return m.aside
}

// restore reports whether the endpoint was set aside until now.
func (p *pool) restore(m *member) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !m.aside {
		return false
	}
	m.aside = false
	for _, other := range p.members { // the time before doesn't count
		other.credit = 0
	}
	return true
}
