package cert

import (
	"bytes"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"math/big"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/tlsfiles"
)

func contentOf(path string) []byte { return certOK(os.ReadFile(path)) }

func listInPEM(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: der})
}

// twoCAs changes to a directory with the CAs a and b, whose names differ. b has revoked b/client.crt.
func twoCAs(t *testing.T) {
	t.Chdir(t.TempDir())
	template := caTemplate("company CA", 5*oneYear)
	template.KeyUsage |= x509.KeyUsageCRLSign
	foreign{}.sign(template, ecKey()).save("b/ca")
	for _, args := range []string{"a", "b", "b --revoke b/client.crt", "n2 --ca a --hosts n2"} {
		expectRun(t, "cert "+args, 0)
	}
}

// expectRevoked requires that a member with the file refuses the certificates.
func expectRevoked(t *testing.T, file string, certs ...string) {
	t.Helper()
	lists := certOK(tlsfiles.ReadRevocations(file, leafIn("a/ca.crt"), leafIn("b/ca.crt")))
	for _, cert := range certs {
		if !lists.Has(leafIn(cert)) {
			t.Errorf("%s doesn't revoke %s", file, cert)
		}
	}
}

func TestRevocationKeepsTheListsOfOtherCAs(t *testing.T) {
	for name, encode := range map[string]func([]byte) []byte{"DER": bytes.Clone, "PEM": listInPEM} {
		t.Run(name, func(t *testing.T) {
			twoCAs(t)
			other := encode(contentOf("b/revoked.crl"))
			fileOK(os.WriteFile("a/revoked.crl", slices.Concat(other, encode(contentOf("a/revoked.crl"))), 0o644))

			expectRun(t, "cert n2 --ca a", 0) // the copy lacks only the other CA's list
			expectRevoked(t, "n2/revoked.crl", "b/client.crt")

			expectRun(t, "cert a --revoke a/client.crt", 0, "1 revoked")
			expectRun(t, "cert n2 --ca a --revoke n2/client.crt", 0, "2 revoked")
			for _, file := range []string{"a/revoked.crl", "n2/revoked.crl"} {
				expectRevoked(t, file, "a/client.crt", "n2/client.crt", "b/client.crt")
				if n := bytes.Count(contentOf(file), other); n != 1 {
					t.Errorf("%s has the other CA's list %d times", file, n)
				}
			}
		})
	}
}

func TestCopyOfAListKeepsTheListsOfOtherCAs(t *testing.T) {
	twoCAs(t)
	fileOK(os.WriteFile("n2/revoked.crl", slices.Concat(contentOf("n2/revoked.crl"), contentOf("b/revoked.crl")), 0o644))
	expectRun(t, "cert a --revoke a/client.crt", 0)
	expectRun(t, "cert n2 --ca a --renew", 0)
	expectRevoked(t, "n2/revoked.crl", "a/client.crt", "b/client.crt")
	expectRun(t, "cert n2 --ca a --revoke n2/client.crt", 0)
	expectRevoked(t, "n2/revoked.crl", "a/client.crt", "n2/client.crt", "b/client.crt")
}

// An entry can name another CA as its certificate's issuer (RFC 5280 §5.3.3).
func TestRevocationKeepsEntriesForOtherCAs(t *testing.T) {
	twoCAs(t)
	cert := leafIn("b/client.crt")
	names := []asn1.RawValue{{Class: asn1.ClassContextSpecific, Tag: 4, IsCompound: true, Bytes: cert.RawIssuer}}
	issuer := pkix.Extension{Id: asn1.ObjectIdentifier{2, 5, 29, 29}, Value: certOK(asn1.Marshal(names))}
	list := &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: time.Now(), NextUpdate: time.Now().Add(oneYear)}
	list.RevokedCertificateEntries = []x509.RevocationListEntry{{SerialNumber: cert.SerialNumber, RevocationTime: time.Now(), ExtraExtensions: []pkix.Extension{issuer}}}
	der := certOK(x509.CreateRevocationList(rand.Reader, list, leafIn("a/ca.crt"), certOK(tlsfiles.ReadKey("a/ca.key"))))
	fileOK(os.WriteFile("a/revoked.crl", der, 0o644))
	expectRun(t, "cert a --revoke a/client.crt", 0)
	expectRevoked(t, "a/revoked.crl", "a/client.crt", "b/client.crt")
}
