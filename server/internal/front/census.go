package front

import (
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/server/internal/logging"
)

// hostsShown is the number of hosts that a census names.
const hostsShown = 3

// census counts the open client connections by host, and warns as they approach the limit. Unlike top's accounts, it
// includes the connections that have sent no request.
type census struct {
	log   *slog.Logger
	limit int // 0 means no limit
	lines logging.Repeats

	mu      sync.Mutex
	hosts   map[string]int // has no zero
	open    int
	waiting int // listeners without a slot
}

// remoteHost returns the IP address of a client, or "local" for a Unix socket.
func remoteHost(remote net.Addr) string {
	if tcp, ok := remote.(*net.TCPAddr); ok {
		return tcp.IP.String()
	}
	return "local"
}

func (c *census) opened(host string) {
	c.mu.Lock()
	c.hosts[host]++
	c.open++
	c.mu.Unlock()
	if c.totals().Near() && c.due("near") {
		c.log.Warn("client connections are near the connection limit", c.fields()...)
	}
}

func (c *census) closed(host string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open--
	c.hosts[host]--
	if c.hosts[host] == 0 {
		delete(c.hosts, host)
	}
}

// beginWaiting records that a listener has found no free slot.
func (c *census) beginWaiting() {
	c.mu.Lock()
	c.waiting++
	c.mu.Unlock()
	if c.due("reached") {
		c.log.Warn("the connection limit is reached; new clients wait", c.fields()...)
	}
}

func (c *census) endWaiting() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.waiting--
}

func (c *census) due(event string) bool {
	_, due := c.lines.Due(event, time.Now())
	return due
}

func (c *census) fields() []any {
	now := c.withHosts()
	return []any{"connections", now.Open, "limit", now.Limit, "hosts", now.HostsText(), "action", reason.ConnectionsAdvice}
}

// totals returns the figures that are public.
func (c *census) totals() reason.Connections {
	c.mu.Lock()
	defer c.mu.Unlock()
	return reason.Connections{Open: c.open, Limit: c.limit, Reached: c.waiting > 0}
}

func (c *census) withHosts() reason.Connections {
	now := c.totals()
	largest := diagnosis.Ranking[reason.Host]{Limit: hostsShown}
	c.mu.Lock()
	defer c.mu.Unlock()
	for host, n := range c.hosts {
		largest.Offer(int64(n), func() reason.Host { return reason.Host{Address: host, Connections: n} })
	}
	now.Hosts = largest.Rows
	return now
}
