package certcheck

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/tlsfiles"
)

const (
	// noticeShare is the last part of a certificate's lifetime in which its expiry is reported. Automatic issuers renew
	// earlier, usually with a third left.
	noticeShare = 12
	noticeMax   = 30 * 24 * time.Hour
	// noticeMaxCA is longer, because a new CA must reach every client.
	noticeMaxCA = 90 * 24 * time.Hour
)

// Due reports whether the certificate has expired, or expires so soon that an operator must act.
func Due(cert *x509.Certificate, now time.Time) bool {
	limit := noticeMax
	if cert.IsCA {
		limit = noticeMaxCA
	}
	return cert.NotAfter.Sub(now) < min(limit, cert.NotAfter.Sub(cert.NotBefore)/noticeShare)
}

// ByExpiry orders certificates by the end of their validity.
func ByExpiry(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }

// Expiry is a certificate whose expiry would fail new connections.
type Expiry struct {
	// Flag is the name of the flag that gives the file, Path.
	Flag, Path string
	Cert       *x509.Certificate
}

// Describe says when the certificate expires or expired.
func (e Expiry) Describe(now time.Time) string {
	name, verb := e.Path, "expires"
	if e.Cert.IsCA {
		name = fmt.Sprintf("the CA %q in %s", e.Cert.Subject, e.Path)
	}
	if now.After(e.Cert.NotAfter) {
		verb = "expired"
	}
	return fmt.Sprintf("%s %s at %s", name, verb, Date(e.Cert.NotAfter))
}

// Expiries returns the certificates in use: the member's own chains, the trusted CAs that have verified a connection
// according to verified, and the trusted CA that expires last. A bundle may keep other CAs that nobody needs.
func (p *Plane) Expiries(set *tlsfiles.Set, verified func(ca *x509.Certificate) bool) (list []Expiry) {
	needed := slices.DeleteFunc(slices.Clone(set.CAs), func(ca *x509.Certificate) bool { return !verified(ca) })
	for _, c := range p.presented(set) {
		for n, cert := range Chain(c.chain, set.CAs) {
			if n > 0 && slices.Contains(set.CAs, cert) {
				needed = append(needed, cert)
				break
			}
			list = append(list, Expiry{c.flag, c.path, cert})
		}
	}
	if len(set.CAs) > 0 {
		needed = append(needed, slices.MaxFunc(set.CAs, ByExpiry))
	}
	for _, ca := range set.CAs {
		renews := func(other *x509.Certificate) bool {
			return ByExpiry(other, ca) > 0 && bytes.Equal(other.RawSubject, ca.RawSubject) && bytes.Equal(other.RawSubjectPublicKeyInfo, ca.RawSubjectPublicKeyInfo)
		}
		if slices.Contains(needed, ca) && !slices.ContainsFunc(set.CAs, renews) {
			list = append(list, Expiry{p.flag("trusted-ca-file"), p.Files.CA, ca})
		}
	}
	return list
}
