package pki

import (
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"slices"
	"testing"
	"time"
)

// FuzzRenew: Renew parses an old certificate's subject and alternative names. A result that loads has
// the requested names.
func FuzzRenew(f *testing.F) {
	a, err := NewAuthority("CA", time.Now(), year)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(a.Cert.Raw)
	pair, err := a.Issue(Request{CommonName: "old", Hosts: []string{"old", "::1"}, Server: true, Valid: year}, time.Now())
	if err != nil {
		f.Fatal(err)
	}
	f.Add(parse(f, pair).Raw)
	f.Fuzz(func(t *testing.T, der []byte) {
		old, err := x509.ParseCertificate(der)
		if err != nil {
			return
		}
		if _, fast := old.PublicKey.(*ecdsa.PublicKey); !fast {
			return
		}
		pair, err := a.Renew(Renewal{Old: []*x509.Certificate{old}, CommonName: new("user"), Hosts: []string{"host"}, Valid: year}, time.Now())
		if err != nil {
			return
		}
		if loaded, err := tls.X509KeyPair(pair.Cert, pair.Key); err == nil {
			if got := slices.Concat([]string{loaded.Leaf.Subject.CommonName}, loaded.Leaf.DNSNames); !slices.Equal(got, []string{"user", "host"}) {
				t.Errorf("the names are %q", got)
			}
		}
	})
}
