package front

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/holdfast-db/holdfast/internal/base/portmux"
)

// Which server gets a connection that speaks HTTP/2?
//
// With --rpc-server=holdfast that server, which passes what isn't gRPC's to the HTTP
// handler (package rpc). With grpc-go there are two, and one has to be chosen:
//
// grpc-go's own transport is fast and answers nothing but gRPC; net/http answers
// everything, gRPC included, and slower. Clients of gRPC offer only h2 in the TLS
// handshake. A client that offers http/1.1 as well, such as a reverse proxy or a
// browser, may send anything, so it gets net/http. A client without that choice is
// judged by its first request, if that comes in the same flight as the preface:
// general clients send it at once.

// offerConn keeps the protocols that a client offers in its TLS handshake.
type offerConn struct {
	*portmux.Conn
	protocols []string
}

// noteOffers makes the handshakes of a configuration fill in offerConn.
func noteOffers(config *tls.Config) {
	next := config.GetConfigForClient
	config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if c, ok := hello.Conn.(*offerConn); ok {
			c.protocols = hello.SupportedProtos
		}
		return next(hello)
	}
}

func (c *offerConn) offersHTTP1() bool { return slices.Contains(c.protocols, "http/1.1") }

// firstFlightMax bounds what is looked at: preface, settings and the header of a
// first request take some hundred bytes.
const firstFlightMax = 4 << 10

// settingsHeaderBytes follow the preface in any case (RFC 9113 §3.4).
const settingsHeaderBytes = 9

// peekFlight reads what a client has sent so far of an HTTP/2 connection, and
// returns a connection that still has it.
func peekFlight(conn net.Conn) (flight []byte, replay *portmux.Conn, err error) {
	buffer := make([]byte, firstFlightMax)
	n, err := io.ReadAtLeast(conn, buffer, len(http2.ClientPreface)+settingsHeaderBytes)
	return buffer[:n], &portmux.Conn{Conn: conn, Head: buffer[:n]}, err
}

// otherThanGRPC reports whether a first flight holds a request that isn't gRPC's.
func otherThanGRPC(flight []byte) bool {
	rest, ok := bytes.CutPrefix(flight, []byte(http2.ClientPreface))
	if !ok {
		return false
	}
	framer := http2.NewFramer(io.Discard, bytes.NewReader(rest))
	framer.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	for {
		frame, err := framer.ReadFrame()
		if err != nil {
			return false // no whole request is there yet
		}
		if headers, ok := frame.(*http2.MetaHeadersFrame); ok {
			return !slices.ContainsFunc(headers.RegularFields(), func(f hpack.HeaderField) bool {
				return f.Name == "content-type" && strings.HasPrefix(f.Value, "application/grpc")
			})
		}
	}
}

// connInfo is what the HTTP server's handler has to know of a connection.
type connInfo struct {
	tls    *tls.ConnectionState // where net/http can't see it
	noGRPC bool                 // the address is for HTTP only
}

type connInfoKey struct{}

// withConnInfo is for http.Server.ConnContext.
func withConnInfo(ctx context.Context, conn net.Conn) context.Context {
	info := connInfo{}
	if c, ok := rawConn(conn).(*clientConn); ok {
		info.noGRPC = c.httpOnly
	}
	if secured := tlsUnder(conn); secured != nil {
		state := secured.ConnectionState()
		info.tls = &state
	}
	return context.WithValue(ctx, connInfoKey{}, info)
}

// orGRPC passes gRPC requests to the gRPC server and all others on.
func (f *Front) orGRPC(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		info, _ := r.Context().Value(connInfoKey{}).(connInfo)
		if r.TLS == nil {
			r.TLS = info.tls
		}
		if f.webGRPC != nil && r.ProtoMajor == 2 && !info.noGRPC && strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc") {
			f.webGRPC.ServeHTTP(w, r)
			return
		}
		next.ServeHTTP(w, r)
	})
}
