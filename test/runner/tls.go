package runner

import (
	"strings"

	"github.com/holdfast-db/holdfast/internal/base/pki/testca"
)

// InstallCertificates writes the trusted CAs and, with newPairs, new certificates for these members, and sets the
// flags for mutual TLS. The URLs stay unchanged.
func (t *Trial) InstallCertificates(newPairs bool, ns ...int) {
	var err error
	if t.CA == nil {
		t.CA, err = testca.New()
		t.Must("create a CA", err)
	}
	for _, n := range ns {
		t.Must("write certificates", t.CA.Write(t.Member(n).Dir, t.Member(n).Host(), newPairs))
		for _, arg := range testca.Args() {
			flag, value, hasValue := strings.Cut(strings.TrimPrefix(arg, "--"), "=")
			if !hasValue {
				value = "true"
			}
			if flag != "client-cert-auth" || strings.Contains(t.Member(n).flags["listen-client-urls"], "https:") { // Holdfast would refuse to start
				t.Set(flag, value, n)
			}
		}
	}
	if newPairs {
		_, err = t.CA.IssueClient(clientName)
		t.Must("issue a client certificate", err)
	}
}

func HTTPS(url string) string { return strings.Replace(url, "http:", "https:", 1) }

// UseTLS configures new members with mutual TLS for peers and clients.
func (t *Trial) UseTLS(ns ...int) {
	for _, n := range ns {
		for _, flag := range []string{"listen-peer-urls", "initial-advertise-peer-urls", "listen-client-urls", "advertise-client-urls"} {
			t.Set(flag, HTTPS(t.Member(n).flags[flag]), n)
		}
	}
	t.InstallCertificates(true, ns...)
}

// BootWithTLS is UseTLS followed by Boot.
func (t *Trial) BootWithTLS(ns ...int) {
	t.UseTLS(ns...)
	t.Boot(ns...)
}
