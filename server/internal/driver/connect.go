package driver

import (
	"context"
	"log/slog"
	"net"
	"net/url"
	"time"

	"github.com/holdfast-db/holdfast/server/settings"
	"github.com/holdfast-db/holdfast/transport/tcp"
)

// Connect creates the peer transport, which dials no peer before Start. The caller sets HTTP, DialTLS,
// TrackTLS, ListenTLS and Rejected in c; Connect sets the other fields.
func (m *Member) Connect(c tcp.Config) (err error) {
	c.Logger = slog.New(peerLog{m.log.Handler(), &m.driver.pauses})
	m.driver.network, err = tcp.New(m.linkConfig(c))
	return err
}

func (m *Member) linkConfig(c tcp.Config) tcp.Config {
	set := m.set
	c.Self, c.Advertise = m.hello, settings.URLStrings(set.AdvertisePeer)
	backoff := transferBackoff{election: time.Duration(set.ElectionMS) * time.Millisecond}
	c.Handler = &peerHandler{driver: m.driver, dialled: m.dialled, room: m.measureRoom, backoff: backoff}
	c.Vet, c.Refused = m.checkPeer, m.noteRefused
	c.Keys, c.VetStranger = m.keys, m.checkStranger
	c.NoRelay, c.Mark, c.Home = !set.PeerRelay, m.highWaterMark, m.home.atStart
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

// ServePeers takes ownership of the listeners for peer connections. They accept connections only after Start has
// given the transport the list of peers. The transport verifies that each listed peer isn't running on a copy of a
// member's disk, and a connection accepted before the list is set would escape that check.
func (m *Member) ServePeers(listeners []net.Listener) { m.driver.listeners = listeners }

// DialIndirect opens a connection to the peer at peerURL, if that peer is connected to this member but can't be
// dialed. Both results are nil if the caller should dial the URL itself. See tcp.Transport.DialIndirect.
func (m *Member) DialIndirect(ctx context.Context, peerURL *url.URL) (net.Conn, error) {
	return m.driver.network.DialIndirect(ctx, peerURL)
}

// Disconnect closes all peer connections.
func (m *Member) Disconnect() { m.driver.closeOnce.Do(m.driver.network.Close) }
