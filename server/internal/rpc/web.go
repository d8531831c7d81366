package rpc

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/mem"
)

// webRequest is a request that isn't gRPC's, served by an http.Handler. To that it is the
// body and, through webResponse, the http.ResponseWriter.
type webRequest struct {
	stream
	target  string
	body    []byte        // what has come and wasn't read; guarded by conn.mu
	arrived chan struct{} // a token when body or ended have changed
}

// openWeb begins a request of HTTP.
func (c *conn) openWeb(f *http2.MetaHeadersFrame, h *header) error {
	target, err := url.ParseRequestURI(h.path)
	if err != nil && h.path != "*" { // OPTIONS *
		return streamError(f.StreamID, http2.ErrCodeProtocol)
	}
	w := &webRequest{target: h.path, arrived: make(chan struct{}, 1)}
	w.request, w.length = w, h.length
	w.ctx, w.cancel = context.WithCancel(c.ctx)
	r := &http.Request{
		Method: h.method, URL: target, RequestURI: h.path, Host: h.authority, Header: http.Header{},
		Proto: "HTTP/2.0", ProtoMajor: 2, ContentLength: h.length, Body: http.NoBody, RemoteAddr: c.peer.Addr.String(),
	}
	for _, field := range h.fields {
		r.Header.Add(field.Name, field.Value)
	}
	if info, ok := c.client.Auth.(credentials.TLSInfo); ok {
		r.TLS = &info.State
	}
	if !f.StreamEnded() {
		r.Body = (*webBody)(w)
	}
	c.add(&w.stream, f)
	if f.StreamEnded() {
		if err := w.receive(nil, true); err != nil {
			return err
		}
		r.ContentLength = 0
	}
	w.handling = true
	go w.serve(r.WithContext(w.ctx))
	return nil
}

// take implements request.
func (w *webRequest) take(data []byte, _ bool) error {
	w.body = append(w.body, data...)
	select {
	case w.arrived <- struct{}{}:
	default:
	}
	return nil
}

// unread implements request.
func (w *webRequest) unread() int { return len(w.body) }

// path implements request.
func (w *webRequest) path() string { return w.target }

// serve runs the handler. One that panics ends its own stream and no other, as with net/http.
func (w *webRequest) serve(r *http.Request) {
	c := w.conn
	response := &webResponse{request: w, header: http.Header{}, head: r.Method == http.MethodHead}
	defer w.handled()
	defer func() {
		problem := recover()
		if problem == nil {
			return
		}
		if problem != http.ErrAbortHandler { //nolint:errorlint // a value, not an error
			c.server.Log.Error("an HTTP handler panicked", "path", r.URL.Path, "problem", problem, "stack", string(debug.Stack()))
		}
		c.mu.Lock()
		if !w.closed {
			c.resetStream(w.id, http2.ErrCodeInternal)
		}
		c.mu.Unlock()
		c.flush()
	}()
	c.client.Web.ServeHTTP(response, r)
	response.finish()
}

// webBody is a request's body.
type webBody webRequest

// Read implements io.Reader.
func (b *webBody) Read(p []byte) (int, error) {
	w, c := (*webRequest)(b), b.conn
	for {
		c.mu.Lock()
		n := copy(p, w.body)
		w.body = w.body[n:]
		ended, closed := w.ended, w.closed
		w.refillWindow()
		c.mu.Unlock()
		c.flush()
		switch {
		case n > 0 || len(p) == 0:
			return n, nil
		case ended:
			return 0, io.EOF
		case closed:
			return 0, io.ErrUnexpectedEOF
		}
		select {
		case <-w.arrived:
		case <-w.ctx.Done():
			return 0, w.ctx.Err()
		}
	}
}

// Close implements io.Closer. What is left of the body is refused when the response ends.
func (b *webBody) Close() error { return nil }

// webResponse is the http.ResponseWriter of a request. The first bytes are held back, so
// that a small response has its length in the header.
type webResponse struct {
	request *webRequest
	header  http.Header
	head    bool // only the header is wanted
	status  int  // 0: not yet set
	fields  http.Header
	first   []byte
	sent    bool // the header is
}

// firstMax is how much is held back.
const firstMax = 4 << 10

var (
	_ http.ResponseWriter = (*webResponse)(nil)
	_ http.Flusher        = (*webResponse)(nil)
)

// Header implements http.ResponseWriter.
func (r *webResponse) Header() http.Header { return r.header }

// EnableFullDuplex is for http.ResponseController: over HTTP/2 a handler may always read
// while it writes.
func (r *webResponse) EnableFullDuplex() error { return nil }

// WriteHeader implements http.ResponseWriter.
func (r *webResponse) WriteHeader(status int) {
	if r.status != 0 {
		return
	}
	if status >= 100 && status < 200 { // another follows (RFC 9110 §15.2)
		r.sendHeader(status, r.header, false)
		return
	}
	r.status, r.fields = status, r.header.Clone()
}

// Write implements http.ResponseWriter.
func (r *webResponse) Write(p []byte) (int, error) {
	r.WriteHeader(http.StatusOK) // unless there was another
	if r.status == http.StatusNoContent || r.status == http.StatusNotModified {
		return 0, http.ErrBodyNotAllowed
	}
	if r.head {
		return len(p), nil
	}
	if !r.sent && len(r.first)+len(p) <= firstMax {
		r.first = append(r.first, p...)
		return len(p), nil
	}
	r.begin(append(r.first, p[:min(len(p), firstMax)]...), false)
	r.send(r.first)
	r.first = nil
	r.send(p)
	return len(p), r.request.awaitSent()
}

// Flush implements http.Flusher.
func (r *webResponse) Flush() {
	r.WriteHeader(http.StatusOK)
	r.begin(r.first, false)
	r.send(r.first)
	r.first = nil
}

// begin sends the header, once. beginning is the body's, from which its type is guessed if
// the handler hasn't set one. last: there is no body.
func (r *webResponse) begin(beginning []byte, last bool) {
	if r.sent {
		return
	}
	r.sent = true
	if len(beginning) > 0 && r.fields["Content-Type"] == nil && r.fields.Get("Content-Encoding") == "" {
		r.fields.Set("Content-Type", http.DetectContentType(beginning))
	}
	if r.fields["Date"] == nil {
		r.fields.Set("Date", time.Now().UTC().Format(http.TimeFormat))
	}
	r.sendHeader(r.status, r.fields, last)
}

func (r *webResponse) sendHeader(status int, header http.Header, last bool) {
	fields := []hpack.HeaderField{{Name: ":status", Value: strconv.Itoa(status)}}
	for name, values := range header {
		name = strings.ToLower(name) // §8.2.1
		if perConnection(name) {
			continue
		}
		for _, v := range values {
			fields = append(fields, hpack.HeaderField{Name: name, Value: cleanValue.Replace(v)})
		}
	}
	c := r.request.conn
	c.mu.Lock()
	r.request.respond(fields, last)
	c.mu.Unlock()
	c.flush()
}

// cleanValue keeps a handler's text from breaking the header's form (§8.2.1), as net/http does.
var cleanValue = strings.NewReplacer("\r", " ", "\n", " ", "\x00", " ")

func (r *webResponse) send(p []byte) {
	if len(p) == 0 || r.head {
		return
	}
	c := r.request.conn
	data := mem.Copy(p, mem.DefaultBufferPool())
	c.mu.Lock()
	r.request.enqueue(mem.BufferSlice{data})
	c.mu.Unlock()
	c.flush()
}

// finish ends the response after the handler has returned.
func (r *webResponse) finish() {
	r.WriteHeader(http.StatusOK)
	bodyless := r.head || r.status == http.StatusNoContent || r.status == http.StatusNotModified
	if !r.sent && !bodyless && r.fields["Content-Length"] == nil {
		r.fields.Set("Content-Length", strconv.Itoa(len(r.first)))
	}
	r.begin(r.first, len(r.first) == 0)
	r.send(r.first)
	c := r.request.conn
	c.mu.Lock()
	r.request.finish(nil)
	c.mu.Unlock()
	c.flush()
}
