package driver

import (
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/server/internal/token"
	"github.com/holdfast-db/holdfast/server/settings"
)

// authState holds the data for permission checks on client requests: the users and roles as of the last applied
// change, and the authentication tokens.
type authState struct {
	view   atomic.Pointer[auth.View]
	tokens token.Keeper
	ttl    time.Duration // of simple tokens
	file   *tokenFile    // set by Open; nil unless the tokens are simple
	wake   chan struct{} // see wakeTokenFile

	certificates   bool          // the client port requires a certificate, and the peer port doesn't
	unverifiedURLs []string      // see reason.OpenPeerURLs
	warnedOf       atomic.Uint64 // 1 + the view's EnabledAt at the last warning of an open peer port
}

// defaultTokenTTL is the lifetime of an authentication token if --auth-token-ttl is 0. The value is etcd's
// default.
const defaultTokenTTL = 300 * time.Second

// openAuth reads --auth-token and the key files that it names.
func openAuth(set *settings.Settings, log *slog.Logger, lineage func() uint64) (*authState, error) {
	ttl := time.Duration(set.AuthTokenTTL) * time.Second
	if ttl <= 0 {
		ttl = defaultTokenTTL
	}
	keeper, warnings, err := token.New(set.AuthToken, ttl, lineage)
	if err != nil {
		return nil, err
	}
	for _, w := range warnings {
		log.Warn(w)
	}
	verifies := set.PeerTLS.TrustedCAFile != "" || set.PeerTLS.ClientCertAuth
	return &authState{
		tokens: keeper, ttl: ttl, wake: make(chan struct{}, 1), certificates: set.OnlyClientsNeedCertificates(),
		unverifiedURLs: reason.OpenPeerURLs(settings.URLStrings(set.ListenPeer), verifies),
	}, nil
}

// lineage returns the ID of the cluster's history, or 0 while that is unknown.
func (m *Member) lineage() uint64 {
	if r := m.published.raft.Load(); r != nil {
		return r.Lineage()
	}
	return 0
}

// authChanged implements replica.Config.AuthChanged.
func (m *Member) authChanged(view *auth.View) {
	m.auth.view.Store(view)
	m.auth.wakeTokenFile()
	m.reviewKeys()
	m.warnOpenPeerPort()
}
