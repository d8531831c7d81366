package serve

import (
	"testing"

	"github.com/holdfast-db/holdfast/server/proxy/tcpproxy"
)

func TestHealthPortNeedsOneMemberPerHost(t *testing.T) {
	for _, c := range []struct {
		port    uint16
		second  string
		refused bool
	}{
		{2381, "a:2479", true},
		{2381, "b:2379", false},
		{0, "a:2479", false},
	} {
		f := gatewayFlags{healthPort: c.port}
		err := f.checkHealthPort([]tcpproxy.Endpoint{{Address: "a:2379"}, {Address: c.second}})
		if (err != nil) != c.refused {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
