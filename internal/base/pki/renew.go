package pki

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"fmt"
	"slices"
	"time"
)

var (
	oidCommonName = asn1.ObjectIdentifier{2, 5, 4, 3}
	oidAltNames   = asn1.ObjectIdentifier{2, 5, 29, 17}

	// These extensions describe one issuance: the subject's and the authority's key identifier, and
	// the timestamps of certificate transparency.
	ofIssuance = []string{"2.5.29.14", "2.5.29.35", "1.3.6.1.4.1.11129.2.4.2"}
	// These describe the issuer: its other names, and where to find its revocation list and certificate.
	ofIssuer = []string{"2.5.29.18", "2.5.29.31", "1.3.6.1.5.5.7.1.1"}
)

// The tags of host names and addresses in a GeneralName (RFC 5280 §4.2.1.6).
const tagDNSName, tagIPAddress = 2, 7

// Renewal describes a certificate to be signed again, for a new key.
type Renewal struct {
	Old []*x509.Certificate // the certificate, then its chain
	// OldKey is the content of the old key file, if any. It only selects the encoding of the new key.
	OldKey     []byte
	CommonName *string  // nil: unchanged
	Hosts      []string // nil: unchanged
	Valid      time.Duration
}

// Renew signs a copy of a certificate, with new dates, a new serial number and a new key of the same
// algorithm and size. The subject and the extensions are copied as bytes, so that those unknown to
// crypto/x509 survive too.
func (a *Authority) Renew(r Renewal, now time.Time) (*Pair, error) {
	old := r.Old[0]
	key, err := newKeyLike(old.PublicKey)
	if err != nil {
		return nil, err
	}
	t := template("", now, r.Valid)
	t.RawSubject, t.AuthorityKeyId = old.RawSubject, a.Cert.SubjectKeyId
	chain, outdated := a.Refresh(r.Old[1:]), ofIssuance
	if !Issued(a.Cert, old) {
		chain, outdated = a.intermediates(), slices.Concat(ofIssuance, ofIssuer)
	} else if old.CheckSignatureFrom(a.Cert) == nil { // fails for SHA-1, which must not be kept
		t.SignatureAlgorithm = old.SignatureAlgorithm
	}
	t.ExtraExtensions = slices.DeleteFunc(slices.Clone(old.Extensions), func(e pkix.Extension) bool { return slices.Contains(outdated, e.Id.String()) })
	if len(old.SubjectKeyId) > 0 {
		public, _ := x509.MarshalPKIXPublicKey(key.Public()) // supports every key of newKeyLike
		sum := sha256.Sum256(public)
		t.SubjectKeyId = sum[:20]
	}
	if r.CommonName != nil && *r.CommonName != old.Subject.CommonName {
		err = setCommonName(t, *r.CommonName)
	}
	if r.Hosts != nil && err == nil {
		err = setHosts(t, r.Hosts)
	}
	if err != nil {
		return nil, err
	}
	der, err := x509.CreateCertificate(rand.Reader, t, a.Cert, key.Public(), a.Key)
	if err != nil {
		return nil, err
	}
	private, err := encodeKeyLike(key, r.OldKey)
	return &Pair{Cert: append(encodeCert(der), Encode(chain)...), Key: private}, err
}

func newKeyLike(old crypto.PublicKey) (crypto.Signer, error) {
	switch old := old.(type) {
	case *rsa.PublicKey:
		return rsa.GenerateKey(rand.Reader, old.N.BitLen())
	case *ecdsa.PublicKey:
		return ecdsa.GenerateKey(old.Curve, rand.Reader)
	case ed25519.PublicKey:
		_, key, err := ed25519.GenerateKey(rand.Reader)
		return key, err
	}
	return nil, fmt.Errorf("the key's algorithm is not RSA, ECDSA or Ed25519, but %T", old)
}

// encodeKeyLike uses PKCS #1 or SEC 1 if the old key file does, and otherwise PKCS #8.
func encodeKeyLike(key crypto.Signer, old []byte) ([]byte, error) {
	if k, ok := key.(*rsa.PrivateKey); ok && bytes.Contains(old, []byte("BEGIN RSA PRIVATE KEY")) {
		return pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(k)}), nil
	}
	if k, ok := key.(*ecdsa.PrivateKey); ok && bytes.Contains(old, []byte("BEGIN EC PRIVATE KEY")) {
		der, err := x509.MarshalECPrivateKey(k)
		return pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}), err
	}
	return encodeKey(key)
}

// setCommonName replaces the common name in t.RawSubject, and keeps the other attributes.
func setCommonName(t *x509.Certificate, name string) (err error) {
	var old, subject pkix.RDNSequence
	if _, err := asn1.Unmarshal(t.RawSubject, &old); err != nil {
		return err
	}
	for _, set := range old {
		if set = slices.DeleteFunc(set, func(a pkix.AttributeTypeAndValue) bool { return a.Type.Equal(oidCommonName) }); len(set) > 0 {
			subject = append(subject, set)
		}
	}
	t.RawSubject, err = asn1.Marshal(append(subject, pkix.Name{CommonName: name}.ToRDNSequence()...))
	return err
}

// setHosts replaces the host names and addresses in t.ExtraExtensions, and keeps other alternative
// names, such as URIs.
func setHosts(t *x509.Certificate, hosts []string) (err error) {
	var names []asn1.RawValue
	i := slices.IndexFunc(t.ExtraExtensions, func(e pkix.Extension) bool { return e.Id.Equal(oidAltNames) })
	if i < 0 {
		i, t.ExtraExtensions = len(t.ExtraExtensions), append(t.ExtraExtensions, pkix.Extension{Id: oidAltNames})
	} else if _, err := asn1.Unmarshal(t.ExtraExtensions[i].Value, &names); err != nil {
		return err
	}
	names = slices.DeleteFunc(names, func(n asn1.RawValue) bool { return n.Tag == tagDNSName || n.Tag == tagIPAddress })
	addresses, domains := splitHosts(hosts)
	for _, name := range domains {
		names = append(names, asn1.RawValue{Class: asn1.ClassContextSpecific, Tag: tagDNSName, Bytes: []byte(name)})
	}
	for _, ip := range addresses {
		if short := ip.To4(); short != nil {
			ip = short
		}
		names = append(names, asn1.RawValue{Class: asn1.ClassContextSpecific, Tag: tagIPAddress, Bytes: ip})
	}
	t.ExtraExtensions[i].Value, err = asn1.Marshal(names)
	return err
}
