package settings

import (
	"net/url"
	"strings"
	"testing"
)

func TestRequiresCertificates(t *testing.T) {
	demand, ca := TLS{ClientCertAuth: true}, TLS{TrustedCAFile: "ca.crt"}
	for _, c := range []struct {
		urls string
		tls  TLS
		want bool
	}{
		{"https://192.0.2.1:2379", demand, true},
		{"https://192.0.2.1:2379", ca, true},
		{"https://192.0.2.1:2379", TLS{}, false},
		{"https://192.0.2.1:2379 http://127.0.0.1:2379 unix://socket", demand, true},
		{"https://192.0.2.1:2379 http://192.0.2.1:2379", demand, false},
		{"http://127.0.0.1:2379", demand, false},
	} {
		set := &Settings{}
		set.ClientTLS = c.tls
		for text := range strings.FieldsSeq(c.urls) {
			u, err := url.Parse(text)
			if err != nil {
				t.Fatal(err)
			}
			set.ListenClient = append(set.ListenClient, u)
		}
		if got := set.RequiresCertificates(); got != c.want {
			t.Errorf("%s with %+v: %t", c.urls, c.tls, got)
		}
	}
}

func TestRestrictionsNeedACA(t *testing.T) {
	for _, c := range []struct {
		scheme  string
		tls     TLS
		refused bool
	}{
		{"https", TLS{ClientCertAuth: true}, true},
		{"https", TLS{AllowedCN: "a"}, true},
		{"https", TLS{AllowedHostname: "a"}, true},
		{"https", TLS{}, false},
		{"https", TLS{ClientCertAuth: true, TrustedCAFile: "ca.crt"}, false},
		{"https", TLS{AllowedCN: "a", TrustedCAFile: "ca.crt"}, false},
		{"https", TLS{ClientCertAuth: true, AllowedHostname: "a"}, false},
		{"http", TLS{AllowedCN: "a"}, false},
	} {
		c.tls.CertFile = "member.crt"
		urls := []*url.URL{{Scheme: c.scheme, Host: "192.0.2.1:1"}}
		for flag, set := range map[string]*Settings{
			"--trusted-ca-file":      {Config: Config{ClientTLS: c.tls}, ListenClient: urls},
			"--peer-trusted-ca-file": {Config: Config{PeerTLS: c.tls}, ListenPeer: urls},
		} {
			if err := set.parseTLS(); (err != nil) != c.refused || err != nil && !strings.HasSuffix(err.Error(), flag) {
				t.Errorf("%+v, without %s: %v", c, flag, err)
			}
		}
	}
}

// No CA has signed an automatic certificate, so a CA file is no remedy.
func TestAutomaticCertificatesCannotBeRequired(t *testing.T) {
	set := &Settings{Config: Config{PeerTLS: TLS{Auto: true, ClientCertAuth: true}}, ListenPeer: []*url.URL{{Scheme: "https", Host: "192.0.2.1:1"}}}
	if err := set.parseTLS(); err == nil || !strings.HasSuffix(err.Error(), "remove that option") {
		t.Errorf("error %v", err)
	}
}
