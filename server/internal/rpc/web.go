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

// webRequest is a plain HTTP request, which an http.Handler serves. The handler reads the body through webBody, and
// responds through webResponse.
type webRequest struct {
	stream
	target  string
	body    []byte        // received data that the handler has not read; guarded by conn.mu
	arrived chan struct{} // wakes Read when body or ended changes
}

// openWeb starts a plain HTTP request.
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

// serve runs the handler. As with net/http, a panic resets only the handler's own stream.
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

// Close implements io.Closer. Any unread part of the body is refused when the response ends.
func (b *webBody) Close() error { return nil }

// webResponse implements http.ResponseWriter. It buffers the first bytes of the body, so that a small response gets a
// Content-Length header.
type webResponse struct {
	request *webRequest
	header  http.Header
	head    bool // the request's method is HEAD
	status  int  // 0 until WriteHeader is called
	fields  http.Header
	first   []byte
	sent    bool // the headers were sent
}

// firstMax is the number of bytes that are buffered before the headers are sent.
const firstMax = 4 << 10

var (
	_ http.ResponseWriter = (*webResponse)(nil)
	_ http.Flusher        = (*webResponse)(nil)
)

// Header implements http.ResponseWriter.
func (r *webResponse) Header() http.Header { return r.header }

// EnableFullDuplex supports http.ResponseController. Over HTTP/2, a handler may always read while it writes.
func (r *webResponse) EnableFullDuplex() error { return nil }

// WriteHeader implements http.ResponseWriter.
func (r *webResponse) WriteHeader(status int) {
	if r.status != 0 {
		return
	}
	if status >= 100 && status < 200 { // informational: the final status follows (RFC 9110 §15.2)
		r.sendHeader(status, r.header, false)
		return
	}
	r.status, r.fields = status, r.header.Clone()
}

// Write implements http.ResponseWriter.
func (r *webResponse) Write(p []byte) (int, error) {
	r.WriteHeader(http.StatusOK) // does nothing if a status is already set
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

// begin sends the headers, unless they were already sent. If the handler set no Content-Type, it is detected from
// beginning, the first bytes of the body. last means that there is no body.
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

// cleanValue replaces the characters that are forbidden in a field value (§8.2.1), as net/http does.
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
