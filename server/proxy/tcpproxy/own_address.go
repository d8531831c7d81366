package tcpproxy

import (
	"fmt"
	"net"
	"slices"
)

// RefuseOwnAddress returns an error if an endpoint leads to a proxy that listens at listen, where each connection would
// come back as another connection. Both arguments are HOST:PORT. A name that doesn't resolve is accepted.
func RefuseOwnAddress(listen, endpoint string) error {
	_, wanted, _ := net.SplitHostPort(listen)
	host, port, err := net.SplitHostPort(endpoint)
	if err != nil || port != wanted {
		return nil
	}
	own, err := net.ResolveTCPAddr("tcp", listen)
	if err != nil {
		return nil
	}
	targets := []net.IP{net.IPv4zero}
	if host != "" {
		targets, _ = net.LookupIP(host)
	}
	if slices.ContainsFunc(targets, func(target net.IP) bool { return reaches(target, own.IP) }) {
		return fmt.Errorf("the endpoint %s is the proxy's own address (--listen-addr %s): pass the members' addresses, or listen at another port", endpoint, listen)
	}
	return nil
}

// reaches reports whether a connection to target arrives at a listener on own. A listener on the unspecified address has
// all addresses of the machine, and a connection to that address goes to the loopback address.
func reaches(target, own net.IP) bool {
	if own != nil && !own.IsUnspecified() {
		return target.Equal(own) || target.IsUnspecified() && own.IsLoopback()
	}
	local, _ := net.InterfaceAddrs()
	return target.IsLoopback() || target.IsUnspecified() || slices.ContainsFunc(local, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(target)
	})
}
