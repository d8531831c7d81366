package member

import (
	"context"
	"net"
	"net/url"

	"github.com/holdfast-db/holdfast/server/internal/settings"
	"github.com/holdfast-db/holdfast/transport/tcp"
)

// Connect prepares the links to the other members; nothing is dialled before
// Start. The caller sets HTTP, DialTLS, ListenTLS and Rejected in c; Connect sets the rest.
func (m *Member) Connect(c tcp.Config) (err error) {
	m.driver.network, err = tcp.New(m.linkConfig(c))
	return err
}

func (m *Member) linkConfig(c tcp.Config) tcp.Config {
	set := m.set
	c.Self, c.Advertise = m.hello, settings.URLStrings(set.AdvertisePeer)
	c.Handler = &peerHandler{driver: m.driver, dialled: m.dialled}
	c.Vet, c.Refused = m.vet, m.noteRefused
	c.Logger, c.NoRelay, c.Mark = m.log, !set.PeerRelay, m.peerMark
	if c.Vouched = set.VouchPeerURL != ""; c.Vouched {
		m.log.Warn("--vouch-peer-url is set, so peers count this process without checking for a copy of its data directory; remove the flag once they can dial this member at its listed URL")
	}
	c.ReadTimeout, c.WriteTimeout = set.RaftReadTimeout, set.RaftWriteTimeout
	c.SnapshotTimeout = set.SnapshotTimeout()
	local, wanted := set.LocalAddress()
	if wanted && local == nil {
		m.log.Warn("unable to set a member local address due to lack of suitable local addresses", "advertise-peer-urls", c.Advertise)
	}
	c.LocalAddress, c.Dial = local, set.Seams.DialPeer
	return c
}

// ServePeers takes over the listeners for other members. They accept connections from Start on, when the
// address book is set: a peer outside the address book would be spared the check for copies.
func (m *Member) ServePeers(listeners []net.Listener) { m.driver.listeners = listeners }

// DialIndirect is tcp.Transport.DialIndirect.
func (m *Member) DialIndirect(ctx context.Context, peerURL *url.URL) (net.Conn, error) {
	return m.driver.network.DialIndirect(ctx, peerURL)
}

// Disconnect ends all links.
func (m *Member) Disconnect() { m.driver.closeOnce.Do(m.driver.network.Close) }
