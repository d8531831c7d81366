package certcheck

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"
)

// chainMax ends the search for issuers among CAs that sign each other.
const chainMax = 8

// Chain returns the leaf sent[0] and its issuers, up to the first trusted CA. It omits the spare certificates in sent.
func Chain(sent, trusted []*x509.Certificate) (chain []*x509.Certificate) {
	for cert := sent[0]; cert != nil && len(chain) < chainMax; cert = issuerOf(cert, sent[1:], trusted) {
		chain = append(chain, cert)
		if slices.Contains(trusted, cert) {
			break
		}
	}
	return chain
}

// issuerOf returns the issuer of cert that expires last, or nil if cert is a root or its issuer is not among the candidates.
func issuerOf(cert *x509.Certificate, sent, trusted []*x509.Certificate) (issuer *x509.Certificate) {
	for _, c := range slices.Concat(trusted, sent) {
		later := issuer == nil || ByExpiry(c, issuer) > 0
		if later && !c.Equal(cert) && bytes.Equal(c.RawSubject, cert.RawIssuer) && cert.CheckSignatureFrom(c) == nil {
			issuer = c
		}
	}
	return issuer
}

// LongestLived returns the chain that stays valid longest, among the verified chains of a handshake.
func LongestLived(chains [][]*x509.Certificate) []*x509.Certificate {
	return slices.MaxFunc(chains, func(a, b []*x509.Certificate) int {
		return ByExpiry(slices.MinFunc(a, ByExpiry), slices.MinFunc(b, ByExpiry))
	})
}

// checkIntermediates verifies the chain as if the other side trusted its topmost intermediate CA, as well as the member's
// own CAs. A wrong signature is no certain failure, because the other side may know the real issuer.
func (c *presented) checkIntermediates(trusted []*x509.Certificate, now time.Time) (certain bool, err error) {
	roots := x509.NewCertPool()
	for _, ca := range trusted {
		roots.AddCert(ca)
	}
	for _, cert := range c.chain {
		isIntermediateAbove := func(ca *x509.Certificate) bool {
			return bytes.Equal(ca.RawSubject, cert.RawIssuer) && !bytes.Equal(ca.RawSubject, ca.RawIssuer)
		}
		if !slices.ContainsFunc(c.chain[1:], isIntermediateAbove) {
			if cert == c.chain[0] {
				return false, nil
			}
			roots.AddCert(cert)
		}
	}
	err = c.verify(roots, now)
	return err != nil && !errors.As(err, new(x509.UnknownAuthorityError)), err
}

// verify returns an error unless a chain to one of the roots permits each use of the certificate. Expiry, and the leaf's own
// dates and usages, are reported elsewhere. The error doesn't change with the time, so that a member logs the error once.
func (c *presented) verify(roots *x509.CertPool, now time.Time) error {
	leaf := c.chain[0]
	o := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool(), CurrentTime: now}
	for _, cert := range c.chain[1:] {
		o.Intermediates.AddCert(cert)
	}
	for _, use := range []struct {
		needed bool
		usage  x509.ExtKeyUsage
		name   string
	}{{c.listens, x509.ExtKeyUsageServerAuth, "serverAuth"}, {c.dials, x509.ExtKeyUsageClientAuth, "clientAuth"}} {
		if !use.needed {
			continue
		}
		o.KeyUsages = []x509.ExtKeyUsage{use.usage}
		_, err := leaf.Verify(o)
		var invalid x509.CertificateInvalidError
		switch {
		case err == nil:
		case !errors.As(err, &invalid), invalid.Reason != x509.Expired && invalid.Reason != x509.IncompatibleUsage:
			return err
		case invalid.Reason == x509.IncompatibleUsage && permits(leaf, use.usage):
			return fmt.Errorf("a CA lacks the extended key usage %s", use.name)
		case invalid.Cert != leaf && now.Before(invalid.Cert.NotBefore):
			return fmt.Errorf("%q is not valid before %s", invalid.Cert.Subject, Date(invalid.Cert.NotBefore))
		}
	}
	return nil
}
