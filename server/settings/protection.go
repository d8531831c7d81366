package settings

import (
	"crypto/ed25519"
	"encoding/hex"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/health/reason"
)

// RequiresCertificates reports whether the client port keeps out other machines' clients that have no certificate. A
// plain URL on loopback beside the https URLs admits no such client. Any other plain URL admits them all.
func (s *Settings) RequiresCertificates() bool {
	verifies := s.ClientTLS.ClientCertAuth || s.ClientTLS.TrustedCAFile != ""
	secured := slices.ContainsFunc(slices.Concat(s.ListenClient, s.ListenHTTP), IsTLS)
	open := reason.OpenPeerURLs(URLStrings(s.ListenClient), verifies)
	return verifies && secured && len(open) == 0
}

// OnlyClientsNeedCertificates reports whether the client port requires a certificate, while some peer URL verifies none.
func (s *Settings) OnlyClientsNeedCertificates() bool {
	plain := slices.ContainsFunc(s.ListenPeer, func(u *url.URL) bool { return !IsTLS(u) })
	verified := !plain && (s.PeerTLS.ClientCertAuth || s.PeerTLS.TrustedCAFile != "")
	return s.RequiresCertificates() && !verified
}

// admitAnyone is the value of --peer-admit that keeps the peer port open.
const admitAnyone = "anyone"

// AdmittedPeers returns the keys in --peer-admit. anyone is true if that flag keeps the peer port open.
func (s *Settings) AdmittedPeers() (keys []string, anyone bool) {
	keys = strings.FieldsFunc(strings.ToLower(s.PeerAdmit), func(r rune) bool { return r == ',' || r == ' ' })
	return keys, slices.Contains(keys, admitAnyone)
}

func (s *Settings) checkPeerAdmit() error {
	keys, _ := s.AdmittedPeers()
	for _, key := range keys {
		if public, err := hex.DecodeString(key); key != admitAnyone && (err != nil || len(public) != ed25519.PublicKeySize) {
			return fmt.Errorf("--peer-admit: %q is not a key; give the 64 hexadecimal digits from the refused member's log, or %q", key, admitAnyone)
		}
	}
	return nil
}
