// Package origin decides which web pages may send requests to the HTTP listeners of members and proxies. A browser names
// a request's page in the header Origin. The server must refuse the request itself: CORS only hides the response from
// the page, and doesn't apply to WebSocket.
package origin

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/server/internal/logging"
)

// Policy is the rule of the listeners for clients and monitoring.
type Policy struct {
	listed map[string]bool // the canonical origins of --cors; "*" allows any origin
	names  map[string]bool // in lower case: the host names that the operator has given to this server

	log      *slog.Logger
	refusals *logging.Repeats // by origin
}

// NewPolicy returns the policy for the value of --cors, and the server's own host names.
func NewPolicy(log *slog.Logger, cors string, names ...string) Policy {
	p := Policy{listed: map[string]bool{}, names: map[string]bool{"localhost": true}, log: log, refusals: &logging.Repeats{}}
	for origin := range strings.SplitSeq(cors, ",") {
		p.listed[canonical(strings.TrimSpace(origin))] = true
	}
	for _, name := range names {
		p.names[strings.ToLower(strings.TrimSpace(name))] = true
	}
	delete(p.listed, "")
	delete(p.names, "")
	return p
}

// canonical spells an origin as browsers do: in lower case, without the scheme's default port.
func canonical(origin string) string {
	origin = strings.ToLower(strings.TrimSuffix(origin, "/"))
	if strings.HasPrefix(origin, "https://") {
		return strings.TrimSuffix(origin, ":443")
	}
	return strings.TrimSuffix(origin, ":80")
}

func (p Policy) allowsAny() bool { return p.listed["*"] }

// Trusts reports whether a request has no origin, an origin that --cors names, or this server as its origin.
func (p Policy) Trusts(r *http.Request) bool {
	origin := r.Header.Get("Origin")
	if origin == "" || p.listed[canonical(origin)] {
		return true
	}
	u, err := url.Parse(origin)
	if err != nil || !strings.EqualFold(u.Host, r.Host) {
		return false
	}
	// WebSocket libraries send their target as the origin. So does a page whose owner has made its name resolve to this
	// server (DNS rebinding). No stranger controls an address or this server's own names, or has its certificate.
	_, err = netip.ParseAddr(u.Hostname())
	return err == nil || r.TLS != nil || p.names[strings.ToLower(u.Hostname())] || p.allowsAny()
}

// Filter refuses the requests of pages that aren't allowed, and adds the CORS headers.
func (p Policy) Filter(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !p.allowsAny() && !p.Trusts(r) {
			p.Refuse(w, r)
			return
		}
		p.addHeaders(w.Header(), r.Header.Get("Origin"))
		next.ServeHTTP(w, r)
	})
}

// addHeaders lets a page of an allowed origin read the response.
func (p Policy) addHeaders(h http.Header, origin string) {
	switch {
	case p.allowsAny():
		origin = "*"
	case !p.listed[canonical(origin)]:
		return
	}
	h.Add("Access-Control-Allow-Methods", "POST, GET, OPTIONS, PUT, DELETE")
	h.Add("Access-Control-Allow-Origin", origin)
	h.Add("Access-Control-Allow-Headers", "accept, content-type, authorization")
}

// Refuse responds to a request whose origin is not allowed. Browsers hide the response from the page, so Refuse also logs
// each origin, at growing intervals.
func (p Policy) Refuse(w http.ResponseWriter, r *http.Request) {
	origin := fmt.Sprintf("%.300s", r.Header.Get("Origin")) // a host name has at most 253 characters
	if times, due := p.refusals.Due(origin, time.Now()); due {
		p.log.Warn("refused a request from a web page; if the page is yours, add its origin to --cors", "origin", origin, "remote-addr", r.RemoteAddr, "times", times)
	}
	text := fmt.Sprintf("the origin %q is not allowed: add it to the server's --cors, or send no Origin header", origin)
	http.Error(w, text, http.StatusForbidden)
}

// RefuseAll is the filter of the peer port, which has no login, and so is closed even to the pages of --cors. A browser
// may omit the origin from a GET, so next must require a POST for each change and for each read of keys.
func RefuseAll(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Origin") != "" {
			http.Error(w, "a peer URL serves no web page, whatever --cors lists: use a client URL", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}
