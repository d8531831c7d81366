package member

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/recovery"
	"github.com/holdfast-db/holdfast/transport"
)

// noteRefused tells the monitor and the operator of a peer that this member refuses.
func (m *Member) noteRefused(peer transport.Hello, remote net.Addr, why *transport.Refusal) {
	if why.Code == transport.RefusedCluster || why.Code == transport.RefusedMember {
		m.monitored(func(r *recovery.Monitor, self recovery.Self) { r.OtherCluster(self, peer) })
	}
	times, due := m.refused.Due(fmt.Sprint(peer.From, why.Code), time.Now())
	if !due {
		return
	}
	m.log.Warn("refusing a member", "peer", peer.From.String(), "name", m.nameOf(peer), "peer-urls", peer.URLs,
		"remote", remote.String(), "reason", why.Reason, "attempts", times)
}

// nameOf returns the name of the listed member that a peer is, or whose address it
// uses; "" if there is none.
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
