package e2e

import (
	"bufio"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// webSocket is a client that is as limited as Vitastor's: it needs each JSON object in one text frame.
// It shares no code with the server's library.
type webSocket struct {
	t        *testing.T
	conn     net.Conn
	in       *bufio.Reader
	response *http.Response
}

func dialWebSocket(t *testing.T, endpoint, path string, headers ...string) *webSocket {
	t.Helper()
	conn := must(net.Dial("tcp", host(endpoint)))(t)
	t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(time.Minute))
	fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: %s\r\nUpgrade: websocket\r\nConnection: upgrade\r\n"+
		"Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Version: 13\r\n%s\r\n", path, host(endpoint), strings.Join(append(headers, ""), "\r\n"))
	w := &webSocket{t: t, conn: conn, in: bufio.NewReader(conn)}
	if w.response = must(http.ReadResponse(w.in, nil))(t); w.response.StatusCode != http.StatusSwitchingProtocols {
		t.Fatalf("%s: %s", path, w.response.Status)
	}
	return w
}

// send writes a text frame of less than 126 bytes, with a mask of zeros.
func (w *webSocket) send(text string) {
	must(w.conn.Write(append([]byte{0x81, 0x80 | byte(len(text)), 0, 0, 0, 0}, text...)))(w.t)
}

// expect reads a frame, which must be one JSON object that contains want.
func (w *webSocket) expect(want string) {
	w.t.Helper()
	read := func(n uint64) []byte {
		b := make([]byte, n)
		must(io.ReadFull(w.in, b))(w.t)
		return b
	}
	head := read(2)
	size := uint64(head[1])
	switch size {
	case 126:
		size = uint64(binary.BigEndian.Uint16(read(2)))
	case 127:
		size = binary.BigEndian.Uint64(read(8))
	}
	payload := read(size)
	text := strings.NewReplacer(`, "`, `,"`, `": `, `":`).Replace(string(payload)) // protojson varies its spaces
	if head[0] != 0x81 || !json.Valid(payload) || strings.Contains(text, "\n") || !strings.Contains(text, want) {
		w.t.Fatalf("frame %#x with %.300q, want %.100q", head[0], text, want)
	}
}

// TestWebSocketStreams: watches and keep-alives are full duplex, with one JSON object per frame.
func TestWebSocketStreams(t *testing.T) {
	t.Parallel()
	endpoint := startCluster(t, 1).Endpoints()[0]
	client, ctx := connect(t, endpoint), patient(t)
	for _, path := range []string{"/v3/watch", "/v3beta/watch", "/v3/watch?method=GET"} {
		watch := dialWebSocket(t, endpoint, path)
		watch.send(`{"create_request":{"key":"aw==","watch_id":7}}`)
		watch.expect(`"watch_id":"7","created":true`)
		for _, value := range []string{"small", strings.Repeat("large", 200_000)} {
			must(client.Put(ctx, "k", value))(t)
			watch.expect(base64.StdEncoding.EncodeToString([]byte(value)))
		}
		watch.send(`{"progress_request":`)
		watch.send(`{}}`)
		watch.expect(`"watch_id":"-1"`)
		watch.send(`{"cancel_request":{"watch_id":7}} {"create_request":{"key":"aw==","watch_id":8}}`)
		watch.expect(`"watch_id":"7","canceled":true`)
		watch.expect(`"watch_id":"8","created":true`)
		watch.conn.Close()
	}
	lease := must(client.Grant(ctx, 100))(t)
	renewals := dialWebSocket(t, endpoint, "/v3/lease/keepalive")
	for range 2 {
		renewals.send(fmt.Sprintf(`{"ID":"%d"}`, lease.ID))
		renewals.expect(`"TTL":"100"`)
	}
	dialWebSocket(t, endpoint, "/v3/nothing").expect(`"code":5`)
}

// TestWebSocketPermissions: the token comes from the subprotocols or from a cookie.
func TestWebSocketPermissions(t *testing.T) {
	t.Parallel()
	endpoint := startCluster(t, 1, "--bcrypt-cost=4").Endpoints()[0]
	client, ctx := connect(t, endpoint), patient(t)
	for _, name := range []string{"root", "reader"} {
		must(client.RoleAdd(ctx, name))(t)
		must(client.UserAdd(ctx, name, "secret"))(t)
		must(client.UserGrantRole(ctx, name, name))(t)
	}
	must(client.RoleGrantPermission(ctx, "reader", "k", "", clientv3.PermissionType(clientv3.PermRead)))(t)
	must(client.AuthEnable(ctx))(t)
	token := must(client.Authenticate(ctx, "reader", "secret"))(t).Token
	const protocol, allowed = "Sec-WebSocket-Protocol: ", `"created":true}`
	for _, c := range []struct {
		headers   []string
		key, want string
	}{
		{[]string{protocol + "Bearer, " + token}, "k", allowed},
		{[]string{protocol + "Bearer," + token}, "k", allowed},
		{[]string{"Cookie: token=" + token}, "k", allowed},
		{[]string{protocol + "Bearer, wrong", "Cookie: token=" + token}, "k", allowed},
		{[]string{protocol + "Bearer, " + token}, "other", "permission denied"},
		{[]string{protocol + "Bearer, wrong"}, "k", "invalid auth token"},
		{nil, "k", "user name is empty"},
	} {
		watch := dialWebSocket(t, endpoint, "/v3/watch", c.headers...)
		asked := len(c.headers) > 0 && strings.HasPrefix(c.headers[0], protocol)
		if got := watch.response.Header.Get("Sec-WebSocket-Protocol"); (got == "Bearer") != asked {
			t.Errorf("%q: subprotocol %q", c.headers, got)
		}
		watch.send(`{"create_request":{"key":"` + base64.StdEncoding.EncodeToString([]byte(c.key)) + `"}}`)
		watch.expect(c.want)
	}
}
