package driver

import (
	"crypto/rand"
	"path/filepath"
	"reflect"
	"sync"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/server/settings"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/peering"
)

// keyFile stores the keys with which the member keeps strangers out of its peer port. Package transport/peering has the rules.
type keyFile struct {
	fs     disk.FS
	name   string
	exists bool
	saved  peering.StoredKeys // as of the last successful SaveKeys
	failed bool               // the last SaveKeys has failed
}

// Keys returns the member's keys for the peer port. The result is nil until Open calls its start function.
func (m *Member) Keys() *peering.Keyring { return m.keys }

// loadKeys reads the key file. If the file is missing or unreadable, the member gets a new key.
func (m *Member) loadKeys(fs disk.FS) {
	name := filepath.Join(m.set.MemberDir, recovery.KeyFile)
	stored, found, err := recovery.LoadKeys(fs, m.set.MemberDir, m.set.WALDir)
	if err != nil {
		m.log.Warn("cannot read this member's peer keys; using a new key", "file", name)
	}
	config := peering.KeyConfig{Random: func(b []byte) { rand.Read(b) }, Mutex: new(sync.Mutex)}
	config.Advertised, config.Others = settings.URLStrings(m.set.AdvertisePeer), m.set.OtherPeerURLs
	config.Admit, config.Off = m.set.AdmittedPeers()
	m.keys, m.keyFile = peering.NewKeyring(config, stored), keyFile{fs: fs, name: name, exists: found || err != nil}
}

// SaveKeys stores the keys if they have changed, and logs the first of consecutive failures. Only one goroutine at a time may call it.
func (m *Member) SaveKeys() {
	f := &m.keyFile
	stored, needed := m.keys.Stored()
	if reflect.DeepEqual(stored, f.saved) || !needed && !f.exists {
		return
	}
	err := recovery.SaveNote(f.fs, f.name, stored)
	if err == nil {
		f.saved, f.exists = stored, true
	} else if !f.failed {
		m.log.Warn("cannot record the peer keys; after a restart, a peer may have to dial this member first", "error", err.Error())
	}
	f.failed = err != nil
}

// reviewKeys closes or opens the peer port to new connections. The next tick treats the open connections likewise.
func (m *Member) reviewKeys() {
	if st := m.published.raft.Load(); st != nil { // nil until Open has loaded the data
		m.keys.Review(m.protected(), m.monitor.serving.Load(), st.Config.At.Index)
	}
}

// protected reports whether the peer port must check keys. A certificate can't replace a login, because the peer
// port's CA may also sign for applications with limited roles.
func (m *Member) protected() bool { return m.auth.certificates || m.Auth().Enabled() }

func (m *Member) checkStranger(peer transport.Hello) (refusal *transport.Refusal) {
	m.withMonitor(func(r *recovery.Monitor, self recovery.Self) { refusal = r.CheckStranger(self, peer) })
	return refusal
}

// openPeerURLs returns the listen URLs at which a stranger is admitted even if authentication is enabled.
func (m *Member) openPeerURLs() []string {
	if _, anyone := m.set.AdmittedPeers(); !anyone {
		return nil
	}
	return m.auth.unverifiedURLs
}

// warnOpenPeerPort warns once per start, and again whenever authentication is enabled. A member that doesn't serve yet
// stays silent, because it may be replaying a time at which authentication was enabled.
func (m *Member) warnOpenPeerPort() {
	urls := m.openPeerURLs()
	if !m.monitor.serving.Load() || len(urls) == 0 || !m.protected() {
		return
	}
	if period := m.Auth().EnabledAt() + 1; m.auth.warnedOf.Swap(period) != period {
		m.log.Warn("the client port is protected, but the peer port is open",
			"listen-peer-urls", urls, "reason", reason.OpenPeerRisk, "action", reason.OpenPeerNext)
	}
}
