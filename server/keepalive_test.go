package server

import (
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// A configuration file with "grpc-keepalive-interval: 30" means 30 ns.
func TestKeepAliveOfNanoseconds(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(c *Config) { c.KeepAliveInterval, c.KeepAliveTimeout = 30, 20 })
	_, err := c.client().Put(within(t, poll.Limit), "k", "v")
	noError(t, err)
}
