package driver

import (
	"fmt"

	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/peerkeys"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/peering"
)

const keyFileName = "peer-keys.json"

// Keys returns the member's keys for the peer port. They may be used once Open has called its start function.
func (m *Member) Keys() *peerkeys.File { return &m.keys }

// reviewKeys closes or opens the peer port to new connections. The next tickKeys treats the open connections likewise.
func (m *Member) reviewKeys() {
	var newest raft.Index
	if st := m.published.raft.Load(); st != nil { // nil while Open replays the log
		newest = st.Config.At.Index
	}
	m.keys.Use(func(ring *peering.Keyring) {
		ring.Review(m.auth.certificates || m.Auth().Enabled(), m.monitor.serving.Load(), newest)
	})
}

// tickKeys applies the changes of the keys. The caller must be running the core actor.
func (m *Member) tickKeys() {
	m.reviewKeys()
	if version := m.keys.Version(); version != m.monitor.keysVersion {
		m.monitor.keysVersion = version
		m.driver.network.ReviewKeys()
	}
}

func (m *Member) checkStranger(peer transport.Hello) (refusal *transport.Refusal) {
	m.withMonitor(func(_ *recovery.Monitor, self recovery.Self) { refusal = self.CheckStranger(peer) })
	return refusal
}

// openPeerURLs returns the listen URLs at which a stranger is admitted even if authentication is enabled.
func (m *Member) openPeerURLs() (urls []string) {
	m.keys.Use(func(ring *peering.Keyring) {
		if !ring.CanClose() {
			urls = m.auth.unverifiedURLs
		}
	})
	return urls
}

// warnOpenPeerPort warns once per start, and again whenever authentication is enabled. A member that doesn't serve yet
// stays silent, because it may be replaying a time at which authentication was enabled.
func (m *Member) warnOpenPeerPort() {
	view, urls := m.Auth(), m.openPeerURLs()
	if !m.monitor.serving.Load() || len(urls) == 0 || !view.Enabled() && !m.auth.certificates {
		return
	}
	if period := view.EnabledAt() + 1; m.auth.warnedOf.Swap(period) != period {
		var unknown string
		m.keys.Use(func(ring *peering.Keyring) { unknown = fmt.Sprint(ring.Unknown()) })
		m.log.Warn("the client port is protected, but the peer port is open",
			"listen-peer-urls", urls, "peers", unknown, "reason", reason.OpenPeerRisk, "action", reason.OpenPeerNext)
	}
}
