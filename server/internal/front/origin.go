package front

import (
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"github.com/holdfast-db/holdfast/server/settings"
)

// originPolicy decides which web pages may send requests. A browser names a request's page in the header Origin. The
// member must refuse the request itself: CORS only hides the response from the page, and doesn't apply to WebSocket.
type originPolicy struct {
	listed map[string]bool // the canonical origins of --cors; "*" allows any origin
	names  map[string]bool // in lower case: the host names that the operator has given to this member
}

func newOriginPolicy(set *settings.Settings) originPolicy {
	p := originPolicy{listed: map[string]bool{}, names: map[string]bool{"localhost": true}}
	for origin := range strings.SplitSeq(set.CORS, ",") {
		p.listed[canonicalOrigin(strings.TrimSpace(origin))] = true
	}
	delete(p.listed, "")
	for _, u := range set.AdvertiseClient {
		p.names[strings.ToLower(u.Hostname())] = true
	}
	for name := range whitelist(set.HostWhitelist) {
		p.names[strings.ToLower(name)] = true
	}
	return p
}

// canonicalOrigin spells an origin as browsers do: in lower case, without the scheme's default port.
func canonicalOrigin(origin string) string {
	origin = strings.ToLower(strings.TrimSuffix(origin, "/"))
	if strings.HasPrefix(origin, "https://") {
		return strings.TrimSuffix(origin, ":443")
	}
	return strings.TrimSuffix(origin, ":80")
}

func (p originPolicy) allowsAny() bool { return p.listed["*"] }

// trusts reports whether a request has no origin, an origin that --cors names, or this member as its origin.
func (p originPolicy) trusts(r *http.Request) bool {
	origin := r.Header.Get("Origin")
	if origin == "" || p.listed[canonicalOrigin(origin)] {
		return true
	}
	u, err := url.Parse(origin)
	if err != nil || !strings.EqualFold(u.Host, r.Host) {
		return false
	}
	// WebSocket libraries send their target as the origin. So does a page whose owner has made its name resolve to this
	// member (DNS rebinding). No stranger controls an address or this member's own names, or has its certificate.
	_, err = netip.ParseAddr(u.Hostname())
	return err == nil || r.TLS != nil || p.names[strings.ToLower(u.Hostname())] || p.allowsAny()
}

// addHeaders lets a page of an allowed origin read the response.
func (p originPolicy) addHeaders(h http.Header, origin string) {
	switch {
	case p.allowsAny():
		origin = "*"
	case !p.listed[canonicalOrigin(origin)]:
		return
	}
	h.Add("Access-Control-Allow-Methods", "POST, GET, OPTIONS, PUT, DELETE")
	h.Add("Access-Control-Allow-Origin", origin)
	h.Add("Access-Control-Allow-Headers", "accept, content-type, authorization")
}

func refuseOrigin(w http.ResponseWriter, r *http.Request) {
	text := fmt.Sprintf("the origin %q is not allowed: add it to the member's --cors, or send no Origin header", r.Header.Get("Origin"))
	http.Error(w, text, http.StatusForbidden)
}
