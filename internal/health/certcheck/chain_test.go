package certcheck

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/tlsfiles"
)

type edit func(*x509.Certificate)

// sign makes a CA, unless change says otherwise. All certificates have the same key.
func sign(t *testing.T, name, issuer string, change edit) *x509.Certificate {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	c := &x509.Certificate{Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: time.Now().AddDate(-1, 0, 0), NotAfter: time.Now().AddDate(1, 0, 0)}
	change(c)
	der, err := x509.CreateCertificate(rand.Reader, c, &x509.Certificate{Subject: pkix.Name{CommonName: issuer}}, key.Public(), key)
	if err == nil {
		c, err = x509.ParseCertificate(der)
	}
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestIntermediates(t *testing.T) {
	good := func(*x509.Certificate) {}
	early := func(c *x509.Certificate) { c.NotBefore = time.Now().AddDate(0, 0, 1) }
	only := func(usage x509.ExtKeyUsage) edit {
		return func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{usage} }
	}
	constrained := func(c *x509.Certificate) { c.PermittedDNSDomains = []string{"other.example"} }
	mid := func(change edit) *x509.Certificate { return sign(t, "mid", "root", change) }
	leaf := sign(t, "leaf", "mid", func(c *x509.Certificate) {
		c.IsCA = false
		c.DNSNames = []string{"member.example"}
	})
	type chain = []*x509.Certificate
	for name, c := range map[string]struct {
		sent chain
		peer bool
		want string
	}{
		"good":               {chain{mid(good)}, true, ""},
		"for clients":        {chain{mid(only(x509.ExtKeyUsageClientAuth))}, false, "serverAuth"},
		"for servers":        {chain{mid(only(x509.ExtKeyUsageServerAuth))}, false, ""},
		"for servers, peer":  {chain{mid(only(x509.ExtKeyUsageServerAuth))}, true, "clientAuth"},
		"early":              {chain{mid(early)}, false, "not valid before"},
		"early, second tier": {chain{sign(t, "mid", "top", good), sign(t, "top", "root", early)}, false, `"CN=top" is not valid`},
		"other names":        {chain{mid(constrained)}, false, "member.example"},
		"early renewal":      {chain{mid(early), mid(good)}, false, ""},
		"spare":              {chain{mid(good), sign(t, "spare", "root", early)}, false, ""},
		"early copy of root": {chain{mid(good), sign(t, "root", "root", early)}, false, ""},
	} {
		pair := &tls.Certificate{Leaf: leaf, Certificate: [][]byte{leaf.Raw}}
		for _, cert := range c.sent {
			pair.Certificate = append(pair.Certificate, cert.Raw)
		}
		withCA := &tlsfiles.Set{Pair: pair, CAs: chain{sign(t, "root", "root", good)}, Pool: x509.NewCertPool()}
		withCA.Pool.AddCert(withCA.CAs[0])
		for _, set := range []*tlsfiles.Set{withCA, {Pair: pair}} {
			plane := Plane{Peer: c.peer, Mutual: true}
			switch failed := slices.DeleteFunc(plane.Checks(set, time.Now()), func(c Check) bool { return c.Failure == "" }); {
			case c.want == "" && len(failed) == 0:
			case c.want == "" || len(failed) != 1 || !failed[0].Certain || !strings.Contains(failed[0].Failure, c.want):
				t.Errorf("%s, with %d CAs: got %v, want %q", name, len(set.CAs), failed, c.want)
			}
		}
	}
}
