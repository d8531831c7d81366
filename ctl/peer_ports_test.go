package ctl

import (
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// Two members listen beyond loopback, but only the second member keeps its port open, and the commands are given only the first member's endpoint.
func TestOpenPeerPortWarnings(t *testing.T) {
	cluster := servertest.Start(t, 3, func(c *server.Config) {
		c.InitialAdvertisePeerURLs = strings.Replace(c.InitialAdvertisePeerURLs, "http:", "https:", 1)
		c.ListenPeerURLs, c.PeerTLS.Auto = c.InitialAdvertisePeerURLs, true
		if c.Name != "n1" {
			c.ListenPeerURLs = strings.Replace(c.ListenPeerURLs, "127.0.0.1", "0.0.0.0", 1)
		}
		if c.Name == "n2" {
			c.PeerAdmit = "anyone"
		}
	})
	warning := "no login is needed at the peer port of n2 (" + cluster.Config(1).ListenPeerURLs + "): anyone"
	t.Setenv("HOLDFAST_ENDPOINTS", cluster.Addr(0))
	t.Setenv("HOLDFAST_COMMAND_TIMEOUT", "1m")
	t.Setenv("ETCD_DATA_DIR", t.TempDir())
	t.Setenv("ETCD_INITIAL_CLUSTER", cluster.Config(0).InitialCluster)
	for _, step := range []struct {
		args  string
		warns bool
	}{
		{"user add root:r", false},
		{"doctor", false},
		{"auth enable", true},
		{"doctor --user root:r", true},
		{"doctor --endpoints " + cluster.Addr(1), true}, // without a login, the members aren't listed
	} {
		out, err := runAsHoldfastd(step.args)
		if strings.Contains(out, warning) != step.warns || err != nil && !strings.HasPrefix(step.args, "doctor") {
			t.Errorf("%s: want the warning: %t\n%s", step.args, step.warns, out)
		}
	}
}
