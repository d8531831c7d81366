package tlsconf

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/tlsfiles"
)

// numbered is a certificate with a chosen serial number. "openssl ca" numbers the certificates of every CA from 1000.
type numbered struct {
	*x509.Certificate
	key ed25519.PrivateKey
}

// issueNumbered returns a self-signed certificate if issuer is nil. The subject has two units, in another order than DER
// gives them in one set, as x509.Certificate.CreateCRL writes them.
func issueNumbered(t *testing.T, issuer *numbered, name string, serial int64) *numbered {
	public, key, _ := ed25519.GenerateKey(nil) // never fails
	unit := asn1.ObjectIdentifier{2, 5, 4, 11}
	units := []pkix.AttributeTypeAndValue{{Type: unit, Value: "Platform"}, {Type: unit, Value: "IT"}}
	c := &numbered{key: key, Certificate: &x509.Certificate{
		Subject: pkix.Name{CommonName: name, ExtraNames: units}, SerialNumber: big.NewInt(serial), NotAfter: time.Now().Add(year),
		IsCA: strings.HasSuffix(name, "CA"), BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}}
	if issuer == nil {
		issuer = c
	}
	der, err := x509.CreateCertificate(rand.Reader, c.Certificate, issuer.Certificate, public, issuer.key)
	if err == nil {
		c.Certificate, err = x509.ParseCertificate(der)
	}
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// list returns the CA's revocation list with one entry.
func (c *numbered) list(t *testing.T, serial int64, extensions ...pkix.Extension) []byte {
	entry := x509.RevocationListEntry{SerialNumber: big.NewInt(serial), RevocationTime: time.Now(), ExtraExtensions: extensions}
	template := &x509.RevocationList{Number: big.NewInt(1), NextUpdate: time.Now().Add(year), RevokedCertificateEntries: []x509.RevocationListEntry{entry}}
	der, err := x509.CreateRevocationList(rand.Reader, template, c.Certificate, c.key)
	if err != nil {
		t.Fatal(err)
	}
	return der
}

// spelled returns the CA with another form of its name.
func (c numbered) spelled(name pkix.Name) *numbered {
	c.Certificate = new(*c.Certificate)
	c.Subject, c.RawSubject = name, nil
	return &c
}

func TestRevocationByIssuerAndSerial(t *testing.T) {
	root := issueNumbered(t, nil, "root CA", 1)
	issuing := issueNumbered(t, root, "issuing CA", 1000)
	retired, billing := issueNumbered(t, issuing, "retired", 1000), issueNumbered(t, issuing, "billing", 1001)
	names, _ := asn1.Marshal([]asn1.RawValue{{Class: asn1.ClassContextSpecific, Tag: 4, IsCompound: true, Bytes: issuing.RawSubject}})
	ofIssuing := pkix.Extension{Id: asn1.ObjectIdentifier{2, 5, 29, 29}, Critical: true, Value: names}
	h := newTestCA(t)
	files := h.issue("here", year)
	files.CA, files.CRL = h.path("trusted.der"), h.path("list.der")
	for name, c := range map[string]struct {
		list    []byte
		sent    []*numbered
		revoked bool
	}{
		"the listed client":                    {issuing.list(t, 1000), []*numbered{retired, issuing}, true},
		"its CA has the listed serial number":  {issuing.list(t, 1000), []*numbered{billing, issuing}, false},
		"another CA lists its serial number":   {root.list(t, 1001), []*numbered{billing, issuing}, false},
		"a revoked certificate in no chain":    {issuing.list(t, 1000), []*numbered{billing, retired}, false},
		"its CA is revoked":                    {root.list(t, 1000), []*numbered{billing, issuing}, true},
		"its CA is revoked, and is not sent":   {root.list(t, 1000), []*numbered{billing}, true},
		"the list spells the name differently": {issuing.spelled(pkix.Name{CommonName: "Issuing  ca", OrganizationalUnit: []string{"it", "platform"}}).list(t, 1001), []*numbered{billing}, true},
		"the root has a listed serial number":  {root.list(t, 1), []*numbered{issueNumbered(t, root, "second", 2)}, false},
		"a client has the root's number":       {root.list(t, 1), []*numbered{issueNumbered(t, root, "first", 1)}, true},
		"the list reorders the name's units":   {issuing.spelled(issuing.Subject).list(t, 1001), []*numbered{billing}, true},
		"the entry names the issuer":           {root.list(t, 1001, ofIssuing), []*numbered{billing}, true},
	} {
		for path, content := range map[string][]byte{files.CA: slices.Concat(root.Raw, issuing.Raw), files.CRL: c.list} {
			if err := os.WriteFile(path, content, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		pair := &tls.Certificate{PrivateKey: c.sent[0].key}
		for _, cert := range c.sent {
			pair.Certificate = append(pair.Certificate, cert.Raw)
		}
		client := &tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{*pair}}
		err, _ := meet(t, source(t, Options{Files: files}).Server(), client)
		if (err != nil) != c.revoked || err != nil && !strings.Contains(err.Error(), "revoked") {
			t.Errorf("%s: %v; want revoked: %t", name, err, c.revoked)
		}
	}
}

func TestNoFlippedBitAdmitsARevokedClient(t *testing.T) {
	ca := issueNumbered(t, nil, "root CA", 1)
	client, list := issueNumbered(t, ca, "retired", 1000), ca.list(t, 1000)
	dir := t.TempDir()
	for i := range list {
		damaged := slices.Clone(list)
		damaged[i] ^= 1 << (i % 8)
		loader, err := loadList(t, dir, damaged, ca)
		if err == nil && !loader.Current().Revoked.Has(client.Certificate) {
			t.Errorf("damage at byte %d admits the client", i)
		}
	}
}

func TestCorrectListsAreAccepted(t *testing.T) {
	old, renewed := issueNumbered(t, nil, "root CA", 1), issueNumbered(t, nil, "root CA", 2)
	unidentified, restricted := *old.Certificate, *old.Certificate
	unidentified.IsCA, unidentified.SubjectKeyId = false, nil // crypto/x509 gives every CA a key identifier
	restricted.KeyUsage = x509.KeyUsageCertSign
	reissued := func(template *x509.Certificate) *numbered {
		der, err := x509.CreateCertificate(rand.Reader, template, template, old.key.Public(), old.key)
		if err != nil {
			t.Fatal(err)
		}
		return &numbered{Certificate: &x509.Certificate{Raw: der}}
	}
	for name, c := range map[string]struct {
		issuer  *numbered
		trusted []*numbered
	}{
		"an intermediate CA that isn't in the file": {issueNumbered(t, old, "issuing CA", 3), []*numbered{old}},
		"two CAs of one name":                       {renewed, []*numbered{old, renewed}},
		"a retired CA of the same name":             {old, []*numbered{renewed}},
		"a namesake without a key identifier":       {renewed, []*numbered{reissued(&unidentified), renewed}},
		"a CA without cRLSign":                      {old, []*numbered{reissued(&restricted)}},
	} {
		if _, err := loadList(t, t.TempDir(), c.issuer.list(t, 1000), c.trusted...); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}

	dir := t.TempDir()
	loader, err := loadList(t, dir, old.list(t, 1000), reissued(&unidentified))
	if err != nil {
		t.Fatal(err)
	}
	writeIn(t, dir, "list", renewed.list(t, 100_000))
	early := loader.Current()
	writeIn(t, dir, "ca", renewed.Raw)
	if late := loader.Current(); len(early.Failures) != 1 || len(late.Failures) != 0 || late.Revoked == early.Revoked {
		t.Errorf("a list that arrives before its CA: failures %v, then %v", early.Failures, late.Failures)
	}
}

func loadList(t *testing.T, dir string, list []byte, trusted ...*numbered) (*tlsfiles.Loader, error) {
	var cas []byte
	for _, ca := range trusted {
		cas = append(cas, ca.Raw...)
	}
	return tlsfiles.New(Files{CA: writeIn(t, dir, "ca", cas), CRL: writeIn(t, dir, "list", list)}, tlsfiles.Options{})
}

func writeIn(t *testing.T, dir, name string, content []byte) string {
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
