package torture

import (
	"net"
	"net/url"
	"sync/atomic"

	"github.com/holdfast-db/holdfast/internal/testbed/faultnet"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// proxies is the network on loopback. Each member advertises the address of a TCP proxy in this process. The server
// may be any binary, so the proxy asks the kernel which member's process dialed a connection.
type proxies struct {
	*faultnet.Proxies
	added   int
	members atomic.Pointer[[]*proc.Member]
}

func newProxies() *proxies { return &proxies{Proxies: faultnet.NewProxies()} }

func (n *proxies) configure(o *proc.Options) {
	o.PeerURL = n.add
	prepare := o.Prepare
	o.Prepare = func(members []*proc.Member) {
		n.members.Store(&members)
		if prepare != nil {
			prepare(members)
		}
	}
}

// add puts a proxy in front of the next member's peer port and returns the URL to advertise.
func (n *proxies) add(listenURL string) (string, error) {
	u, err := url.Parse(listenURL)
	if err != nil {
		return "", err
	}
	address, err := n.Add(n.added, u.Host, n.caller)
	n.added++
	return u.Scheme + "://" + address, err
}

// caller returns the member that dialed a connection, or unknownMember.
func (n *proxies) caller(c *net.TCPConn) int {
	members := n.members.Load()
	if members == nil {
		return unknownMember
	}
	return faultnet.Dialer(c, *members)
}
