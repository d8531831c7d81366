package peerhttp

import (
	"net/http"
	"sync"
	"time"
)

// poolLifetime is how long a Pool reuses its connections. It bounds the use of an outdated relay or DNS record.
const poolLifetime = 5 * time.Minute

// Pool keeps a connection to each peer URL, because a TLS handshake for each poll would cost nearly as much CPU time
// as everything else that an idle member does. The zero value is ready for use.
type Pool struct {
	mu         sync.Mutex
	transports map[string]*http.Transport // by peer URL
	expires    time.Time
}

// loadOrStore returns the transport for a peer URL. If the pool has none, it stores and returns fresh.
func (p *Pool) loadOrStore(peerURL string, fresh *http.Transport) *http.Transport {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Now().After(p.expires) {
		p.reset()
	}
	if p.transports[peerURL] == nil {
		p.transports[peerURL] = fresh
	}
	return p.transports[peerURL]
}

// Close closes each connection as soon as it is idle.
func (p *Pool) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reset()
}

func (p *Pool) reset() {
	for _, t := range p.transports {
		t.CloseIdleConnections()
	}
	p.transports, p.expires = map[string]*http.Transport{}, time.Now().Add(poolLifetime)
}
