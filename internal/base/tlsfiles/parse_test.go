package tlsfiles

import (
	"bytes"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"
)

// fixture returns a file that testdata/generate.sh made with openssl.
func fixture(t testing.TB, name string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(content), "\r\n", "\n")
}

func write(t testing.TB, path, content string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func tempFile(t testing.TB, content string) string {
	return write(t, filepath.Join(t.TempDir(), "file"), content)
}

func derOf(text string) string {
	b, _ := pem.Decode([]byte(text))
	return string(b.Bytes)
}

// powerShell encodes text as the > operator of Windows PowerShell does.
func powerShell(text string) string {
	var out []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"))) {
		out = append(out, byte(unit), byte(unit>>8))
	}
	return string(out)
}

func namesOf(certs []*x509.Certificate) string {
	var names []string
	for _, cert := range certs {
		names = append(names, cert.Subject.CommonName)
	}
	return strings.Join(names, " ")
}

func says(err error, text string) bool {
	return (err == nil) == (text == "") && (err == nil || strings.Contains(err.Error(), text))
}

const invalidCertificate = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"

func TestCertificateFormats(t *testing.T) {
	a, b, p7 := fixture(t, "ca.crt"), fixture(t, "leaf.crt"), fixture(t, "chain.p7b")
	_, headless, _ := strings.Cut(a, "\n")
	for name, c := range map[string]struct{ content, names, err string }{
		"bundle":             {a + b, "ca leaf", ""},
		"byte-order marks":   {"\ufeff" + a + "\ufeff" + b, "ca leaf", ""},
		"CRLF":               {strings.ReplaceAll(a+b, "\n", "\r\n"), "ca leaf", ""},
		"CR":                 {strings.ReplaceAll(a+b, "\n", "\r"), "ca leaf", ""},
		"UTF-16":             {powerShell(a + b), "ca leaf", ""},
		"mixed encodings":    {a + powerShell(b) + a, "ca leaf ca", ""},
		"no newline":         {strings.TrimSpace(a) + b, "ca leaf", ""},
		"one line":           {strings.ReplaceAll(a+b, "\n", " "), "ca leaf", ""},
		"indented":           {strings.ReplaceAll("\n"+a+b, "\n", "\n    "), "ca leaf", ""},
		"DER":                {derOf(a) + derOf(b) + "\n", "ca leaf", ""},
		"base64":             {base64.StdEncoding.EncodeToString([]byte(derOf(a))), "ca", ""},
		"bag attributes":     {fixture(t, "bag.pem"), "leaf ca", ""},
		"PKCS #7":            {p7, "ca leaf", ""},
		"PKCS #7 in DER":     {derOf(p7), "ca leaf", ""},
		"PKCS #7 of Windows": {strings.ReplaceAll(p7, "PKCS7", "CERTIFICATE"), "ca leaf", ""},
		"trusted":            {fixture(t, "trusted.crt") + b, "ca leaf", ""},
		"with a list":        {a + fixture(t, "v2.crl"), "ca", ""},
		"commented out":      {strings.ReplaceAll("\n"+a, "\n", "\n# ") + "\n" + b, "leaf", ""},

		"distrusted":       {fixture(t, "rejected.crt") + b, "leaf", "line 1: the certificate's trust settings exclude TLS"},
		"only for mail":    {fixture(t, "mail.crt") + b, "leaf", "exclude TLS"},
		"disabled by hand": {"//" + a + b, "leaf", "precedes BEGIN"},
		"one is indented":  {strings.ReplaceAll("\n"+a, "\n", "\n  ") + "\n" + b, "leaf", "precedes BEGIN"},
		"renamed":          {strings.ReplaceAll(a, "CERTIFICATE", "OLD CERTIFICATE") + b, "leaf", "unknown PEM label"},
		"cut off":          {a + b[:100], "ca", "no END line"},
		"cut off inside":   {a[:100] + "\n" + b, "leaf", "line 1: the PEM block has no END line"},
		"no BEGIN":         {headless + b, "leaf", "no BEGIN line"},
		"bad base64":       {a[:40] + "!" + a[41:] + b, "leaf", "illegal base64"},
		"invalid":          {invalidCertificate + b + invalidCertificate, "leaf", "first of 2"},
		"DER after PEM":    {a + derOf(b), "ca", "DER data is mixed with PEM"},
		"DER cut off":      {derOf(a) + derOf(b)[:50], "ca", "incomplete"},

		"empty":    {"", "", "no PEM certificate"},
		"text":     {"hello, world", "", "is not PEM, DER or base64"},
		"key":      {fixture(t, "leaf.key"), "", "no PEM certificate"},
		"PKCS #12": {derOf(fixture(t, "leaf.p12.pem")), "", "openssl pkcs12"},
	} {
		path := tempFile(t, c.content)
		certs, err := ReadCertificates(path)
		if namesOf(certs) != c.names || !says(err, c.err) || err != nil && !says(err, path) {
			t.Errorf("%s: %q, %v; want %q, %q", name, namesOf(certs), err, c.names, c.err)
		}
		if errors.Is(err, ErrIncomplete) != (c.names != "" && c.err != "") {
			t.Errorf("%s: wrong kind of error: %v", name, err)
		}
	}
}

func TestKeyFormats(t *testing.T) {
	key := fixture(t, "leaf.key")
	for name, c := range map[string]struct{ content, err string }{
		"PKCS #8":          {key, ""},
		"UTF-16":           {powerShell(key), ""},
		"DER":              {derOf(key), ""},
		"with parameters":  {fixture(t, "sec1.key"), ""},
		"PKCS #1":          {fixture(t, "rsa.key"), ""},
		"Ed25519":          {fixture(t, "ed25519.key"), ""},
		"with a chain":     {fixture(t, "bag.pem"), ""},
		"encrypted":        {fixture(t, "encrypted.key"), "the key is encrypted"},
		"encrypted, older": {fixture(t, "encrypted-sec1.key"), "the key is encrypted"},
		"X25519":           {fixture(t, "x25519.key"), "not an RSA, ECDSA or Ed25519 key"},
		"certificate":      {fixture(t, "leaf.crt"), "no PEM private key"},
	} {
		if key, err := ReadKey(tempFile(t, c.content)); !says(err, c.err) || (key == nil) == (err == nil) {
			t.Errorf("%s: %v, want %q", name, err, c.err)
		}
	}
}

func TestRevocationFormats(t *testing.T) {
	certs, err := ReadCertificates("testdata/chain.p7b")
	if err != nil {
		t.Fatal(err)
	}
	v1, v2, empty := fixture(t, "v1.crl"), fixture(t, "v2.crl"), fixture(t, "empty.crl")
	if _, err := x509.ParseRevocationList([]byte(derOf(v1))); !says(err, "unsupported crl version") {
		t.Fatalf("the fixture is not of version 1: %v", err)
	}
	for name, content := range map[string]string{
		"version 1":        v1,
		"version 1 in DER": derOf(v1),
		"version 2":        v2,
		"base64":           base64.StdEncoding.EncodeToString([]byte(derOf(v2))) + "\n",
		"UTF-16":           powerShell(v2),
		"two lists":        "\ufeff" + v2 + empty,
		"two lists in DER": derOf(empty) + derOf(v2),
		"with its CA":      fixture(t, "ca.crt") + v2,
	} {
		list, err := ReadRevocations(tempFile(t, content))
		if err != nil || list.Has(certs[0]) || !list.Has(certs[1]) || list.NextUpdate.IsZero() {
			t.Errorf("%s: %+v, %v", name, list, err)
		}
	}
	for _, content := range []string{"", "text", v2[:100], v2 + empty[:60], derOf(v2)[:50], derOf(fixture(t, "ca.crt")), v2 + strings.ReplaceAll(invalidCertificate, "CERTIFICATE", "X509 CRL")} {
		if list, err := ReadRevocations(tempFile(t, content)); list != nil || err == nil {
			t.Errorf("%q: %+v, %v", content, list, err)
		}
	}
}

// FuzzFiles: any content gives a result or an error. A CA that encoding/pem finds is never lost silently.
func FuzzFiles(f *testing.F) {
	cert, key := []byte(fixture(f, "leaf.crt")), []byte(fixture(f, "leaf.key"))
	f.Add(cert, key, []byte(fixture(f, "chain.p7b")), []byte(fixture(f, "v1.crl")))
	f.Add(key, cert, []byte(fixture(f, "trusted.crt")), []byte{})
	f.Add(slices.Concat([]byte("junk\n"), cert, cert), key, []byte(invalidCertificate), cert)
	f.Fuzz(func(t *testing.T, cert, key, ca, crl []byte) {
		for _, content := range [][]byte{cert, ca} {
			certs, err := parseCertificates(content, true)
			if len(certs) == 0 && err == nil {
				t.Fatal("neither certificates nor an error")
			}
			for b, rest := pem.Decode(content); b != nil && err == nil; b, rest = pem.Decode(rest) {
				if _, invalid := x509.ParseCertificate(b.Bytes); b.Type == "CERTIFICATE" && invalid == nil &&
					!slices.ContainsFunc(certs, func(c *x509.Certificate) bool { return bytes.Equal(c.Raw, b.Bytes) }) {
					t.Fatal("a certificate is lost")
				}
			}
			if signer, err := parseKey(key); (signer == nil) == (err == nil) {
				t.Fatalf("%v, %v", signer, err)
			} else if err == nil {
				newPair(certs, signer)
			}
		}
		if list, err := parseRevocations(crl); list == nil && err == nil {
			t.Fatal("neither a list nor an error")
		}
	})
}

// FuzzRevoked: any revocation list gives serial numbers or an error.
func FuzzRevoked(f *testing.F) {
	f.Add([]byte(derOf(fixture(f, "v1.crl"))))
	f.Add([]byte(derOf(fixture(f, "v2.crl"))))
	f.Add([]byte("-----BEGIN X509 CRL-----\nAAAA\n-----END X509 CRL-----\n"))
	f.Fuzz(func(t *testing.T, content []byte) {
		if list, err := parseRevocations(content); (list == nil) != (err != nil) {
			t.Errorf("%v, %v", list, err)
		}
	})
}

func TestPairThatIsTrustedOnlyForClients(t *testing.T) {
	if _, err := New(Files{Cert: "testdata/client.crt", Key: "testdata/leaf.key"}, Options{}); err != nil {
		t.Error(err)
	}
}

func TestWorkForManyBlocksIsBounded(t *testing.T) {
	for _, tiny := range []string{"\x30\x01\x01", "-----BEGIN X-----\n"} {
		if _, err := parseCertificates([]byte(strings.Repeat(tiny, 2*blocksMax)), true); !errors.Is(err, errTooManyBlocks) {
			t.Errorf("%q: got %v, want %v", tiny, err, errTooManyBlocks)
		}
	}
	const pair = "-----BEGIN CERTIFICATE-----AAAA-----END CERTIFICATE-----\n-----BEGIN KEY-----\nAAAA\n-----END KEY-----\n"
	allocations := func(pairs int) float64 {
		return testing.AllocsPerRun(1, func() { _, _ = parseCertificates([]byte(strings.Repeat(pair, pairs)), true) })
	}
	if few, many := allocations(100), allocations(1000); many > 20*few {
		t.Errorf("ten times the blocks need %.0f allocations instead of %.0f", many, few)
	}
}
