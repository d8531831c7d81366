package front

import (
	"net/url"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/server/settings"
)

func TestRequiresCertificates(t *testing.T) {
	demand, ca := settings.TLS{ClientCertAuth: true}, settings.TLS{TrustedCAFile: "ca.crt"}
	for _, c := range []struct {
		urls string
		tls  settings.TLS
		want bool
	}{
		{"https://192.0.2.1:2379", demand, true},
		{"https://192.0.2.1:2379", ca, true},
		{"https://192.0.2.1:2379", settings.TLS{}, false},
		{"https://192.0.2.1:2379 http://127.0.0.1:2379 unix://socket", demand, true},
		{"https://192.0.2.1:2379 http://192.0.2.1:2379", demand, false},
		{"http://127.0.0.1:2379", demand, false},
	} {
		set := &settings.Settings{}
		set.ClientTLS = c.tls
		for text := range strings.FieldsSeq(c.urls) {
			u, err := url.Parse(text)
			if err != nil {
				t.Fatal(err)
			}
			set.ListenClient = append(set.ListenClient, u)
		}
		if got := requiresCertificates(set); got != c.want {
			t.Errorf("%s with %+v: %t", c.urls, c.tls, got)
		}
	}
}
