package tcp

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// PeerStats is what is known of one member's links.
type PeerStats struct {
	ID raft.NodeID
	// Path is how frames reach the member. Via is the relay of transport.PathRelayed.
	Path transport.Path
	Via  raft.NodeID
	// Connected: the link dialled to the member stands, since ActiveSince.
	// (etcd's strict reconfiguration check wants it to be 5 s old.)
	Connected   bool
	ActiveSince time.Time
	// Inbound: the member has dialled a connection to this one. Its frames come
	// over that, but for answers.
	Inbound bool
	// Incarnation, Boot and URL are of the last connection dialled to it.
	Incarnation raft.Incarnation
	Boot        uint64
	URL         string
	// Config is the newest configuration that the member knew then.
	Config raft.Index
	// These count what went to the member and what came from it, on the links of both.
	// Pings are no frames. Of snapshots only those that came are counted.
	BytesSent, BytesReceived   uint64
	FramesSent, FramesReceived uint64
	// FramesDropped were given to Send without a link or with a full queue.
	FramesDropped uint64
	// QueuedFrames and QueuedBytes wait for the link's writer now.
	QueuedFrames, QueuedBytes int
	// RoundTrip is the last ping's, 0 before the first answer.
	RoundTrip time.Duration
	// LastError is why the link ended or can't be made; "" while it stands.
	LastError string
	// Refusal is the member's answer to the last dial, if it was one.
	Refusal *transport.Refusal
}

// Stats returns one row for each member of the address book, sorted by id.
func (t *Transport) Stats() []PeerStats {
	t.mu.RLock()
	links := make([]*link, 0, len(t.links))
	for _, l := range t.links {
		links = append(links, l)
	}
	t.mu.RUnlock()
	rows := make([]PeerStats, 0, len(links))
	for _, l := range links {
		row := l.stats.row(l.id)
		row.QueuedFrames, row.QueuedBytes = l.queue.depth()
		row.Inbound = t.inbounds.has(l.id)
		switch {
		case row.Connected && row.Inbound:
			row.Path = transport.PathDirect
		case row.Connected:
			row.Path = transport.PathOutbound
		case row.Inbound:
			row.Path = transport.PathInbound
		}
		rows = append(rows, row)
	}
	slices.SortFunc(rows, func(a, b PeerStats) int { return cmp.Compare(a.ID, b.ID) })
	return rows
}

// counters of one connection after another; they only grow.
type counters struct {
	sent, received             atomic.Uint64 // bytes
	framesSent, framesReceived atomic.Uint64
}

// linkStats belongs to the link dialled to a member; inbound counts the one that the
// member has dialled.
type linkStats struct {
	counters
	inbound counters
	dropped atomic.Uint64

	mu     sync.Mutex
	state  PeerStats
	pingAt time.Time // of the ping not yet answered
	// nearest is the shortest round trip since the link stands: the network's own, without
	// the time that frames wait at either end.
	nearest time.Duration
}

func (s *linkStats) connected(c *connected) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state = PeerStats{
		Connected: true, ActiveSince: time.Now(),
		Incarnation: c.peer.Incarnation, Boot: c.peer.Boot, Config: c.peer.Config, URL: c.url,
	}
	s.pingAt, s.nearest = time.Time{}, 0
}

func (s *linkStats) disconnected() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state.Connected, s.state.ActiveSince = false, time.Time{}
}

// failed records why there is no link, and reports whether that is a new
// reason.
func (s *linkStats) failed(err error) (news bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	news = s.state.LastError != err.Error()
	s.state.LastError, s.state.Refusal = err.Error(), nil
	errors.As(err, &s.state.Refusal)
	return news
}

func (s *linkStats) pinged() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pingAt.IsZero() {
		s.pingAt = time.Now()
	}
}

func (s *linkStats) ponged() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.pingAt.IsZero() {
		s.state.RoundTrip = time.Since(s.pingAt)
		s.pingAt = time.Time{}
		if s.nearest == 0 || s.state.RoundTrip < s.nearest {
			s.nearest = s.state.RoundTrip
		}
	}
}

func (s *linkStats) distance() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.nearest
}

func (s *linkStats) row(id raft.NodeID) PeerStats {
	s.mu.Lock()
	row := s.state
	s.mu.Unlock()
	row.ID = id
	row.BytesSent, row.FramesSent = s.sent.Load()+s.inbound.sent.Load(), s.framesSent.Load()+s.inbound.framesSent.Load()
	row.BytesReceived, row.FramesReceived = s.received.Load()+s.inbound.received.Load(), s.framesReceived.Load()+s.inbound.framesReceived.Load()
	row.FramesDropped = s.dropped.Load()
	return row
}
