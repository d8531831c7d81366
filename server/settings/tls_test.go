package settings

import (
	"strings"
	"testing"
)

func TestClientCertAuthNeedsTLS(t *testing.T) {
	const plain, secure = "http://127.0.0.1:1", "https://127.0.0.1:2"
	for _, c := range []struct {
		clients, web, metrics string
		refused               bool
	}{
		{clients: plain, refused: true},
		{clients: "unix://member:1", refused: true},
		{clients: plain, metrics: secure, refused: true},
		{clients: secure},
		{clients: plain + "," + secure},
		{clients: plain, web: secure},
	} {
		cfg := DefaultConfig()
		cfg.ClientTLS = TLS{CertFile: "member.crt", KeyFile: "member.key", TrustedCAFile: "ca.crt", ClientCertAuth: true}
		cfg.ListenClientURLs, cfg.AdvertiseClientURLs, cfg.ListenClientHTTPURLs, cfg.ListenMetricsURLs = c.clients, c.clients, c.web, c.metrics
		if _, err := Check(cfg); (err != nil) != c.refused || err != nil && !strings.Contains(err.Error(), "no client URL has TLS") {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
