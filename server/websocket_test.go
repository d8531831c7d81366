package server

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"go.uber.org/goleak"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// test/e2e tests what WebSocket has in common with etcd. These tests cover the limits.

const createWatch = `{"create_request":{"key":"aw=="}}`

func dialWebSocket(t *testing.T, c *cluster, path string, header http.Header) *websocket.Conn {
	t.Helper()
	conn, _, err := websocket.Dial(within(t, poll.Limit), c.configs[0].AdvertiseClientURLs+path, &websocket.DialOptions{HTTPHeader: header})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.CloseNow() })
	conn.SetReadLimit(-1)
	return conn
}

// exchange sends a message, unless it is empty, and returns the next message or the error.
func exchange(t *testing.T, conn *websocket.Conn, message string) string {
	ctx := within(t, poll.Limit)
	if message != "" {
		conn.Write(ctx, websocket.MessageText, []byte(message)) // the read reports a failure
	}
	_, response, err := conn.Read(ctx)
	if err != nil {
		return err.Error()
	}
	return string(response)
}

func expectMessage(t *testing.T, conn *websocket.Conn, message, want string) {
	t.Helper()
	if got := exchange(t, conn, message); !strings.Contains(got, want) {
		t.Errorf("%.40q: got %.200q, want %q", message, got, want)
	}
}

func TestWebSocketOriginAndHost(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(c *Config) { c.CORS, c.HostWhitelist = "http://listed.test,https://port.test:443", "127.0.0.1" })
	url := c.configs[0].AdvertiseClientURLs
	for _, k := range []struct {
		origin, host string
		want         int
	}{
		{"", "", 101}, {"http://listed.test", "", 101}, {url, "", 101},
		{"https://port.test", "", 101}, {"http://listed.test:80", "", 101}, {"http://port.test:443", "", 403}, {"https://port.test:80", "", 403},
		{"http://other.test", "", 403}, {"https://listed.test", "", 403}, {"null", "", 403},
		{"http://rebound.test", "rebound.test", 421},
	} {
		conn, response, err := websocket.Dial(within(t, poll.Limit), url+"/v3/watch", &websocket.DialOptions{HTTPHeader: http.Header{"Origin": {k.origin}}, Host: k.host})
		if response == nil || response.StatusCode != k.want {
			t.Errorf("origin %q, host %q: %v, want status %d", k.origin, k.host, err, k.want)
		}
		if err == nil {
			conn.CloseNow()
		}
	}
	request, _ := http.NewRequestWithContext(within(t, poll.Limit), http.MethodOptions, url+"/v3/kv/range", nil)
	request.Header.Set("Origin", "https://port.test")
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	noError(t, err)
	response.Body.Close()
	if got := response.Header.Get("Access-Control-Allow-Origin"); got != "https://port.test" {
		t.Errorf("CORS allows %q", got)
	}
}

// With --cors=* any page may connect, but not with the cookie of the browser's user.
func TestWebSocketCookieNeedsTrustedOrigin(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(c *Config) { c.BcryptCost, c.CORS = 4, "*" })
	cli, ctx := c.client(), within(t, poll.Limit)
	cli.UserAdd(ctx, "root", "secret")
	cli.UserGrantRole(ctx, "root", "root")
	cli.AuthEnable(ctx)
	login, err := cli.Authenticate(ctx, "root", "secret")
	if err != nil {
		t.Fatal(err)
	}
	for _, k := range []struct{ origin, header, value, want string }{
		{c.configs[0].AdvertiseClientURLs, "Cookie", "token=" + login.Token, `"revision"`},
		{"http://other.test", "Cookie", "token=" + login.Token, "user name is empty"},
		{"http://other.test", "Authorization", login.Token, `"revision"`},
	} {
		conn := dialWebSocket(t, c, "/v3/kv/put", http.Header{"Origin": {k.origin}, k.header: {k.value}})
		expectMessage(t, conn, `{"key":"aw=="}`, k.want)
		expectMessage(t, conn, "", "StatusNoStatusRcvd")
	}
}

func TestWebSocketRequestLimits(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(c *Config) { c.MaxRequestBytes = 1000 })
	limit := c.members[0].settings.MessageBytesMax()
	key := func(bytes int) string { return `{"key":"` + strings.Repeat("AAAA", bytes/3) + `"}` }
	for _, k := range []struct{ path, message, want string }{
		{"/v3/kv/put", key(2000), "request is too large"},
		{"/v3/kv/put", "not JSON", `"code":3`},
		{"/v3/watch", `{"create_request":` + key(2*limit) + `}`, "larger than max"},
		{"/v3/watch", `{"create_request":` + key(4*limit) + `}`, "StatusMessageTooBig"},
	} {
		expectMessage(t, dialWebSocket(t, c, k.path, nil), k.message, k.want)
	}

	// A message that a disconnection cuts short is not a request, even if it is valid JSON.
	conn := dialWebSocket(t, c, "/v3/kv/put", nil)
	part, _ := conn.Writer(within(t, poll.Limit), websocket.MessageText)
	fmt.Fprint(part, `{"key":"aw=="}`, strings.Repeat(" ", 64<<10))
	conn.CloseNow()
	c.restart(t) // waits for the connection's handler
	if revision := c.members[0].Status().Revision; revision != 1 {
		t.Errorf("revision %d after refused and incomplete requests", revision)
	}
}

// A client that leaves frees its watcher. A stop tells clients why their streams end, and a client
// that doesn't read delays it by no more than the request timeout.
func TestWebSocketEnds(t *testing.T) {
	before := goleak.IgnoreCurrent()
	c := newCluster(t, 1, func(c *Config) { c.HeartbeatMS, c.ElectionMS = 20, 100 })
	s, cli := c.members[0], c.client()
	var conns [3]*websocket.Conn
	for i, create := range []string{createWatch, createWatch, `{"create_request":{"key":"cXVpZXQ="}}`} {
		conns[i] = dialWebSocket(t, c, "/v3/watch", nil)
		expectMessage(t, conns[i], create, "created")
	}
	gone, stalled, reading := conns[0], conns[1], conns[2]
	gone.CloseNow()
	poll.Until(t, "the watcher to be freed", func() bool {
		return strings.Contains(fetch(t, c.configs[0].AdvertiseClientURLs+"/metrics"), "\netcd_debugging_mvcc_watcher_total 2\n")
	})
	for range 16 { // more than the sockets buffer
		if _, err := cli.Put(t.Context(), "k", strings.Repeat("v", 1<<20)); err != nil {
			t.Fatal(err)
		}
	}
	go s.Stop()
	expectMessage(t, reading, "", "server stopped")
	expectMessage(t, reading, "", "StatusNoStatusRcvd")
	awaitStop(t, s, 30*time.Second)
	stalled.CloseNow()
	cli.Close()
	goleak.VerifyNone(t, before)
}

// With --cors=* a page can't use the client certificate of the browser's user.
func TestWebSocketCertificateNeedsTrustedOrigin(t *testing.T) {
	t.Parallel()
	p := newTestCerts(t)
	member := p.issue("member", "127.0.0.1")
	url := newCluster(t, 1, overTLS(member, member), func(c *Config) { c.CORS = "*" }).configs[0].AdvertiseClientURLs
	p.issue("client")
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: p.config("client")}}
	defer client.CloseIdleConnections()
	for origin, want := range map[string]int{"": 101, url: 101, "https://other.test": 403} {
		options := &websocket.DialOptions{HTTPClient: client, HTTPHeader: http.Header{"Origin": {origin}}}
		conn, response, err := websocket.Dial(within(t, poll.Limit), url+"/v3/watch", options)
		if response == nil || response.StatusCode != want {
			t.Errorf("origin %q: %v, want status %d", origin, err, want)
		}
		if err == nil {
			conn.CloseNow()
		}
	}
}

func TestJSONNames(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	send := func(path, message, want string) { expectMessage(t, dialWebSocket(t, c, path, nil), message, want) }
	send("/v3/kv/txn", `{"compare":[{"key":"aw==","target":"version","result":"less","version":1}]}`, `"succeeded":true`)
	send("/v3/kv/txn", `{"compare":[{"key":"aw==","result":"<"}]}`, "use one of EQUAL")

	watch := dialWebSocket(t, c, "/v3/watch", nil)
	expectMessage(t, watch, `{"create_request":{"key":"aw==","filters":["noput"]}}`, `"created":true`)
	send("/v3/kv/put", `{"key":"aw==","ttl":60}`, "has no field")
	send("/v3/kv/put", `{"key":"aw=="}`, "revision")
	send("/v3/kv/deleterange", `{"key":"aw=="}`, "deleted")
	expectMessage(t, watch, "", `"DELETE"`)
	expectMessage(t, watch, `{"create_request":{"key":"aw==","filters":["put"]}}`, "use one of NOPUT")

}
