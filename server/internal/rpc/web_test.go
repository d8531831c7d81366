package rpc

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2"
	testpb "google.golang.org/grpc/interop/grpc_testing"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// webHandler has a path for each kind of response.
func webHandler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/small", func(w http.ResponseWriter, r *http.Request) { fmt.Fprintf(w, "%s %s", r.Proto, r.URL.Query().Get("a")) })
	mux.HandleFunc("/echo", func(w http.ResponseWriter, r *http.Request) { io.Copy(w, r.Body) })
	mux.HandleFunc("/none", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) })
	mux.HandleFunc("/fails", func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "no", http.StatusTeapot) })
	mux.HandleFunc("/panics", func(http.ResponseWriter, *http.Request) { panic("by a handler") })
	mux.HandleFunc("/stream", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Kind", "a\r\nb")
		for i := range 3 {
			fmt.Fprintln(w, i)
			w.(http.Flusher).Flush()
			time.Sleep(10 * time.Millisecond)
		}
	})
	return mux
}

// webClients returns two HTTP/2 clients: Go's client, and the same behind a reverse proxy.
func webClients(t *testing.T, s *testServer) map[string]*http.Client {
	h2 := &http.Transport{Protocols: new(http.Protocols)}
	h2.Protocols.SetUnencryptedHTTP2(true)
	t.Cleanup(h2.CloseIdleConnections)
	target, _ := url.Parse("http://" + s.address)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport, proxy.FlushInterval = h2, -1
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	before := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// Otherwise net/http discards the rest of an HTTP/1.1 request's body when the response begins.
		if err := http.NewResponseController(w).EnableFullDuplex(); err != nil {
			t.Error(err)
		}
		proxy.ServeHTTP(w, r)
	})}
	go before.Serve(l)
	t.Cleanup(func() { before.Close() })
	through := &http.Transport{Proxy: func(*http.Request) (*url.URL, error) { return nil, nil }, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", l.Addr().String())
	}}
	t.Cleanup(through.CloseIdleConnections)
	return map[string]*http.Client{"direct": {Transport: h2, Timeout: poll.Limit}, "reverse proxy": {Transport: through, Timeout: poll.Limit}}
}

func TestWebRequests(t *testing.T) {
	s := startServer(t, func(s *testServer) { s.web = webHandler() })
	large := strings.Repeat("0123456789", 300_000)
	for name, client := range webClients(t, s) {
		for _, c := range []struct {
			method, path, body string
			status             int
			want               string
			length             int64
		}{
			{"GET", "/small?a=b", "", 200, "HTTP/2.0 b", 10},
			{"HEAD", "/small", "", 200, "", -1},
			{"POST", "/echo", "body", 200, "body", 4},
			{"POST", "/echo", large, 200, large, -1},
			{"GET", "/none", "", 204, "", 0},
			{"GET", "/fails", "", 418, "no\n", 3},
			{"GET", "/nothing", "", 404, "404 page not found\n", 19},
			{"GET", "/stream", "", 200, "0\n1\n2\n", -1},
		} {
			request, _ := http.NewRequest(c.method, "http://"+s.address+c.path, strings.NewReader(c.body))
			response, err := client.Do(request)
			if err != nil {
				t.Fatalf("%s, %s: %v", name, c.path, err)
			}
			body, err := io.ReadAll(response.Body)
			response.Body.Close()
			if err != nil || response.StatusCode != c.status || string(body) != c.want || response.ContentLength != c.length {
				t.Errorf("%s, %s %s: %d, %d bytes of %d, %v", name, c.method, c.path, response.StatusCode, len(body), response.ContentLength, err)
			}
			if c.path == "/stream" && response.Header.Get("X-Kind") != "a  b" {
				t.Errorf("%s: header %q", name, response.Header)
			}
		}
	}
}

// A panicking handler resets only its own stream, and gRPC and plain HTTP share one connection.
func TestWebBesideGRPC(t *testing.T) {
	r := startServer(t, func(s *testServer) { s.web = webHandler() }).raw(t)
	r.open(1, ":method", "GET", ":scheme", "http", ":path", "/panics", ":authority", "x")
	r.framer.WriteData(1, true, nil)
	if got := r.outcome(1); got != "reset INTERNAL_ERROR" {
		t.Error(got)
	}
	r.call(3, 5)
	if got := r.outcome(3); got != "status 0" {
		t.Error(got)
	}
	r.open(5, ":method", "POST", ":scheme", "http", ":path", "/echo", ":authority", "x", "content-type", "application/grpc-web")
	r.framer.WriteData(5, true, framed(&testpb.Empty{}))
	var body bytes.Buffer
	for {
		f, err := r.framer.ReadFrame()
		if err != nil {
			t.Fatal(err)
		}
		if data, ok := f.(*http2.DataFrame); ok && data.StreamID == 5 {
			body.Write(data.Data())
			if data.StreamEnded() {
				break
			}
		}
	}
	if body.Len() != prefixBytes {
		t.Errorf("%q", body.String())
	}
}
