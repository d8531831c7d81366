package cert

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/tlsfiles"
	"github.com/holdfast-db/holdfast/internal/cli"
)

// foreign is a certificate and key as another tool makes them.
type foreign struct {
	cert *x509.Certificate
	key  crypto.Signer
}

func certOK[V any](v V, err error) V {
	if err != nil {
		panic(err)
	}
	return v
}

func fileOK(err error) { certOK(0, err) }

func ecKey() crypto.Signer { return certOK(ecdsa.GenerateKey(elliptic.P384(), rand.Reader)) }

// sign makes a certificate that is valid for a day unless the template has an end. A zero issuer makes a root.
func (issuer foreign) sign(template x509.Certificate, key crypto.Signer) foreign {
	template.NotBefore = time.Now().Add(-oneYear)
	if template.NotAfter.IsZero() {
		template.NotAfter = time.Now().Add(24 * time.Hour)
	}
	if issuer.cert == nil {
		issuer = foreign{&template, key}
	}
	return foreign{certOK(x509.ParseCertificate(certOK(x509.CreateCertificate(rand.Reader, &template, issuer.cert, key.Public(), issuer.key)))), key}
}

// caTemplate lacks the usage cRLSign, like kubeadm's CAs.
func caTemplate(name string, valid time.Duration) x509.Certificate {
	return x509.Certificate{Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign, NotAfter: time.Now().Add(valid)}
}

func memberTemplate() x509.Certificate {
	return x509.Certificate{
		Subject:  pkix.Name{Country: []string{"DE"}, Organization: []string{"system:masters"}, CommonName: "member"},
		DNSNames: []string{"n1.example"}, IPAddresses: []net.IP{net.ParseIP("10.0.0.1")}, URIs: []*url.URL{{Scheme: "spiffe", Host: "example", Path: "/n1"}},
		KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageKeyEncipherment, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		BasicConstraintsValid: true, SubjectKeyId: []byte("old key"), CRLDistributionPoints: []string{"http://ca.example/crl"},
		ExtraExtensions: []pkix.Extension{{Id: asn1.ObjectIdentifier{1, 3, 9999, 1}, Value: asn1.NullBytes}},
	}
}

// save writes NAME.crt with the chain, and NAME.key in PKCS #1 or SEC 1 if the key has such a form, as cfssl and kubeadm do.
func (f foreign) save(name string, chain ...foreign) {
	block := &pem.Block{Type: "PRIVATE KEY", Bytes: certOK(x509.MarshalPKCS8PrivateKey(f.key))}
	switch key := f.key.(type) {
	case *rsa.PrivateKey:
		block = &pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}
	case *ecdsa.PrivateKey:
		block = &pem.Block{Type: "EC PRIVATE KEY", Bytes: certOK(x509.MarshalECPrivateKey(key))}
	}
	fileOK(os.MkdirAll(filepath.Dir(name), 0o700))
	fileOK(os.WriteFile(name+".key", pem.EncodeToMemory(block), 0o640))
	saveCertificates(name+".crt", append([]foreign{f}, chain...)...)
}

func saveCertificates(path string, certs ...foreign) {
	var content []byte
	for _, c := range certs {
		content = append(content, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.cert.Raw})...)
	}
	fileOK(os.WriteFile(path, content, 0o644))
}

// foreignDirectory changes to a new directory, in which tls has a CA and two members' certificates.
func foreignDirectory(t *testing.T) (ca foreign) {
	t.Chdir(t.TempDir())
	ca = foreign{}.sign(caTemplate("etcd-ca", 5*oneYear), ecKey())
	ca.save("tls/ca")
	ca.sign(memberTemplate(), ecKey()).save("tls/server")
	ca.sign(memberTemplate(), ecKey()).save("tls/peer")
	return ca
}

// filesBelow returns the content of each entry below the current directory.
func filesBelow() map[string]string {
	files := map[string]string{}
	fileOK(filepath.WalkDir(".", func(path string, _ fs.DirEntry, err error) error {
		content, _ := os.ReadFile(path) // a directory has none
		files[path] = string(content)
		return err
	}))
	return files
}

// lasting describes everything in NAME.crt and NAME.key that a renewal must keep.
func lasting(name string) string {
	pair := certOK(tls.LoadX509KeyPair(name+".crt", name+".key"))
	cert := pair.Leaf
	var extensions []string
	for _, e := range cert.Extensions {
		if e.Id.String() == "2.5.29.14" { // the key's identifier
			e.Value = nil
		}
		extensions = append(extensions, fmt.Sprint(e))
	}
	slices.Sort(extensions)
	label, _, _ := strings.Cut(string(certOK(os.ReadFile(name+".key"))), "\n")
	return fmt.Sprintln(cert.RawSubject, cert.RawIssuer, extensions, cert.SignatureAlgorithm, cert.PublicKeyAlgorithm, len(cert.RawSubjectPublicKeyInfo),
		pair.Certificate[1:], label, certOK(os.Stat(name+".key")).Mode())
}

func leafIn(path string) *x509.Certificate { return certOK(tlsfiles.ReadCertificates(path))[0] }

func TestRenewalChangesOnlyDatesAndKeys(t *testing.T) {
	for name, newKey := range map[string]func() crypto.Signer{
		"RSA":     func() crypto.Signer { return certOK(rsa.GenerateKey(rand.Reader, 1536)) },
		"ECDSA":   ecKey,
		"Ed25519": func() crypto.Signer { _, key, _ := ed25519.GenerateKey(rand.Reader); return key },
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			root := foreign{}.sign(caTemplate("root", 9*oneYear), newKey())
			ca := root.sign(caTemplate("intermediate", 5*oneYear), newKey())
			ca.save("tls/ca")
			saveCertificates("tls/ca.crt", root, ca)
			old := ca.sign(memberTemplate(), newKey())
			old.save("tls/peer", ca)
			want, before := lasting("tls/peer"), filesBelow()

			expectRun(t, "cert tls --renew", 0, "created tls/peer.crt: member for n1.example, 10.0.0.1")
			if got := lasting("tls/peer"); got != want {
				t.Errorf("renewed:\n%swant:\n%s", got, want)
			}
			after := filesBelow()
			maps.DeleteFunc(after, func(path, content string) bool { return before[path] == content })
			if changed := slices.Sorted(maps.Keys(after)); !slices.Equal(changed, []string{filepath.Join("tls", "peer.crt"), filepath.Join("tls", "peer.key")}) {
				t.Errorf("changed or added: %v", changed)
			}
			if cert := leafIn("tls/peer.crt"); time.Until(cert.NotAfter) < oneYear-time.Hour || bytes.Equal(cert.SubjectKeyId, old.cert.SubjectKeyId) {
				t.Errorf("valid until %v, for the key %q", cert.NotAfter, cert.SubjectKeyId)
			}
		})
	}
}

func TestRenewalChangesWhatFlagsAskFor(t *testing.T) {
	ca := foreignDirectory(t)
	ca.sign(memberTemplate(), ecKey()).save("tls/client")
	ca.sign(memberTemplate(), ecKey()).save("tls/healthcheck-client")
	expectRun(t, "cert tls --renew --hosts 10.0.0.1 --hosts n2.example,::1 --user alice --valid-for 90m", 0,
		"peer.crt no longer lists n1.example", "healthcheck-client.crt was not renewed")
	for file, want := range map[string]string{
		"tls/peer.crt":   "CN=member,O=system:masters,C=DE [n2.example 10.0.0.1 ::1] [spiffe://example/n1] 1h30m0s",
		"tls/client.crt": "CN=alice,O=system:masters,C=DE [n1.example 10.0.0.1] [spiffe://example/n1] 1h30m0s",
	} {
		cert := leafIn(file)
		if got := fmt.Sprint(cert.Subject, hostsOf(cert), cert.URIs, cert.NotAfter.Sub(cert.NotBefore)-5*time.Minute); got != want {
			t.Errorf("%s: %s, want %s", file, got, want)
		}
	}
}

// Each refusal names its cause, and leaves every file as it was.
func TestCertRefusesBeforeItWrites(t *testing.T) {
	other := foreign{}.sign(caTemplate("etcd-ca", 5*oneYear), ecKey())
	caValidFor := func(valid time.Duration) func(foreign) {
		return func(ca foreign) { foreign{}.sign(caTemplate("etcd-ca", valid), ca.key).save("tls/ca") }
	}
	link := func(target, name string) { fileOK(os.Remove(name)); fileOK(os.Symlink(target, name)) }
	write := func(path, content string) func(foreign) {
		return func(foreign) { fileOK(os.WriteFile(path, []byte(content), 0o600)) }
	}
	noCA := func(foreign) { fileOK(os.Remove("tls/ca.crt")); fileOK(os.Remove("tls/ca.key")) }
	for _, c := range []struct {
		args, says string
		prepare    func(ca foreign)
	}{
		{"tls --renew", "expired on", caValidFor(-time.Hour)},
		{"tls --renew", `"root" in`, func(ca foreign) {
			root := foreign{}.sign(caTemplate("root", -time.Hour), ecKey())
			root.sign(caTemplate("etcd-ca", 5*oneYear), ca.key).save("tls/ca", root)
		}},
		{"tls --renew", "does not match", func(foreign) { saveCertificates("tls/ca.crt", other) }},
		{"tls --renew", "did not issue", func(foreign) { other.sign(memberTemplate(), ecKey()).save("tls/peer") }},
		{"tls --renew", "has a newer CA", func(foreign) { succeeds(t, "cert", "tls/next") }},
		{"tls --renew --hosts n1.other", "would not be valid", func(ca foreign) {
			constrained := caTemplate("etcd-ca", 5*oneYear)
			constrained.PermittedDNSDomains = []string{"example"}
			foreign{}.sign(constrained, ca.key).save("tls/ca")
		}},
		{"tls --renew --hosts 10.0.0.1", "the CA is needed", noCA},
		{"tls", "the CA is needed", noCA},
		{"tls/peer.crt --renew", "is a file", nil},
		{"tls --renew", "restore the file", write("tls/peer.crt", "truncated")},
		{"tls --renew", "is encrypted", write("tls/peer.key", "-----BEGIN ENCRYPTED PRIVATE KEY-----")},
		{"tls --renew", "also contains a private key", func(ca foreign) {
			write("tls/peer.crt", string(certOK(os.ReadFile("tls/peer.crt")))+string(certOK(os.ReadFile("tls/peer.key"))))(ca)
		}},
		{"tls --renew", "no file was changed", func(foreign) { link("gone/peer.key", "tls/peer.key") }},
		{"tls --renew", "is a link to", func(foreign) { link("server.key", "tls/peer.key") }},
		{"tls --renew", "are the same file", func(foreign) { link("server.crt", "tls/peer.crt") }},
		{"tls --renew", "is the CA's key", func(foreign) { link("ca.key", "tls/peer.key") }},
		{"app --ca other --renew", "has its own CA", func(foreign) {
			succeeds(t, "cert", "app", "--ca", "tls", "--user", "app")
			link("../tls/ca.crt", "app/ca.crt")
			other.save("other/ca")
		}},
		{"app --ca other --renew", "is a link to another CA's", func(foreign) {
			succeeds(t, "cert", "app", "--ca", "tls", "--user", "app")
			link("../tls/ca.crt", "app/ca.crt")
			fileOK(os.Remove("tls/ca.key"))
			other.save("other/ca")
		}},
		{"app --ca tls --user app", "another certificate may need", func(foreign) {
			succeeds(t, "cert", "app", "--ca", "tls", "--user", "app")
			fileOK(os.Remove("app/client.crt"))
			link("../tls/peer.key", "app/client.key")
		}},
		{"tls --hosts 10.0.0.1,10.0.0.7", "doesn't list 10.0.0.7: add --renew", nil},
		{"tls --user bob", `is for the user "root"`, func(foreign) { succeeds(t, "cert", "tls") }},
		{"app --ca other --user app", "another CA than --ca", func(foreign) {
			succeeds(t, "cert", "app", "--ca", "tls", "--user", "app")
			other.save("other/ca")
		}},
		{"tls --revoke tls/peer.crt", "cRLSign", nil},
	} {
		t.Run(c.says, func(t *testing.T) {
			ca := foreignDirectory(t)
			if c.prepare != nil {
				c.prepare(ca)
			}
			before := filesBelow()
			if out := expectRun(t, "cert "+c.args, cli.ExitNo, c.says); strings.Contains(out, "created ") || !maps.Equal(before, filesBelow()) {
				t.Errorf("files were changed or reported:\n%s", out)
			}
		})
	}
}

// A scheduled renewal must not fail during the CA's last year.
func TestRenewalEndsWithItsCA(t *testing.T) {
	ca := foreignDirectory(t)
	foreign{}.sign(caTemplate("etcd-ca", 100*time.Hour), ca.key).save("tls/ca")
	expectRun(t, "cert tls --renew", 0, "new certificates expire with it")
	if got, want := leafIn("tls/peer.crt").NotAfter, leafIn("tls/ca.crt").NotAfter; !got.Equal(want) {
		t.Errorf("the certificate expires at %v, and its CA at %v", got, want)
	}
}

func TestCertFlagsThatCannotApply(t *testing.T) {
	t.Chdir(t.TempDir())
	for args, says := range map[string]string{
		"--revoke a --renew": "--renew doesn't apply", "--revoke a --hosts b": "--hosts doesn't apply", "--revoke a --user b": "--user doesn't apply",
		"--revoke a --years 2": "--years doesn't apply", "--revoke a --valid-for 1h": "--valid-for doesn't apply", "--revoke=": "is empty",
		"--years 2 --valid-for 1h": "only one", "--years 0": "between", "--years 999": "between", "--valid-for 0s": "between",
		"--hosts=": "is empty", "--hosts 10.0.0.1:2380": "omit any scheme", "--hosts https://n1": "omit any scheme",
	} {
		expectRun(t, "cert tls "+args, cli.ExitUsage, says)
	}
	if fileExists("tls") {
		t.Error("a refused command created the directory")
	}
}

// Scripts repeat the command that created the files.
func TestCertRepeated(t *testing.T) {
	t.Chdir(t.TempDir())
	for range 2 {
		if out := expectRun(t, "cert tls --hosts N1,0:0::1,*.example --user admin --years 20", 0); strings.Contains(out, "Warning") {
			t.Error(out)
		}
	}
	if end := leafIn("tls/peer.crt").NotAfter; time.Until(end) < 19*oneYear {
		t.Errorf("--years 20 ends on %v", end)
	}
	expectRun(t, "cert tls --hosts n1 --years 2", 0, "still lists *.example, ::1", "keeps its dates")
	foreign{}.sign(memberTemplate(), ecKey()).save("tls/peer")
	expectRun(t, "cert tls", 0, "peer.crt is not valid")
	expectRun(t, "cert typo --renew --hosts n1", 0, "had no certificate to renew")
}

func TestRenewalOfLinkedFiles(t *testing.T) {
	foreignDirectory(t)
	for _, suffix := range []string{".crt", ".key"} {
		fileOK(os.Remove("tls/peer" + suffix))
		fileOK(os.Symlink("server"+suffix, "tls/peer"+suffix))
	}
	old, want := leafIn("tls/peer.crt"), lasting("tls/peer")
	expectRun(t, "cert tls --renew", 0, "the same file as")
	if _, err := os.Readlink("tls/peer.crt"); err != nil || leafIn("tls/peer.crt").Equal(old) || lasting("tls/peer") != want {
		t.Errorf("the link wasn't kept (%v), or its target wasn't renewed", err)
	}
}

// A directory trusts a root and another CA, and its certificates are from an intermediate CA that is kept elsewhere.
func TestRenewalKeepsTrustAndUpdatesChain(t *testing.T) {
	t.Chdir(t.TempDir())
	root, other := foreign{}.sign(caTemplate("root", 9*oneYear), ecKey()), foreign{}.sign(caTemplate("other", 9*oneYear), ecKey())
	ending := root.sign(caTemplate("intermediate", time.Hour), ecKey())
	ending.sign(memberTemplate(), ecKey()).save("tls/peer", ending)
	saveCertificates("tls/ca.crt", other, root)
	extended := root.sign(caTemplate("intermediate", 5*oneYear), ending.key)
	extended.save("issuer/ca")
	expectRun(t, "cert tls --renew --ca issuer --user app", 0, "kept    tls/ca.crt: root")
	for _, file := range []string{"tls/peer.crt", "tls/client.crt"} {
		if chain := certOK(tlsfiles.ReadCertificates(file)); len(chain) != 2 || !chain[1].Equal(extended.cert) {
			t.Errorf("%s lacks the intermediate CA's current certificate", file)
		}
	}

	other.save("other/ca")
	expectRun(t, "cert tls --renew --ca other", 0, "kept    tls/ca.crt: other", "peer.crt changes its CA")
	if chain := certOK(tlsfiles.ReadCertificates("tls/peer.crt")); len(chain) != 1 || chain[0].CRLDistributionPoints != nil {
		t.Errorf("the former CA remains: %d certificates, revocation list at %v", len(chain), chain[0].CRLDistributionPoints)
	}
}

func TestRenewalDuringRotation(t *testing.T) {
	foreignDirectory(t)
	succeeds(t, "cert", "tls/next")
	expectRun(t, "cert tls --renew --ca tls", 0, "Warning: tls/next has a newer CA")
	for _, name := range []string{"ca", "server", "peer"} {
		for _, suffix := range []string{".crt", ".key"} {
			fileOK(os.WriteFile("tls/"+name+suffix, certOK(os.ReadFile("tls/next/"+name+suffix)), 0o600))
		}
	}
	expectRun(t, "cert tls --renew", 0)
}

func TestRevocationWithForeignCA(t *testing.T) {
	ca := foreignDirectory(t)
	expectRun(t, "cert n2 --ca tls --hosts n2", 0, "created n2/peer.crt", "Warning: the CA cannot sign")
	unrestricted := caTemplate("etcd-ca", 5*oneYear) // OpenSSL's default
	unrestricted.KeyUsage = 0
	foreign{}.sign(unrestricted, ca.key).save("tls/ca")
	expectRun(t, "cert tls --revoke tls/peer.crt,tls/peer.crt", 0, "1 revoked")
	list := pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: certOK(os.ReadFile("tls/revoked.crl"))})
	fileOK(os.WriteFile("tls/revoked.crl", list, 0o644))
	expectRun(t, "cert n2 --ca tls --revoke n2/peer.crt", 0, "n2/revoked.crl: 2 revoked")
}

func TestCAHasOneRevocationList(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, args := range []string{"tls", "other", "n2 --ca tls --hosts n2", "a --ca tls --user a", "b --ca tls --user b", "c --ca tls --user c"} {
		expectRun(t, "cert "+args, 0)
	}
	expectSerials := func(want int, dirs ...string) {
		t.Helper()
		for _, dir := range dirs {
			list := certOK(x509.ParseRevocationList(certOK(os.ReadFile(dir + "/revoked.crl"))))
			if got := len(list.RevokedCertificateEntries); got != want {
				t.Errorf("%s/revoked.crl has %d certificates, want %d", dir, got, want)
			}
		}
	}
	expectRun(t, "cert a --ca tls --revoke a/client.crt", 0)
	expectRun(t, "cert b --ca tls --revoke b/client.crt", 0)
	expectSerials(2, "tls", "b")

	expectRun(t, "cert other --ca tls --revoke c/client.crt", 0)
	expectSerials(3, "tls")
	expectSerials(0, "other") // that list is another CA's

	expectRun(t, "cert n2 --ca tls --renew", 0)
	expectSerials(3, "n2")
}

func TestDamagedListIsNotSignedAgain(t *testing.T) {
	t.Chdir(t.TempDir())
	expectRun(t, "cert tls", 0)
	expectRun(t, "cert tls --revoke tls/client.crt", 0)
	list := certOK(os.ReadFile("tls/revoked.crl"))
	serial := certOK(x509.ParseRevocationList(list)).RevokedCertificateEntries[0].SerialNumber.Bytes()
	list[strings.Index(string(list), string(serial))+len(serial)-1] ^= 1
	fileOK(os.WriteFile("tls/revoked.crl", list, 0o644))
	if _, err := holdfast(t, "cert", "tls", "--revoke", "tls/peer.crt"); err == nil || !strings.Contains(err.Error(), "damaged") {
		t.Errorf("got %v, want an error about the damage", err)
	}
}

func TestRenewalRefusesAnOversizedKey(t *testing.T) {
	t.Chdir(t.TempDir())
	expectRun(t, "cert tls --hosts 127.0.0.1", 0)
	if err := os.Truncate("tls/server.key", 17<<20); err != nil {
		t.Fatal(err)
	}
	if _, err := holdfast(t, "cert", "tls", "--renew"); err == nil || !strings.Contains(err.Error(), "larger than 16 MiB") {
		t.Errorf("got %v, want a refusal", err)
	}
}
