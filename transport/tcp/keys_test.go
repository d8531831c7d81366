package tcp

import (
	"bytes"
	"crypto/rand"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/peering"
)

func withKeys(c *Config, h *transport.Hello) {
	ring := peering.NewKeyring(peering.KeyConfig{Random: func(b []byte) { rand.Read(b) }}, peering.StoredKeys{})
	ring.Open(h.Cluster, h.From, raft.Configuration{}, false, func(raft.NodeID) bool { return false })
	c.Keys = NewKeys(ring)
}

// closePort closes the port of a member that lists no peer yet.
func (m *member) closePort() {
	m.config.Keys.Use(func(ring *peering.Keyring) { ring.Review(true, true, 0) })
}

func TestClosingVoidsAStrangersSnapshot(t *testing.T) {
	stranger, b := start(t, 1, loopback), start(t, 2, loopback, withKeys)
	sink := &memorySink{write: func(int) error { b.closePort(); return nil }}
	b.onSnapshot = func(raft.NodeID, SnapshotOffer) (SnapshotSink, error) { return sink, nil }
	stranger.peers(b)
	offer, data := snapshot(10)
	if err := stranger.SendSnapshot(t.Context(), 2, offer, bytes.NewReader(data)); err == nil || sink.committed {
		t.Errorf("committed %t, error %v", sink.committed, err)
	}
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
