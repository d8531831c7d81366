package tcpproxy

import (
	"strings"
	"testing"
)

func TestRefuseOwnAddress(t *testing.T) {
	for pair, refused := range map[string]bool{
		"127.0.0.1:1 127.0.0.1:1": true,
		"127.0.0.1:1 localhost:1": true,
		"127.0.0.1:1 0.0.0.0:1":   true,
		"127.0.0.1:1 :1":          true,
		"0.0.0.0:1 127.0.0.1:1":   true,
		":1 [::1]:1":              true,
		"[::]:1 127.0.0.2:1":      true,
		"0.0.0.0:1 127.0.0.1:2":   false,
		"0.0.0.0:1 203.0.113.9:1": false,
		"127.0.0.1:1 127.0.0.2:1": false,
	} {
		listen, endpoint, _ := strings.Cut(pair, " ")
		if err := RefuseOwnAddress(listen, endpoint); (err != nil) != refused {
			t.Errorf("%s: %v", pair, err)
		}
	}
}

func TestProxyDoesNotDialItself(t *testing.T) {
	p := startProxyWith(t, func(p *Proxy) { p.Endpoints = []Endpoint{{Address: p.Listener.Addr().String()}} })
	if got := greeting(t, p.address()); got != "" || !strings.Contains(p.log.String(), "own address") {
		t.Errorf("%q responded:\n%s", got, p.log)
	}
}
