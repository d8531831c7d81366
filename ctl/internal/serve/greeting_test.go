package serve

import (
	"net"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/server"
)

func TestNextCommand(t *testing.T) {
	t.Setenv("ETCDCTL_ENDPOINTS", "")
	loopback, everywhere := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 2379}, &net.TCPAddr{IP: net.IPv6zero, Port: 7}
	for _, c := range []struct {
		listen, variable string
		bound            net.Addr
		want             string
	}{
		{"http://localhost:2379", "", loopback, " put greeting hello"},
		{"http://localhost:2379", "elsewhere:1", loopback, " put greeting hello --endpoints http://127.0.0.1:2379"},
		{"http://0.0.0.0:0,https://0.0.0.0:1", "", everywhere, " put greeting hello --endpoints http://127.0.0.1:7"},
		{"https://0.0.0.0:7", "", everywhere, " status --endpoints https://name:7"},
		{"unix:///run/a", "", &net.UnixAddr{}, " put greeting hello --endpoints unix:///run/a"},
	} {
		t.Setenv("HOLDFAST_ENDPOINTS", c.variable)
		address := clientURL(server.Config{ListenClientURLs: c.listen, AdvertiseClientURLs: "https://name:7"}, c.bound)
		got := nextCommand(address, true)
		if !strings.HasSuffix(got, c.want) {
			t.Errorf("%s: got %q, want the end %q", c.listen, got, c.want)
		}
	}
}
