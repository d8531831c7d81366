package driver

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/transport"
)

// noteRefused is called after this member has refused a peer's connection. It logs the refusal at a limited rate.
// If the peer had the wrong cluster or member ID, noteRefused also informs the recovery monitor.
func (m *Member) noteRefused(peer transport.Hello, remote net.Addr, why *transport.Refusal) {
	if why.Code == transport.RefusedCluster || why.Code == transport.RefusedMember {
		m.withMonitor(func(r *recovery.Monitor, self recovery.Self) { r.OtherCluster(self, peer) })
	}
	times, due := m.refused.Due(fmt.Sprint(peer.From, why.Code), time.Now())
	if !due {
		return
	}
	m.log.Warn("refusing a member", "peer", peer.From.String(), "name", m.nameOf(peer), "peer-urls", peer.URLs,
		"remote", remote.String(), "reason", why.Reason, "attempts", times)
}

// nameOf returns the name of a connecting peer, for log messages. It searches the member list for the peer's ID
// or, failing that, for one of the peer's URLs. It returns "" if neither is listed.
func (m *Member) nameOf(peer transport.Hello) string {
	urls := strings.Split(peer.URLs, ",")
	name := ""
	for _, listed := range m.Members() {
		if listed.ID == uint64(peer.From) {
			return listed.Name
		}
		if slices.ContainsFunc(listed.PeerURLs, func(u string) bool { return slices.Contains(urls, u) }) {
			name = listed.Name
		}
	}
	return name
}
