package front

import (
	"bufio"
	"bytes"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/holdfast-db/holdfast/internal/base/portmux"
	"github.com/holdfast-db/holdfast/server/internal/metrics"
	"github.com/holdfast-db/holdfast/server/settings"
)

// flight returns an HTTP/2 client's first bytes: preface, settings and perhaps a request.
func flight(request map[string]string) string {
	var out, header bytes.Buffer
	out.WriteString(http2.ClientPreface)
	framer := http2.NewFramer(&out, nil)
	_ = framer.WriteSettings() // writes to a bytes.Buffer cannot fail
	if request != nil {
		coder := hpack.NewEncoder(&header)
		for _, name := range slices.Sorted(maps.Keys(request)) {
			_ = coder.WriteField(hpack.HeaderField{Name: name, Value: request[name]})
		}
		_ = framer.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: header.Bytes(), EndHeaders: true, EndStream: true})
	}
	return out.String()
}

// An HTTP/2 connection goes to the HTTP server if its first request isn't gRPC's.
func TestFirstRequestSelectsServer(t *testing.T) {
	page := map[string]string{":method": "GET", ":scheme": "https", ":authority": "a", ":path": "/version"}
	call := map[string]string{":method": "POST", ":scheme": "https", ":authority": "a", ":path": "/etcdserverpb.KV/Put", "content-type": "application/grpc"}
	for _, c := range []struct {
		sent  string
		other bool
	}{
		{flight(page), true}, {flight(call), false}, {flight(nil), false}, {flight(page)[:50], false},
		{"GET / HTTP/1.1\r\n\r\n", false}, {"", false}, {http2.ClientPreface + "\xff\xff\xff\xff\xff\xff\xff\xff\xff", false},
	} {
		if got := otherThanGRPC([]byte(c.sent)); got != c.other {
			t.Errorf("%q: %t", c.sent, got)
		}
	}
}

// The first bytes of a connection select its server, even if they arrive one by one.
func TestFirstBytesSelectProtocol(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := newSplitter(metrics.New(time.Second), nil, slog.New(slog.DiscardHandler), &settings.Settings{Limits: settings.Limits{WriteStall: time.Minute}})
	s.serve(&endpoint{Listener: l, plain: true})
	defer s.close()
	s.serveGRPC()
	for _, c := range []struct {
		send string
		to   *portmux.Handoff
	}{
		{flight(nil), s.grpc},
		{flight(map[string]string{":path": "/etcdserverpb.KV/Put", "content-type": "application/grpc+proto"}), s.grpc},
		{"GET / HTTP/1.1\r\n\r\n", s.http},
		{"PRI GET HTTP/1.1\r\n", s.http},
		{"POST / HTTP/1.1\r\n", s.http},
	} {
		conn, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			for i := range len(c.send) {
				if _, err := conn.Write([]byte{c.send[i]}); err != nil {
					return
				}
			}
		}()
		got, err := c.to.Accept()
		if err != nil {
			t.Fatal(err)
		}
		line, err := bufio.NewReader(got).ReadString('\n')
		if want, _, _ := strings.Cut(c.send, "\n"); err != nil || line != want+"\n" {
			t.Errorf("%q arrived as %q, %v", c.send, line, err)
		}
		conn.Close()
		got.Close()
	}
}
