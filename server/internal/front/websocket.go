package front

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/coder/websocket"

	"github.com/holdfast-db/holdfast/internal/base/portmux"
	"github.com/holdfast-db/holdfast/server/internal/origin"
)

// webSockets serves the JSON gateway over WebSocket, in etcd's format. A connection is one POST to
// its path: the client's messages are the body, and each JSON object of the response is a message.
//
// Vitastor's client treats every frame as a complete JSON object. So a message is never fragmented
// or compressed, the member sends no pings, and its close frame is empty. The socket's write
// deadline drops a client that stops reading (clientConn).
type webSockets struct {
	gateway         http.Handler
	origins         origin.Policy
	messageBytesMax int64

	sockets portmux.Conns // net/http does not track a connection after the upgrade
	running sync.RWMutex  // read-locked by each connection
}

// requestStreams are the paths that take any number of requests. On other paths the first message
// is the whole request.
var requestStreams = map[string]bool{"/v3/watch": true, "/v3/lease/keepalive": true}

// closeEchoWait is how long to wait for the client to echo the close frame. Some clients never do.
const closeEchoWait = 250 * time.Millisecond

// ServeHTTP implements http.Handler.
func (s *webSockets) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !headerHas(r.Header, "Upgrade", "websocket") || !headerHas(r.Header, "Connection", "upgrade") {
		s.gateway.ServeHTTP(w, r)
		return
	}
	// An untrusted origin has passed accessFilter only with --cors=*. Any page can make a browser present its client
	// certificate, so "*" does not cover such a connection.
	trusted := s.origins.Trusts(r)
	if !trusted && r.TLS != nil && len(r.TLS.PeerCertificates) > 0 {
		s.origins.Refuse(w, r)
		return
	}
	s.running.RLock()
	defer s.running.RUnlock()
	upgrade := &hijacker{ResponseWriter: w}
	conn, err := websocket.Accept(upgrade, r, &websocket.AcceptOptions{Subprotocols: []string{"Bearer"}, InsecureSkipVerify: true})
	if err != nil {
		return // Accept has responded
	}
	defer conn.CloseNow()
	if !s.sockets.Add(upgrade.socket) {
		return
	}
	defer s.sockets.Remove(upgrade.socket)
	conn.SetReadLimit(s.messageBytesMax)
	s.serve(conn, upgrade.socket, asPost(r, trusted))
}

// asPost returns the gateway's request for an upgrade. A browser can't set Authorization, so the
// token may be in the cookie "token" or in the subprotocols "Bearer, TOKEN". Any page can make a
// browser send the cookie, which therefore requires a trusted origin.
func asPost(r *http.Request, trusted bool) *http.Request {
	post := r.Clone(r.Context())
	post.Method, post.ContentLength = http.MethodPost, -1
	protocols := strings.Join(r.Header.Values("Sec-WebSocket-Protocol"), ",")
	if cookie, err := r.Cookie("token"); err == nil && trusted {
		post.Header.Set("Authorization", cookie.Value)
	} else if _, token, ok := strings.Cut(protocols, "Bearer,"); ok {
		post.Header.Set("Authorization", strings.TrimSpace(token))
	}
	return post
}

// serve runs the request until its response ends or the client leaves.
func (s *webSockets) serve(conn *websocket.Conn, socket net.Conn, post *http.Request) {
	ctx, cancel := context.WithCancel(post.Context())
	defer cancel()
	body, messages := io.Pipe()
	post = post.WithContext(ctx)
	post.Body = body
	many := requestStreams[post.URL.Path]
	var reader sync.WaitGroup
	defer reader.Wait()
	reader.Go(func() {
		if errors.Is(readMessages(conn, messages, many), websocket.ErrMessageTooBig) {
			reporter(socket)(messageTooLarge)
		}
		cancel()
		messages.CloseWithError(io.ErrUnexpectedEOF) // after io.EOF the gateway would run an empty request
	})
	s.gateway.ServeHTTP(&messageWriter{conn: conn, header: http.Header{}}, post)
	body.Close()
	defer time.AfterFunc(closeEchoWait, func() { socket.Close() }).Stop()
	_ = conn.Close(websocket.StatusNoStatusRcvd, "") // closes the socket, even after an error
}

// readMessages writes complete messages to the request's body until the connection closes. It keeps reading after the
// body is closed, because only a read responds to pings and detects a closed connection.
func readMessages(conn *websocket.Conn, body *io.PipeWriter, many bool) error {
	for {
		_, message, err := conn.Read(context.Background())
		if err != nil {
			return err
		}
		if len(message) > 0 {
			_, _ = body.Write(message) // fails only if the body is closed
		}
		if !many {
			body.Close()
		}
	}
}

// wait blocks until all connections are closed.
func (s *webSockets) wait() {
	s.running.Lock()
	defer s.running.Unlock()
}

// close closes all connections.
func (s *webSockets) close() { s.sockets.End() }

// messageWriter sends a response as text messages. grpc-gateway writes each JSON object with one
// call, and the newline after it with another.
type messageWriter struct {
	conn   *websocket.Conn
	header http.Header
}

func (w *messageWriter) Header() http.Header { return w.header }
func (w *messageWriter) WriteHeader(int)     {}
func (w *messageWriter) Flush()              {}

func (w *messageWriter) Write(p []byte) (int, error) {
	if message := bytes.TrimSuffix(p, []byte("\n")); len(message) > 0 {
		if err := w.conn.Write(context.Background(), websocket.MessageText, message); err != nil {
			return 0, err
		}
	}
	return len(p), nil
}

// hijacker records the socket of an upgraded connection, because closing the socket is the only way to interrupt a
// closing handshake.
type hijacker struct {
	http.ResponseWriter
	socket net.Conn
}

func (h *hijacker) Hijack() (_ net.Conn, buffers *bufio.ReadWriter, err error) {
	h.socket, buffers, err = http.NewResponseController(h.ResponseWriter).Hijack()
	return h.socket, buffers, err
}

// headerHas reports whether a comma-separated header contains token.
func headerHas(h http.Header, name, token string) bool {
	for _, value := range h.Values(name) {
		for item := range strings.SplitSeq(value, ",") {
			if strings.EqualFold(strings.TrimSpace(item), token) {
				return true
			}
		}
	}
	return false
}
