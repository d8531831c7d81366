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
