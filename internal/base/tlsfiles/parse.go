package tlsfiles

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// ErrIncomplete means that a file has both usable and unusable blocks. A function that returns
// ErrIncomplete also returns the usable blocks.
var ErrIncomplete = errors.New("a part of the file is not in use")

// ReadCertificates returns the certificates of a file, in their order. It ignores keys and
// revocation lists. Any other unusable block is an error, which may be ErrIncomplete.
func ReadCertificates(path string) ([]*x509.Certificate, error) {
	return read(path, fileBytesMax, func(content []byte) ([]*x509.Certificate, error) { return parseCertificates(content, false) })
}

// ReadKey returns the first private key of a file.
func ReadKey(path string) (crypto.Signer, error) { return read(path, fileBytesMax, parseKey) }

// ReadFile returns the unparsed content of a certificate's or key's file, within the limits of ReadCertificates.
func ReadFile(path string) ([]byte, error) {
	return read(path, fileBytesMax, func(content []byte) ([]byte, error) { return content, nil })
}

func read[V any](path string, bytesMax int64, parse func([]byte) (V, error)) (V, error) {
	f := file{path: path, bytesMax: bytesMax}
	f.refresh()
	return parseFile(&f, "file", parse)
}

// parseFile adds the file's role and path to an error.
func parseFile[V any](f *file, role string, parse func([]byte) (V, error)) (v V, err error) {
	if err = f.err; err == nil {
		v, err = parse(f.content)
	}
	if err != nil {
		err = fmt.Errorf("%s %s: %w", role, f.path, err)
	}
	return v, err
}

// outcome returns the error for a file with found usable objects, and a fault for each unusable block.
func outcome(object string, found int, faults []error) error {
	switch {
	case found == 0 && len(faults) == 0:
		return fmt.Errorf("contains no PEM %s", object)
	case found == 0:
		return fmt.Errorf("contains no PEM %s that is usable: %w", object, faults[0])
	case len(faults) == 1:
		return fmt.Errorf("%w: %w", ErrIncomplete, faults[0])
	case len(faults) > 1:
		return fmt.Errorf("%w: %w (first of %d unusable blocks)", ErrIncomplete, faults[0], len(faults))
	}
	return nil
}

// parseForEitherSide reads the chain of a key, which may be a server's or a client's.
func parseForEitherSide(content []byte) ([]*x509.Certificate, error) {
	certs, err := parseCertificates(content, false)
	if err != nil {
		if forClients, err := parseCertificates(content, true); err == nil {
			return forClients, nil
		}
	}
	return certs, err
}

// parseCertificates returns no certificate if strict is set and a standard block is invalid. strict is for a listener's CAs.
func parseCertificates(content []byte, strict bool) (certs []*x509.Certificate, err error) {
	standard := standardIn(content)
	var faults []error
	for _, b := range splitBlocks(content) {
		if b.is("KEY", "PARAMETERS", "CRL", "REQUEST") {
			continue
		}
		found, err := b.certificates(strict)
		if err != nil && strict && b.label == "CERTIFICATE" && standard(b) {
			return nil, b.fault(err)
		}
		if err != nil {
			faults = append(faults, b.fault(err))
		}
		certs = append(certs, found...)
	}
	return certs, outcome("certificate", len(certs), faults)
}

func (b block) certificates(forClients bool) ([]*x509.Certificate, error) {
	var pkcs7 struct { // RFC 2315 §9.1; Windows also labels it CERTIFICATE
		Type   asn1.ObjectIdentifier
		Signed struct {
			Version          int
			Digests, Content asn1.RawValue
			Certificates     asn1.RawValue `asn1:"tag:0"`
		} `asn1:"explicit,tag:0"`
	}
	var pkcs12 struct{ Version int }
	switch {
	case b.err != nil:
		return nil, b.err
	case b.label == "TRUSTED CERTIFICATE":
		return parseTrusted(b.der, forClients)
	case !slices.Contains([]string{"", "CERTIFICATE", "X509 CERTIFICATE", "PKCS7"}, b.label):
		return nil, fmt.Errorf("unknown PEM label %.40q", b.label)
	case decodes(b.der, &pkcs7):
		return x509.ParseCertificates(pkcs7.Signed.Certificates.Bytes)
	case decodes(b.der, &pkcs12) && pkcs12.Version == 3:
		return nil, errors.New("PKCS #12 is not supported: convert the file with openssl pkcs12 -nodes")
	case len(b.der) == 0:
		return nil, errors.New("the PEM block is empty")
	}
	return x509.ParseCertificates(b.der)
}

func decodes(der []byte, into any) bool {
	_, err := asn1.Unmarshal(der, into)
	return err == nil
}

// parseTrusted reads OpenSSL's certificate with trust settings. System bundles also use this format
// for distrusted CAs, so the settings must permit the verification of clients, or else of servers.
func parseTrusted(der []byte, forClients bool) ([]*x509.Certificate, error) {
	var cert asn1.RawValue
	var settings struct {
		Trust  []asn1.ObjectIdentifier `asn1:"optional"`
		Reject []asn1.ObjectIdentifier `asn1:"optional,tag:0"`
	}
	rest, err := asn1.Unmarshal(der, &cert)
	if err == nil && len(rest) > 0 {
		_, err = asn1.Unmarshal(rest, &settings)
	}
	if err != nil {
		return nil, err
	}
	const anyUsage = "2.5.29.37.0"
	usage, role := "1.3.6.1.5.5.7.3.1", "servers"
	if forClients {
		usage, role = "1.3.6.1.5.5.7.3.2", "clients"
	}
	forTLS := func(use asn1.ObjectIdentifier) bool { return use.String() == usage || use.String() == anyUsage }
	if slices.ContainsFunc(settings.Reject, forTLS) || len(settings.Trust) > 0 && !slices.ContainsFunc(settings.Trust, forTLS) {
		return nil, errors.New("the certificate's trust settings exclude TLS " + role)
	}
	return x509.ParseCertificates(cert.FullBytes)
}

func parseKey(content []byte) (crypto.Signer, error) {
	var faults []error
	for _, b := range splitBlocks(content) {
		if b.label != "" && !b.is("PRIVATE KEY") {
			continue
		}
		if b.is("ENCRYPTED PRIVATE KEY") {
			b.err = errEncrypted
		}
		if b.err == nil {
			if key, err := x509.ParsePKCS1PrivateKey(b.der); err == nil {
				return key, nil
			}
			if key, err := x509.ParseECPrivateKey(b.der); err == nil {
				return key, nil
			}
			key, err := x509.ParsePKCS8PrivateKey(b.der)
			if signer, ok := key.(crypto.Signer); ok && err == nil {
				return signer, nil
			}
		}
		faults = append(faults, b.fault(cmp.Or(b.err, errors.New("not an RSA, ECDSA or Ed25519 key in PKCS #1, PKCS #8 or SEC 1"))))
	}
	return nil, outcome("private key", 0, faults)
}

// newPair puts the key's certificate first, because exports of a chain have no fixed order. It
// returns nil if the key has no certificate.
func newPair(chain []*x509.Certificate, key crypto.Signer) *tls.Certificate {
	public := key.Public().(interface{ Equal(crypto.PublicKey) bool })
	for i, leaf := range chain {
		if public.Equal(leaf.PublicKey) && (i == 0 || !leaf.IsCA) {
			pair := &tls.Certificate{PrivateKey: key, Leaf: leaf}
			for _, cert := range slices.Concat(chain[i:i+1], chain[:i], chain[i+1:]) {
				pair.Certificate = append(pair.Certificate, cert.Raw)
			}
			return pair
		}
	}
	return nil
}

// Revocations are the entries of one or more revocation lists.
type Revocations struct {
	NextUpdate time.Time // the earliest of all lists; zero if no list has one
	entries    map[certificateID]bool
}

// certificateID identifies a certificate (RFC 5280 §4.1.2.2).
type certificateID struct{ issuer, serial string }

// canonicalName ignores the encoding, letter case and spacing of a name (RFC 5280 §7.1). It also ignores the order of the
// attributes, and rare attributes such as an email address, because x509.Certificate.CreateCRL doesn't preserve them.
func canonicalName(name pkix.Name) string {
	var attributes []string
	for _, a := range slices.Concat(name.ToRDNSequence()...) {
		text := fmt.Sprintf("%v=%v", a.Type, a.Value)
		attributes = append(attributes, strings.ToLower(strings.Join(strings.Fields(text), "")))
	}
	slices.Sort(attributes)
	return strings.Join(attributes, " ")
}

// Has reports whether the certificate's issuer has revoked the certificate. A nil Revocations has no certificate.
func (r *Revocations) Has(cert *x509.Certificate) bool {
	return r != nil && r.entries[certificateID{canonicalName(cert.Issuer), string(cert.SerialNumber.Bytes())}]
}

// parseRevocations skips no damaged block, because the certificates that the block lists would be accepted.
func parseRevocations(content []byte, cas ...*x509.Certificate) (*Revocations, error) {
	r, lists := &Revocations{entries: map[certificateID]bool{}}, 0
	for _, b := range splitBlocks(content) {
		if b.is("CERTIFICATE", "KEY") {
			continue
		}
		if err := cmp.Or(b.err, r.add(b.der, cas)); err != nil {
			return nil, b.fault(err)
		}
		lists++
	}
	if lists == 0 {
		return nil, errors.New("contains no PEM revocation list")
	}
	return r, nil
}

// certificateIssuer is the extension that names the issuer of an entry and of the following entries (RFC 5280 §5.3.3).
var certificateIssuer = asn1.ObjectIdentifier{2, 5, 29, 29}

// add adds the entries of one list.
func (r *Revocations) add(der []byte, cas []*x509.Certificate) error {
	list, err := x509.ParseRevocationList(asVersion2(der))
	if err != nil {
		return err
	}
	var original struct{ Signed asn1.RawValue }
	if decodes(der, &original) {
		list.RawTBSRevocationList = original.Signed.FullBytes // without the field that asVersion2 inserts
	}
	if err := checkSignature(list, cas); err != nil {
		return err
	}
	issuer := canonicalName(list.Issuer)
	for _, entry := range list.RevokedCertificateEntries {
		if i := slices.IndexFunc(entry.Extensions, func(e pkix.Extension) bool { return e.Id.Equal(certificateIssuer) }); i >= 0 {
			var names struct {
				Directory pkix.RDNSequence `asn1:"explicit,tag:4"`
			}
			if !decodes(entry.Extensions[i].Value, &names) {
				return fmt.Errorf("the entry for the serial number %x doesn't name its issuer by a distinguished name", entry.SerialNumber)
			}
			var name pkix.Name
			name.FillFromRDNSequence(&names.Directory)
			issuer = canonicalName(name)
		}
		r.entries[certificateID{issuer, string(entry.SerialNumber.Bytes())}] = true
	}
	if next := list.NextUpdate; !next.IsZero() && (r.NextUpdate.IsZero() || next.Before(r.NextUpdate)) {
		r.NextUpdate = next
	}
	return nil
}

// checkSignature detects damage, such as a changed serial number. It accepts a list whose issuer isn't among cas, and
// a signature that crypto/x509 can't verify. Unlike RevocationList.CheckSignatureFrom, it demands no key usage.
func checkSignature(list *x509.RevocationList, cas []*x509.Certificate) (fault error) {
	for _, ca := range cas {
		if !namesIssuer(list, ca) {
			continue
		}
		if key, ok := ca.PublicKey.(*rsa.PublicKey); ok && key.N.BitLen() < 1024 { // crypto/rsa refuses such keys
			return nil
		}
		err := ca.CheckSignature(list.SignatureAlgorithm, list.RawTBSRevocationList, list.Signature)
		if err == nil || errors.Is(err, x509.ErrUnsupportedAlgorithm) || errors.As(err, new(x509.InsecureAlgorithmError)) {
			return nil
		}
		fault = fmt.Errorf("the list is damaged, or is from another CA with the name %q (%w): replace it with the trusted CA's current list", ca.Subject, err)
	}
	return fault
}

// namesIssuer prefers the key identifier, which tells CAs of one name apart, and survives damage to the issuer's name.
func namesIssuer(list *x509.RevocationList, ca *x509.Certificate) bool {
	if len(list.AuthorityKeyId) > 0 && len(ca.SubjectKeyId) > 0 {
		return bytes.Equal(list.AuthorityKeyId, ca.SubjectKeyId)
	}
	return canonicalName(list.Issuer) == canonicalName(ca.Subject)
}

// asVersion2 inserts the version field that a list of version 1 lacks (RFC 5280 §5.1), because
// crypto/x509 reads only version 2.
func asVersion2(der []byte) []byte {
	var list struct{ Signed, Algorithm, Signature asn1.RawValue }
	if !decodes(der, &list) || len(list.Signed.Bytes) == 0 || list.Signed.Bytes[0] == asn1.TagInteger {
		return der
	}
	list.Signed.FullBytes, list.Signed.Bytes = nil, slices.Concat([]byte{asn1.TagInteger, 1, 1}, list.Signed.Bytes)
	der, _ = asn1.Marshal(list) // raw values always encode
	return der
}
