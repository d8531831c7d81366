package console

import (
	"crypto/subtle"
	"net"
	"net/http"
	"net/url"
	"strings"
)

// contentPolicy permits only the console's own files. Trusted Types without a policy make the browser refuse every
// string as HTML or script, so a key or a value can reach the page only as text.
const contentPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// ServeHTTP passes a request to the routes only if it comes from the console's own page.
//
// The token is the first element of the path, and not a cookie: a browser sends cookies to every port of a host.
func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", contentPolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
	token, _, slash := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	switch {
	case !isLoopback((&url.URL{Host: r.Host}).Hostname()): // DNS rebinding; any port is accepted, for ssh -L
		http.Error(w, "The Host header is not a loopback address. Open the URL that holdfast console printed.", http.StatusForbidden)
	case !fromOwnPage(r):
		http.Error(w, "The Origin header is not the console's. Open the URL that holdfast console printed.", http.StatusForbidden)
	case subtle.ConstantTimeCompare([]byte(token), []byte(s.token)) != 1:
		http.Error(w, "The token is missing or wrong. Open the URL that holdfast console printed; the URL changes at every start.", http.StatusForbidden)
	case !slash:
		http.Redirect(w, r, "/"+s.token+"/", http.StatusFound)
	default:
		http.StripPrefix("/"+token, &s.routes).ServeHTTP(w, r)
	}
}

// fromOwnPage checks the Origin header. Browsers omit it only for GET and HEAD, which serve the static files.
func fromOwnPage(r *http.Request) bool {
	origin := r.Header.Get("Origin")
	return origin == "http://"+r.Host || origin == "" && (r.Method == http.MethodGet || r.Method == http.MethodHead)
}

func isLoopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }
