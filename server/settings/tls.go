package settings

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/server/internal/tlsconf"
)

// handshakeTimeout is how long a client may take to send its first bytes,
// including a TLS handshake.
const handshakeTimeout = 10 * time.Second

// HandshakeTimeout returns handshakeTimeout, unless a test sets another.
func (s *Settings) HandshakeTimeout() time.Duration {
	if s.Seams.HandshakeTimeout > 0 {
		return s.Seams.HandshakeTimeout
	}
	return handshakeTimeout
}

// TLSRules are the TLS settings that clients' and peers' connections share.
type TLSRules struct {
	Oldest, Newest uint16
	Suites         []uint16
}

func (s *Settings) parseTLS() (err error) {
	if s.TLS.Oldest, s.TLS.Newest, err = tlsconf.Versions(s.TLSMinVersion, s.TLSMaxVersion); err != nil {
		return err
	}
	if s.TLS.Suites, err = tlsconf.CipherSuites(s.CipherSuites, s.TLS.Oldest); err != nil {
		return err
	}
	if u := firstTLS(slices.Concat(s.ListenClient, s.ListenHTTP)); u != nil && !s.ClientTLS.Given() {
		return fmt.Errorf("TLS key/cert (--cert-file, --key-file) must be provided for client url %s with HTTPS scheme", u)
	}
	if u := firstTLS(s.ListenMetrics); u != nil && !s.ClientTLS.Given() {
		return errors.New("client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url")
	}
	if u := firstTLS(s.ListenPeer); u != nil && !s.PeerTLS.Given() {
		return fmt.Errorf("TLS key/cert (--peer-cert-file, --peer-key-file) must be provided for peer url %s with HTTPS scheme", u)
	}
	// The peer port needs no such rule: once clients are protected, that port admits only members, also without TLS.
	if s.ClientTLS.ClientCertAuth && firstTLS(slices.Concat(s.ListenClient, s.ListenHTTP)) == nil {
		return errors.New("--client-cert-auth is set, but no client URL has TLS, so clients would need no certificate: " +
			"use https in --listen-client-urls and --advertise-client-urls, or remove --client-cert-auth")
	}
	return errors.Join(
		s.ClientTLS.checkTrust("--", slices.Concat(s.ListenClient, s.ListenHTTP, s.ListenMetrics)),
		s.PeerTLS.checkTrust("--peer-", s.ListenPeer),
	)
}

// checkTrust refuses settings that seem to restrict the callers of TLS listeners, but admit strangers. Without a CA
// file, the system's CAs verify certificates, which is safe only with a list of names. prefix begins the flags' names.
func (t *TLS) checkTrust(prefix string, listen []*url.URL) error {
	listed := t.AllowedCN != "" || t.AllowedHostname != ""
	switch {
	case t.TrustedCAFile != "" || firstTLS(listen) == nil:
		return nil
	case t.ClientCertAuth && !listed && t.CertFile == "":
		return fmt.Errorf("%sclient-cert-auth can't verify automatic certificates, but would admit those of the system's CAs: remove that option", prefix)
	case t.ClientCertAuth && !listed:
		return fmt.Errorf("%sclient-cert-auth would admit a certificate from any of the system's CAs: set %[1]strusted-ca-file", prefix)
	case listed && !t.ClientCertAuth:
		return fmt.Errorf("the list of allowed names would have no effect, because callers need no certificate: set %strusted-ca-file", prefix)
	}
	return nil
}

// Given reports whether there is a certificate, or one is to be made.
func (t *TLS) Given() bool { return t.CertFile != "" || t.KeyFile != "" || t.Auto }

func firstTLS(urls []*url.URL) *url.URL {
	if i := slices.IndexFunc(urls, IsTLS); i >= 0 {
		return urls[i]
	}
	return nil
}
