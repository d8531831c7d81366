package tcp

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/peering"
)

// PeerStats describes this member's connections with one peer.
type PeerStats struct {
	ID raft.NodeID
	// Path is the route by which frames reach the peer. Via is the relaying member, if Path is transport.PathRelayed.
	Path transport.Path
	Via  raft.NodeID
	// Connected is true if frames reach the peer over some path, and ActiveSince is when that began. etcd's
	// strict reconfiguration check requires a connection to be at least 5 s old.
	Connected   bool
	ActiveSince time.Time
	// Disconnects counts the times that Connected became false.
	Disconnects uint64
	// Inbound is true if the peer has dialed a direct connection to this member, and Unconfirmed is false.
	Inbound bool
	// Unconfirmed is true if a process with the peer's ID is connected, but is not accepted as the peer,
	// because it may be running on a copy of the peer's disk.
	Unconfirmed bool
	// Incarnation, Boot and URL describe the most recent connection that carried frames to the peer. URL is
	// empty unless this member dialed that connection directly.
	Incarnation raft.Incarnation
	Boot        uint64
	URL         string
	// Config is the index of the peer's newest configuration, as of the handshake of the most recent connection that
	// carried frames to the peer.
	Config raft.Index
	// These counters cover the connections in both directions. The frame counts exclude pings. The byte counts
	// include received snapshots, but not sent snapshots.
	BytesSent, BytesReceived   uint64
	FramesSent, FramesReceived uint64
	// FramesDropped counts the frames that Send dropped because there was no connection or the queue was full.
	FramesDropped uint64
	// QueuedFrames and QueuedBytes are the current size of the send queue.
	QueuedFrames, QueuedBytes int
	// RoundTrip is the round-trip time of the last ping, or 0 before the first echo.
	RoundTrip time.Duration
	// NetworkRoundTrip is the shortest round-trip time of the pings of the last seconds, which leaves out most queuing.
	// It is 0 if too few of those pings were echoed.
	NetworkRoundTrip time.Duration
	// Resets counts the dialed connections that broke although the peer's process continued. LastReset and ResetError
	// describe the last of them. KeepsResetting is true after three resets within the last ten minutes.
	Resets         uint64
	LastReset      time.Time
	ResetError     string
	KeepsResetting bool
	// LastError is the reason why the peer can't be dialed. It is "" while a dialed connection is open.
	LastError string
	// Refusal is the peer's refusal of the last dial, or nil if the peer didn't refuse.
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
	echoes [16]echo // the latest, newest first
	// broken is the last dialed connection that broke, until the next dial succeeds.
	broken  *breakage
	resetAt [3]time.Time // the latest resets, newest first
	// minRoundTrip is the shortest round-trip time since the last successful dial. It estimates the network's
	// latency without queuing delays at either end.
	minRoundTrip time.Duration
}

// echo is the response to a ping.
type echo struct {
	at        time.Time
	roundTrip time.Duration
}

// breakage is the end of a connection. It was a reset if the next connection reaches the same process.
type breakage struct {
	process transport.Process
	at      time.Time
	err     error
}

const (
	// NetworkRoundTrip needs echoesMin echoes within echoesFor.
	echoesMin = 3
	echoesFor = 10 * time.Second
	// resetsFor is the period of KeepsResetting.
	resetsFor = 10 * time.Minute
)

// rerouted records that frames to the peer now use the connection c, which is nil if there is none.
// The argument reached is true if the peer has just become reachable.
func (s *linkStats) rerouted(c *connection, reached bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c == nil {
		if !s.state.ActiveSince.IsZero() {
			s.state.Disconnects++
		}
		s.state.ActiveSince = time.Time{}
		return
	}
	if reached {
		s.state.ActiveSince = time.Now()
	}
	s.state.Incarnation, s.state.Boot, s.state.Config, s.state.URL = c.Peer.Incarnation, c.Peer.Boot, c.Peer.Config, c.URL
}

// broke records that a dialed connection has ended, although this member neither replaced it nor was refused.
func (s *linkStats) broke(process transport.Process, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.broken = &breakage{process, time.Now(), err}
}

// dialed records a successful dial of a process, and reports whether the previous dial was refused.
func (s *linkStats) dialed(process transport.Process) (wasRefused bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if b := s.broken; b != nil && b.process == process {
		s.state.Resets++
		s.state.LastReset, s.state.ResetError = b.at, b.err.Error()
		copy(s.resetAt[1:], s.resetAt[:])
		s.resetAt[0] = b.at
	}
	s.broken = nil
	wasRefused = s.state.Refusal != nil
	s.state.LastError, s.state.Refusal, s.state.RoundTrip = "", nil, 0
	s.minRoundTrip = 0
	return wasRefused
}

// failed records the reason why the peer is unreachable, and reports whether the reason has changed.
func (s *linkStats) failed(err error) (changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	changed = s.state.LastError != err.Error()
	s.state.LastError, s.state.Refusal = err.Error(), refusalOf(err)
	return changed
}

func (s *linkStats) ponged(roundTrip time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state.RoundTrip = roundTrip
	if s.minRoundTrip == 0 || roundTrip < s.minRoundTrip {
		s.minRoundTrip = roundTrip
	}
	copy(s.echoes[1:], s.echoes[:])
	s.echoes[0] = echo{time.Now(), roundTrip}
}

// networkRoundTrip returns PeerStats.NetworkRoundTrip. The caller holds mu.
func (s *linkStats) networkRoundTrip(now time.Time) time.Duration {
	if now.Sub(s.echoes[echoesMin-1].at) > echoesFor {
		return 0
	}
	shortest := s.echoes[0].roundTrip
	for _, e := range s.echoes {
		if now.Sub(e.at) <= echoesFor {
			shortest = min(shortest, e.roundTrip)
		}
	}
	return shortest
}

func (s *linkStats) shortestRoundTrip() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.minRoundTrip
}

func (s *linkStats) row(id raft.NodeID) PeerStats {
	s.mu.Lock()
	row, now := s.state, time.Now()
	row.NetworkRoundTrip = s.networkRoundTrip(now)
	row.KeepsResetting = now.Sub(s.resetAt[len(s.resetAt)-1]) <= resetsFor
	s.mu.Unlock()
	row.ID = id
	row.BytesSent, row.FramesSent = s.sent.Load(), s.framesSent.Load()
	row.BytesReceived, row.FramesReceived = s.received.Load(), s.framesReceived.Load()
	row.FramesDropped = s.dropped.Load()
	return row
}
