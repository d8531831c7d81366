package pki

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"errors"
	"slices"
)

// FindAuthority returns the authority of a key. The bundle may also have the authority's issuers and
// unrelated CAs, in any order.
func FindAuthority(bundle []*x509.Certificate, key crypto.Signer) (*Authority, error) {
	latest := slices.Clone(bundle) // a bundle can have a CA's certificate and its renewal
	slices.SortStableFunc(latest, func(a, b *x509.Certificate) int { return b.NotAfter.Compare(a.NotAfter) })
	i := slices.IndexFunc(latest, func(c *x509.Certificate) bool { return hasKey(c, key) })
	if i < 0 {
		return nil, errors.New("the key does not match the certificate")
	}
	if !latest[i].IsCA {
		return nil, errors.New("the certificate is not a CA certificate")
	}
	a := &Authority{Cert: latest[i], Key: key}
	for last := a.Cert; !Issued(last, last); {
		i := slices.IndexFunc(latest, func(c *x509.Certificate) bool { return Issued(c, last) && !slices.Contains(a.Chain(), c) })
		if i < 0 {
			break
		}
		last, a.issuers = latest[i], append(a.issuers, latest[i])
	}
	return a, nil
}

// hasKey reports whether a certificate is for a private key.
func hasKey(cert *x509.Certificate, key crypto.Signer) bool {
	public, ok := key.Public().(interface{ Equal(crypto.PublicKey) bool })
	return ok && public.Equal(cert.PublicKey)
}

// Issued reports whether ca signed cert, regardless of their dates.
func Issued(ca, cert *x509.Certificate) bool {
	return bytes.Equal(cert.RawIssuer, ca.RawSubject) && ca.CheckSignature(cert.SignatureAlgorithm, cert.RawTBSCertificate, cert.Signature) == nil
}

// Chain returns the authority's certificate, then its known issuers toward the root.
func (a *Authority) Chain() []*x509.Certificate {
	return append([]*x509.Certificate{a.Cert}, a.issuers...)
}

// intermediates returns the certificates that must accompany a leaf, for those who trust only the root.
func (a *Authority) intermediates() []*x509.Certificate {
	return slices.DeleteFunc(a.Chain(), func(c *x509.Certificate) bool { return Issued(c, c) })
}

// Refresh returns certs, with each earlier certificate of a CA in a.Chain replaced by the current one.
func (a *Authority) Refresh(certs []*x509.Certificate) []*x509.Certificate {
	certs = slices.Clone(certs)
	for _, current := range a.Chain() {
		for i, c := range certs {
			same := bytes.Equal(c.RawSubject, current.RawSubject) && bytes.Equal(c.RawSubjectPublicKeyInfo, current.RawSubjectPublicKeyInfo)
			if same && current.NotAfter.After(c.NotAfter) {
				certs[i] = current
			}
		}
	}
	return certs
}

// Encode returns certificates in PEM.
func Encode(certs []*x509.Certificate) (content []byte) {
	for _, c := range certs {
		content = append(content, encodeCert(c.Raw)...)
	}
	return content
}
