// Package certcheck examines a member's certificates: when they expire, and whether new connections would accept them.
// A running member and the doctor command share these checks. The results are warnings, and never affect a connection.
package certcheck

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/tlsfiles"
)

// Plane describes the TLS settings for connections with clients, or with peers.
type Plane struct {
	Peer  bool
	Files tlsfiles.Files
	// URLs are the advertised URLs.
	URLs []string
	// Mutual is true if the listener requires certificates.
	Mutual bool
	// SelfMade is true for auto TLS, whose certificate nobody verifies.
	SelfMade bool
}

// presented is a certificate that the member sends in handshakes.
type presented struct {
	flag, path     string
	chain          []*x509.Certificate // the leaf is first
	listens, dials bool
}

func (p *Plane) flag(name string) string {
	if p.Peer {
		return "peer-" + name
	}
	return name
}

func (p *Plane) presented(set *tlsfiles.Set) []presented {
	if p.SelfMade {
		return nil
	}
	separate := p.Peer && p.Files.ClientCert != ""
	list := []presented{{p.flag("cert-file"), p.Files.Cert, chainOf(set.Pair), true, p.Peer && p.Mutual && !separate}}
	if separate && p.Mutual {
		list = append(list, presented{p.flag("client-cert-file"), p.Files.ClientCert, chainOf(set.Dialing), false, true})
	}
	return list
}

func chainOf(pair *tls.Certificate) []*x509.Certificate {
	chain := []*x509.Certificate{pair.Leaf}
	for _, der := range pair.Certificate[1:] {
		if cert, err := x509.ParseCertificate(der); err == nil {
			chain = append(chain, cert)
		}
	}
	return chain
}

// Check is the result of one check of a certificate.
type Check struct {
	// Name identifies the check among those of one Plane.
	Name string
	// Failure is "" if the check passed.
	Failure string
	// Certain is false if the check assumes that the other side trusts the member's own CAs, and connects to the
	// advertised URL without a proxy.
	Certain bool
}

// Checks reports whether new connections would accept the certificates in set. It ignores expiry: see [Plane.Expiries].
func (p *Plane) Checks(set *tlsfiles.Set, now time.Time) (checks []Check) {
	for _, c := range p.presented(set) {
		leaf := c.chain[0]
		check := func(name string, certain, passed bool, format string, args ...any) {
			result := Check{Name: c.flag + " " + name, Certain: certain}
			if !passed {
				result.Failure = c.path + " " + fmt.Sprintf(format, args...)
			}
			checks = append(checks, result)
		}
		check("start", true, !now.Before(leaf.NotBefore), "is not valid before %s", Date(leaf.NotBefore))
		check("serverAuth", true, !c.listens || permits(leaf, x509.ExtKeyUsageServerAuth), "lacks the extended key usage serverAuth")
		check("clientAuth", true, !c.dials || permits(leaf, x509.ExtKeyUsageClientAuth), "lacks the extended key usage clientAuth")
		check("revoked", true, !p.Peer || !set.Revoked.Has(leaf), "is revoked by %s", p.Files.CRL)
		for _, advertised := range p.URLs {
			if u, err := url.Parse(advertised); err == nil && u.Scheme == "https" && c.listens {
				check(advertised, false, leaf.VerifyHostname(u.Hostname()) == nil, "doesn't name the host of the advertised URL %s", advertised)
			}
		}
		certain, err := c.checkIntermediates(set.CAs, now)
		check("intermediates", certain, err == nil, "has an unusable intermediate CA (the issuer is %q): %v", leaf.Issuer, err)
		if set.Pool != nil && !certain {
			trusted := c.verify(set.Pool, now) == nil
			check("issuer", false, trusted, "has no valid chain to a CA in %s (the issuer is %q)", p.Files.CA, leaf.Issuer)
		}
	}
	return checks
}

// permits reports whether the certificate may be used as usage says. A certificate that lists no usage permits all.
func permits(leaf *x509.Certificate, usage x509.ExtKeyUsage) bool {
	return len(leaf.ExtKeyUsage)+len(leaf.UnknownExtKeyUsage) == 0 ||
		slices.Contains(leaf.ExtKeyUsage, usage) || slices.Contains(leaf.ExtKeyUsage, x509.ExtKeyUsageAny)
}

// Date formats the beginning or end of a certificate's validity.
func Date(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }
