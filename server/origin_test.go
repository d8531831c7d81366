package server

import (
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// A browser sends a page's POST without asking, so a refused request must have no effect.
func TestUnlistedOriginIsRefused(t *testing.T) {
	t.Parallel()
	type request struct {
		origin, host string
		allowed      bool
	}
	for name, tt := range map[string]struct {
		edit     func(*Config)
		requests []request
	}{
		"defaults": {func(c *Config) { c.AdvertiseClientURLs += ",http://Member.test:2379" }, []request{
			{"", "", true},
			{"", "any.test", true},
			{"http://page.test", "", false},
			{"null", "", false},
			{"http://127.0.0.1:1", "", false},
			{"http://rebound.test:2379", "rebound.test:2379", false},
			{"http://member.test:2379", "member.test:2379", true},
			{"http://member.test:8080", "member.test:2379", false},
			{"http://localhost:2379", "localhost:2379", true},
			{"ws://192.0.2.1:2379", "192.0.2.1:2379", true},
			{"http://[::1]:2379", "[::1]:2379", true},
		}},
		"lists": {func(c *Config) { c.CORS, c.HostWhitelist = "http://listed.test", "127.0.0.1,alias.test" }, []request{
			{"http://listed.test", "", true},
			{"http://page.test", "", false},
			{"http://alias.test:2379", "alias.test:2379", true},
		}},
		"any host": {func(c *Config) { c.HostWhitelist = "*,alias.test" }, []request{
			{"http://alias.test:2379", "alias.test:2379", true},
			{"http://rebound.test:2379", "rebound.test:2379", false},
		}},
		"any origin": {func(c *Config) { c.CORS = "*" }, []request{{"http://page.test", "", true}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 1, tt.edit)
			url := c.configs[0].ListenClientURLs
			for _, r := range tt.requests {
				before := c.members[0].Status().Revision
				code, text := putFrom(t, url, r.origin, r.host)
				written := c.members[0].Status().Revision > before
				if refused := code == http.StatusForbidden && strings.Contains(text, "--cors"); written != r.allowed || refused == r.allowed {
					t.Errorf("%+v: status %d, %q; written: %t", r, code, text, written)
				}
				options := &websocket.DialOptions{HTTPHeader: http.Header{"Origin": {r.origin}}, Host: r.host}
				conn, _, err := websocket.Dial(within(t, poll.Limit), url+"/v3/watch", options)
				if err == nil {
					conn.CloseNow()
				}
				if (err == nil) != r.allowed {
					t.Errorf("%+v: WebSocket: %v", r, err)
				}
			}
		})
	}
}

// A page whose name resolves to the member could otherwise read the cluster ID at the peer port, and then a snapshot.
func TestOriginsAtOtherListeners(t *testing.T) {
	t.Parallel()
	config := newCluster(t, 1, func(c *Config) { c.CORS, c.ListenMetricsURLs = "http://listed.test", freeURL(t) }).configs[0]
	for _, tt := range []struct {
		url, origin string
		refused     bool
	}{
		{config.ListenPeerURLs, "", false},
		{config.ListenPeerURLs, "http://listed.test", true},
		{config.ListenPeerURLs, config.ListenPeerURLs, true},
		{config.ListenMetricsURLs, "http://listed.test", false},
		{config.ListenMetricsURLs, "http://page.test", true},
	} {
		if code, text := putFrom(t, tt.url, tt.origin, ""); (code == http.StatusForbidden) != tt.refused {
			t.Errorf("%+v: status %d, %q", tt, code, text)
		}
	}
}

// A browser hides the 403 from the page, so the operator needs the log.
func TestRefusedOriginIsLogged(t *testing.T) {
	t.Parallel()
	var log syncBuffer
	config := newCluster(t, 1, func(c *Config) { c.Logger = slog.New(slog.NewTextHandler(&log, nil)) }).configs[0]
	for _, origin := range []string{"http://page.test", "http://page.test", "", "http://" + strings.Repeat("x", 5000), "http://last.test"} {
		putFrom(t, config.ListenClientURLs, origin, "")
	}
	awaitLog(t, &log, "refused a request from a web page", "origin=http://last.test")
	if text := log.String(); strings.Count(text, "origin=http://page.test") != 1 || strings.Contains(text, strings.Repeat("x", 1000)) {
		t.Errorf("want one line for the repeated origin, and the long origin shortened:\n%s", text)
	}
}

// putFrom sends a put as a page of the origin would. An empty host stands for the host of the URL.
func putFrom(t *testing.T, url, origin, host string) (code int, text string) {
	request, err := http.NewRequestWithContext(within(t, poll.Limit), http.MethodPost, url+"/v3/kv/put", strings.NewReader(`{"key":"aw=="}`))
	noError(t, err)
	request.Header.Set("Origin", origin)
	request.Host = host
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	noError(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	noError(t, err)
	return response.StatusCode, string(body)
}
