package tcp

import (
	"bytes"
	"crypto/rand"
	"io"
	"sync"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/peering"
)

func withKeys(c *Config, h *transport.Hello) {
	c.Keys = peering.NewKeyring(peering.KeyConfig{Random: func(b []byte) { rand.Read(b) }, Mutex: new(sync.Mutex)}, peering.StoredKeys{})
	c.Keys.Open(h.Cluster, h.From, true, false, func(raft.NodeID) bool { return false })
}

func (m *member) closePort() {
	m.config.Keys.Review(true, true, 0)
	m.ReviewKeys()
}

// A stranger may have posed as the neighbor, so the members must replace their relayed connections.
func TestClosingReplacesRelayedConnections(t *testing.T) {
	f, m, connect := trio(t, loopback, withKeys)
	f.set(m[0], m[2], true)
	f.set(m[2], m[0], true)
	connect()
	var early []*connection
	for _, dialed := range []bool{true, false} {
		var c *connection
		m[0].await("a relayed connection", func() bool {
			c = m[0].connection(3, dialed)
			return c != nil
		})
		early = append(early, c)
	}
	for _, member := range m {
		member.closePort()
	}
	m[0].await("the end of the connections that began at open ports", func() bool { return early[0].ended() && early[1].ended() })
	for _, pair := range [][2]*member{{m[0], m[2]}, {m[2], m[0]}} {
		pair[0].await("a new relayed connection", func() bool { return pair[0].connection(pair[1].id, true) != nil })
		pair[0].awaitPath(pair[1], transport.PathRelayed)
	}
	everythingReaches(t, m[0], m[2])
}

// The neighbor's port is open, and a stranger has connected to it as member 3.
func TestClosedMembersTunnelNeverReachesAStranger(t *testing.T) {
	f, m, connect := trio(t, loopback, func(c *Config, h *transport.Hello) {
		if h.From != 3 {
			withKeys(c, h)
		}
	})
	member, neighbor, impostor := m[0], m[1], m[2]
	f.set(neighbor, impostor, true)
	neighbor.config.Keys.Review(false, true, 0) // a member that serves unprotected clients follows no peer in closing
	connect()
	member.awaitPath(neighbor, transport.PathDirect)
	neighbor.awaitPath(member, transport.PathDirect)
	neighbor.await("the stranger", func() bool { return neighbor.connection(3, false) != nil })
	through := func() string {
		conn, err := member.dialRelayed(t.Context(), 3, 2)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		io.WriteString(conn, "GET /\n")
		got, _ := io.ReadAll(conn)
		return string(got)
	}
	if got := through(); got != "3 got GET /\n" {
		t.Fatalf("while the port is open: %q", got)
	}
	member.peers(member, neighbor)
	member.closePort()
	if got := through(); got != "" {
		t.Errorf("after the closing: %q", got)
	}
}

// The leader can dial no peer, and has yet to close its port. It must still reach its closed peers.
func TestOpenMemberSendsSnapshotsToClosedPeers(t *testing.T) {
	f, m, connect := trio(t, loopback, withKeys)
	for _, pair := range [][2]int{{0, 1}, {0, 2}} {
		f.set(m[pair[0]], m[pair[1]], true)
	}
	connect()
	m[0].config.Keys.Review(false, true, 0) // a member that serves unprotected clients follows no peer in closing
	m[1].closePort()
	m[0].awaitPath(m[1], transport.PathInbound)
	everythingReaches(t, m[0], m[1])
	if m[0].config.Keys.Closed() {
		t.Error("the member has closed its port")
	}
}

func TestClosingVoidsAStrangersSnapshot(t *testing.T) {
	for _, chunks := range []int{1, 3} {
		stranger, b := start(t, 1, loopback), start(t, 2, loopback, withKeys)
		sink := &memorySink{write: func(int) error { b.config.Keys.Review(true, true, 0); return nil }}
		b.onSnapshot = func(raft.NodeID, SnapshotOffer) (SnapshotSink, error) { return sink, nil }
		stranger.peers(b)
		offer, data := snapshot(chunks * chunkBytesMax)
		err := stranger.SendSnapshot(t.Context(), 2, offer, bytes.NewReader(data))
		sink.mu.Lock()
		if err == nil || sink.committed || len(sink.data) > chunkBytesMax {
			t.Errorf("%d chunks: wrote %d bytes, committed %t, error %v", chunks, len(sink.data), sink.committed, err)
		}
		sink.mu.Unlock()
	}
}

// A transfer with a high term blocks the leader's transfer, and a slow sender may never complete a chunk.
func TestClosingEndsAStrangersStalledSnapshot(t *testing.T) {
	stranger, b := start(t, 1, loopback), start(t, 2, loopback, withKeys)
	b.onSnapshot = func(raft.NodeID, SnapshotOffer) (SnapshotSink, error) { return &memorySink{}, nil }
	c, err := stranger.open(t.Context(), 2, b.url, forSnapshot)
	if err != nil {
		t.Fatal(err)
	}
	defer c.stream.hangUp()
	offer, _ := snapshot(10)
	if err := c.stream.send(transport.AppendFrame(nil, transport.KindSnapshot, appendOffer(nil, offer))); err != nil {
		t.Fatal(err)
	}
	if _, err := c.stream.reader.NextOf(transport.KindSnapshot); err != nil { // the offer is accepted
		t.Fatal(err)
	}
	b.closePort()
	b.await("the end of the transfer", func() bool {
		b.inbounds.mu.Lock()
		defer b.inbounds.mu.Unlock()
		return len(b.inbounds.receiving) == 0
	})
}

// A Refusal can stop a member, so only a trusted process may send it.
func TestRefusalCountsOnlyAtAListedURL(t *testing.T) {
	removes := func(c *Config, _ *transport.Hello) {
		c.Vet = func(transport.Hello) *transport.Refusal { return &transport.Refusal{Code: transport.RefusedRemoved} }
	}
	for _, options := range [][]option{{removes}, {removes, withKeys}} {
		a, b := start(t, 1, loopback, withKeys), start(t, 2, loopback, options...)
		a.closePort()
		if _, err := a.open(t.Context(), 2, b.url, forFrames); err == nil || refusalOf(err) != nil {
			t.Errorf("at an unlisted URL: %v", err)
		}
		a.peers(b)
		if _, err := a.open(t.Context(), 2, b.url, forFrames); !removedBy(err) {
			t.Errorf("at a listed URL: %v", err)
		}
	}
}
