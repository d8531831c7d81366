package member

import (
	"net"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/settings"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/tcp"
)

// Connect prepares the links to the other members; nothing is dialled before
// Start. The caller sets HTTP, DialTLS and Rejected in c; Connect sets the rest.
func (m *Member) Connect(c tcp.Config) (err error) {
	m.driver.network, err = tcp.New(m.linkConfig(c))
	return err
}

func (m *Member) linkConfig(c tcp.Config) tcp.Config {
	set := m.set
	c.Self, c.Advertise = m.hello(), settings.URLStrings(set.AdvertisePeer)
	c.Handler = &peerHandler{driver: m.driver, rejoins: set.Rejoin != settings.RejoinNever}
	c.Vet, c.Refused = m.vet, m.logRefused
	c.Logger = m.log
	c.ReadTimeout, c.WriteTimeout = set.RaftReadTimeout, set.RaftWriteTimeout
	c.SnapshotTimeout = set.SnapshotTimeout()
	local, wanted := set.LocalAddress()
	if wanted && local == nil {
		m.log.Warn("unable to set a member local address due to lack of suitable local addresses", "advertise-peer-urls", c.Advertise)
	}
	c.LocalAddress = local
	return c
}

// hello returns the function that makes this member's Hello for each new connection.
func (m *Member) hello() func() transport.Hello {
	id, began := m.replica.Recovered(), m.replica.Core.Status()
	nonce := m.replica.Core.Nonce()
	return func() transport.Hello {
		h := transport.Hello{
			Cluster: m.set.Cluster, From: raft.NodeID(m.set.Member),
			Incarnation: id.Incarnation, Boot: id.Boot, Nonce: nonce, Term: raft.Term(m.published.term.Load()),
		}
		st := m.published.raft.Load()
		if st == nil {
			st = &began
		}
		h.Durable.Index, h.Config = st.Persisted, st.Config.At.Index
		return h
	}
}

// ServePeers accepts the other members' connections from a listener.
func (m *Member) ServePeers(l net.Listener) error { return m.driver.network.Serve(l) }

// Disconnect ends all links.
func (m *Member) Disconnect() { m.driver.closeOnce.Do(m.driver.network.Close) }
