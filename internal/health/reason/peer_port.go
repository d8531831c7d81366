package reason

import (
	"net/netip"
	"net/url"
	"strings"
)

// The consequence of an open peer URL, and the next step, for the member's log and for tools.
const (
	OpenPeerRisk = "anyone who reaches the port can read all values, password hashes and login tokens, and so act as root"
	OpenPeerNext = "remove --peer-admit=anyone, or with etcd, use https peer URLs with --peer-trusted-ca-file; until then, let only members reach the port"
)

// OpenPeerURLs returns the peer URLs that are open: they are beyond loopback, and verify no certificate of a caller.
// verifies is true if the https URLs verify the caller's certificate. Any host name other than localhost counts as
// beyond loopback.
func OpenPeerURLs(urls []string, verifies bool) (open []string) {
	for _, raw := range urls {
		u, err := url.Parse(strings.TrimSpace(raw))
		if err != nil || u.Scheme != "http" && (u.Scheme != "https" || verifies) {
			continue
		}
		ip, _ := netip.ParseAddr(u.Hostname()) // the zero address of a name is not loopback
		if !ip.IsLoopback() && !strings.EqualFold(u.Hostname(), "localhost") {
			open = append(open, u.String())
		}
	}
	return open
}
