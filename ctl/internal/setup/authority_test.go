package setup

import (
	"crypto/x509"
	"encoding/pem"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/base/pki"
	"github.com/holdfast-db/holdfast/internal/base/tlsfiles"
)

// trustCompanyCA adds a CA with another name to ca/ca.crt.
func (w *workstation) trustCompanyCA() *pki.Authority {
	ca, err := pki.NewAuthority("company CA", w.now, caLifetime)
	w.must(err)
	w.write("ca/ca.crt", w.read("ca/ca.crt")+string(pki.Encode(ca.Chain())))
	return ca
}

// refuses reports whether n1 refuses a certificate, whereas revoked looks only for the serial number.
func (w *workstation) refuses(cert *x509.Certificate) bool {
	lists, err := tlsfiles.ReadRevocations(w.path("members/n1/revoked.crl"))
	w.must(err)
	return lists.Has(cert)
}

func TestInitKeepsTheListsOfOtherCAs(t *testing.T) {
	for name, encode := range map[string]func(string) string{
		"DER": strings.Clone,
		"PEM": func(der string) string {
			return string(pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: []byte(der)}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := founded(t)
			company := w.trustCompanyCA()
			pair, err := company.Issue(pki.Request{CommonName: "app", Client: true, Valid: oneYear}, w.now)
			w.must(err)
			w.write("app.crt", string(pair.Cert))
			app, admin := w.cert("app.crt"), w.cert("admin/client.crt")
			list, err := company.Revoke([]*x509.Certificate{app}, w.now, oneYear)
			w.must(err)
			w.write("ca/revoked.crl", encode(w.read("ca/revoked.crl"))+encode(string(list)))

			for _, flags := range []initFlags{{}, {revoke: []string{"admin"}}} {
				w.init(flags)
				if !w.refuses(app) || !strings.Contains(w.read("ca/revoked.crl"), encode(string(list))) {
					t.Fatalf("--revoke %q has changed the other CA's list", flags.revoke)
				}
				w.says(w.init(initFlags{}), "nothing changed")
			}
			if !w.refuses(admin) {
				t.Error("the administrator's old certificate is not revoked")
			}
		})
	}
}

func TestRevocationDuringARotationToAnotherName(t *testing.T) {
	w := founded(t)
	old := w.cert("admin/client.crt")
	w.init(initFlags{revoke: []string{"admin"}})
	pair, err := w.trustCompanyCA().Pair()
	w.must(err)
	w.write("ca/ca.key", string(pair.Key))
	w.init(initFlags{})
	w.refuse("is still trusted", initFlags{revoke: []string{"admin"}})

	w.write("ca/ca.crt", string(pair.Cert))
	admin := w.cert("admin/client.crt")
	w.init(initFlags{revoke: []string{"admin"}})
	if !w.refuses(admin) || !w.refuses(old) {
		t.Error("both certificates of the administrator must be revoked")
	}
}
