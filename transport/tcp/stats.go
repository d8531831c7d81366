package tcp

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/internal/peering"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// PeerStats is what is known of one member's links.
type PeerStats struct {
	ID raft.NodeID
	// Path is how frames reach the member. Via is the relay of transport.PathRelayed.
	Path transport.Path
	Via  raft.NodeID
	// Connected: frames reach the member over some path, since ActiveSince.
	// (etcd's strict reconfiguration check wants it to be 5 s old.)
	Connected   bool
	ActiveSince time.Time
	// Inbound: the member has dialed a direct connection to this one.
	Inbound bool
	// Unconfirmed: a process of the member is connected, but doesn't count.
	Unconfirmed bool
	// Incarnation, Boot and URL are of the last connection that carried frames to it. URL is
	// empty unless this member dialed that connection directly.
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
	// LastError is why the member can't be dialed; "" while a dialed connection stands.
	LastError string
	// Refusal is the member's answer to the last dial, if it was one.
	Refusal *transport.Refusal
}

// Stats returns one row for each member of the address book, sorted by id.
func (t *Transport) Stats() []PeerStats {
	t.mu.RLock()
	defer t.mu.RUnlock()
	rows, conns := make([]PeerStats, 0, len(t.links)), t.table.Conns()
	for id, l := range t.links {
		row := l.stats.row(id)
		row.Path, row.Via = t.table.Path(id)
		row.Connected, row.Unconfirmed = row.Path != transport.PathDown, t.table.Waits(id)
		row.Inbound = !row.Unconfirmed && slices.ContainsFunc(conns, func(c *peering.Conn) bool { return c.Peer.From == id && !c.Dialed && c.Via == 0 })
		if c := l.send.Load(); c != nil {
			row.QueuedFrames, row.QueuedBytes = c.queue.depth()
		}
		rows = append(rows, row)
	}
	slices.SortFunc(rows, func(a, b PeerStats) int { return cmp.Compare(a.ID, b.ID) })
	return rows
}

// linkStats covers all connections with one peer. The counters only grow.
type linkStats struct {
	sent, received             atomic.Uint64 // bytes
	framesSent, framesReceived atomic.Uint64
	dropped                    atomic.Uint64

	mu     sync.Mutex
	state  PeerStats
	pingAt time.Time // of the ping not yet answered
	// nearest is the shortest round trip since the link stands: the network's own, without
	// the time that frames wait at either end.
	nearest time.Duration
}

// rerouted records the connection that carries frames from now on, which may be nil.
func (s *linkStats) rerouted(c *connection, reached bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c == nil {
		s.state.ActiveSince = time.Time{}
		return
	}
	if reached {
		s.state.ActiveSince = time.Now()
	}
	s.state.Incarnation, s.state.Boot, s.state.Config, s.state.URL = c.Peer.Incarnation, c.Peer.Boot, c.Peer.Config, c.URL
}

// dialed records a successful dial, and reports whether the previous dial was refused.
func (s *linkStats) dialed() (wasRefused bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	wasRefused = s.state.Refusal != nil
	s.state.LastError, s.state.Refusal, s.state.RoundTrip = "", nil, 0
	s.pingAt, s.nearest = time.Time{}, 0
	return wasRefused
}

// failed records why there is no link, and reports whether that is a new
// reason.
func (s *linkStats) failed(err error) (news bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	news = s.state.LastError != err.Error()
	s.state.LastError, s.state.Refusal = err.Error(), refusalOf(err)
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
	row.BytesSent, row.FramesSent = s.sent.Load(), s.framesSent.Load()
	row.BytesReceived, row.FramesReceived = s.received.Load(), s.framesReceived.Load()
	row.FramesDropped = s.dropped.Load()
	return row
}
