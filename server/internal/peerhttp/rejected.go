package peerhttp

import (
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/server/settings"
)

// A joining member detects from the member list that it cannot join. It sends these headers with its next request, so
// that the rejection also appears in the logs of the cluster's members.
const (
	rejectedHeader     = "X-Holdfast-Rejected" // the reason
	rejectedNameHeader = "X-Holdfast-Name"
	rejectedURLsHeader = "X-Holdfast-Peer-URLs"
)

func (c *Client) tellRejected(r *http.Request) {
	if c.Rejected == "" {
		return
	}
	r.Header.Set(rejectedHeader, headerText(c.Rejected))
	r.Header.Set(rejectedNameHeader, headerText(c.Settings.Name))
	r.Header.Set(rejectedURLsHeader, headerText(strings.Join(settings.URLStrings(c.Settings.AdvertisePeer), ",")))
}

// headerText converts s to one line of printable ASCII of at most reasonMax bytes.
func headerText(s string) string {
	s = strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return ' '
		}
		return r
	}, s)
	return strings.TrimSpace(s[:min(len(s), reasonMax)])
}

// logRejected logs the reason for a failed join, and passes it to the member, if the request contains one.
func (h *handler) logRejected(r *http.Request) {
	reason, name := headerText(r.Header.Get(rejectedHeader)), headerText(r.Header.Get(rejectedNameHeader))
	if reason == "" {
		return
	}
	h.member.JoinFailed(name, reason)
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		host = r.RemoteAddr // a unix socket has no port
	}
	if times, due := h.told.Due(host+" "+name, time.Now()); due {
		h.log.Warn("a member could not join", "name", name, "peer-urls", headerText(r.Header.Get(rejectedURLsHeader)),
			"remote", r.RemoteAddr, "reason", reason, "attempts", times)
	}
}
