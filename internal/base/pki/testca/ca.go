// Package testca issues certificates for the members and clients of a test cluster, and can replace
// them while the cluster runs.
package testca

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/pki"
)

// validity outlasts any run.
const validity = 30 * 24 * time.Hour

// The files that Write makes, named from the member's folder on.
const (
	ServerCert = "tls/server.crt"
	PeerCert   = "tls/peer.crt" // for clients, too: it proves that its holder is a server and a client
	PeerKey    = "tls/peer.key"
	TrustedCAs = "tls/ca.crt"

	serverKey = "tls/server.key"
	revoked   = "tls/revoked.crl"
)

// Args are the flags of a member that shows the certificates of its files to peers and clients, and demands one of each.
func Args() []string {
	return []string{
		"--cert-file=" + ServerCert, "--key-file=" + serverKey,
		"--client-cert-auth", "--trusted-ca-file=" + TrustedCAs, "--client-crl-file=" + revoked,
		"--peer-cert-file=" + PeerCert, "--peer-key-file=" + PeerKey,
		"--peer-client-cert-auth", "--peer-trusted-ca-file=" + TrustedCAs, "--peer-crl-file=" + revoked,
	}
}

// CA issues certificates to members and clients, from one authority after the other. Members read theirs from files,
// which are replaced while they run; clients take theirs from the CA at each handshake. Methods may be called from
// several goroutines.
type CA struct {
	mu      sync.Mutex
	issuer  *pki.Authority
	made    int              // authorities so far
	trusted []*pki.Authority // by members and clients, oldest first; the issuer is among them
	revoked []*x509.Certificate
	clients map[string]*tls.Certificate // by common name
}

// New makes a CA with its first authority.
func New() (*CA, error) {
	ca := &CA{clients: map[string]*tls.Certificate{}}
	return ca, ca.AddAuthority()
}

// AddAuthority makes an authority that issues from then on and is trusted besides the earlier ones.
func (ca *CA) AddAuthority() error {
	ca.mu.Lock()
	defer ca.mu.Unlock()
	ca.made++
	a, err := pki.NewAuthority(fmt.Sprintf("authority %d", ca.made), time.Now(), validity)
	if err != nil {
		return err
	}
	ca.issuer, ca.trusted = a, append(ca.trusted, a)
	return nil
}

// DropOldAuthorities leaves only the authority that issues. A member goes by that after the next Write for it.
func (ca *CA) DropOldAuthorities() {
	ca.mu.Lock()
	defer ca.mu.Unlock()
	ca.trusted = []*pki.Authority{ca.issuer}
}

// Revoke puts a certificate on the revocation list. A member goes by that after the next Write for it.
func (ca *CA) Revoke(cert *tls.Certificate) {
	ca.mu.Lock()
	defer ca.mu.Unlock()
	ca.revoked = append(ca.revoked, cert.Leaf)
}

// Write replaces the files of the member that has this folder and listens on this host: the trusted authorities, the
// revocation list and, with newPairs, the member's own certificates and keys, from the authority that issues.
func (ca *CA) Write(dir, host string, newPairs bool) error {
	ca.mu.Lock()
	defer ca.mu.Unlock()
	if err := os.MkdirAll(filepath.Join(dir, filepath.Dir(TrustedCAs)), 0o700); err != nil {
		return err
	}
	if err := ca.writeTrust(dir); err != nil || !newPairs {
		return err
	}
	hosts := []string{host, "localhost"}
	for _, one := range []struct {
		cert, key string
		request   pki.Request
	}{
		{ServerCert, serverKey, pki.Request{CommonName: "server", Hosts: hosts, Server: true, Valid: validity}},
		{PeerCert, PeerKey, pki.Request{CommonName: "peer", Hosts: hosts, Server: true, Client: true, Valid: validity}},
	} {
		pair, err := ca.issuer.Issue(one.request, time.Now())
		if err != nil {
			return err
		}
		if err := pair.Write(filepath.Join(dir, one.cert), filepath.Join(dir, one.key)); err != nil {
			return err
		}
	}
	return nil
}

func (ca *CA) writeTrust(dir string) error {
	var bundle []byte
	for _, a := range ca.trusted {
		pair, err := a.Pair()
		if err != nil {
			return err
		}
		bundle = append(bundle, pair.Cert...)
	}
	list, err := ca.issuer.Revoke(ca.revoked, time.Now(), validity)
	if err != nil {
		return err
	}
	if err := pki.Replace(filepath.Join(dir, revoked), list, 0o644); err != nil {
		return err
	}
	return pki.Replace(filepath.Join(dir, TrustedCAs), bundle, 0o644)
}

// IssueClient gives the client with this common name a new certificate, and returns the one that it replaces, nil for
// the first.
func (ca *CA) IssueClient(commonName string) (old *tls.Certificate, err error) {
	ca.mu.Lock()
	defer ca.mu.Unlock()
	pair, err := ca.issuer.Issue(pki.Request{CommonName: commonName, Client: true, Valid: validity}, time.Now())
	if err != nil {
		return nil, err
	}
	cert, err := tls.X509KeyPair(pair.Cert, pair.Key)
	if err != nil {
		return nil, err
	}
	old = ca.clients[commonName]
	ca.clients[commonName] = &cert
	return old, nil
}

// Client returns the TLS configuration of the client with this common name. Each handshake uses the client's newest
// certificate, and the authorities that are trusted at that time.
func (ca *CA) Client(commonName string) *tls.Config {
	return ca.config(func() *tls.Certificate {
		ca.mu.Lock()
		defer ca.mu.Unlock()
		return ca.clients[commonName]
	})
}

// ClientWith returns the TLS configuration of a client with this certificate, which may be revoked or replaced.
func (ca *CA) ClientWith(cert *tls.Certificate) *tls.Config {
	return ca.config(func() *tls.Certificate { return cert })
}

// config verifies the chain itself: the RootCAs of crypto/tls can't change.
func (ca *CA) config(certificate func() *tls.Certificate) *tls.Config {
	return &tls.Config{
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return certificate(), nil },
		InsecureSkipVerify:   true, // VerifyConnection does it
		VerifyConnection:     ca.verify,
	}
}

func (ca *CA) verify(s tls.ConnectionState) error {
	roots := x509.NewCertPool()
	ca.mu.Lock()
	for _, a := range ca.trusted {
		roots.AddCert(a.Cert)
	}
	ca.mu.Unlock()
	_, err := s.PeerCertificates[0].Verify(x509.VerifyOptions{DNSName: s.ServerName, Roots: roots})
	return err
}
