package status

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// Only Linux has the address 127.0.0.11 by default. A connection to 0.0.0.0 doesn't reach that address.
func TestStatusWithUnspecifiedClientHost(t *testing.T) {
	port, err := proc.FreePort() // status also tries that port at 127.0.0.1, where no other test may listen
	if err != nil {
		t.Fatal(err)
	}
	endpoint := fmt.Sprint("http://127.0.0.11:", port)
	servertest.Start(t, 1, func(c *server.Config) {
		c.ListenClientURLs += "," + endpoint
		c.AdvertiseClientURLs = strings.Replace(endpoint, "127.0.0.11:", "0.0.0.0:", 1)
		c.InitialAdvertisePeerURLs = strings.Replace(c.ListenPeerURLs, "127.0.0.1:", "127.0.0.11:", 1)
	})
	status, err := holdfast(t, "status", "--endpoints", endpoint)
	if err != nil || !strings.Contains(status, endpoint) || strings.Contains(status, "0.0.0.0") {
		t.Errorf("status: %v\n%s", err, status)
	}
}
