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

// This file chooses the server for an HTTP/2 connection.
//
// With --rpc-server=holdfast, package rpc serves the connection and passes requests other than gRPC to the HTTP
// handler.
//
// With --rpc-server=grpc-go there are two candidates. grpc-go's transport is fast but serves only gRPC; net/http serves
// everything, including gRPC, but is slower. gRPC clients offer only h2 in the TLS handshake. A client that also offers
// http/1.1, such as a reverse proxy or a browser, may send any request, so it gets net/http. Other clients are
// classified by their first request, if it arrives together with the preface. General HTTP clients send both at once.

// offerConn records the ALPN protocols that a client offers in its TLS handshake.
type offerConn struct {
	*portmux.Conn
	protocols []string
}

// noteOffers modifies config so that each handshake sets offerConn.protocols.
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

// firstFlightMax limits the bytes that peekFlight reads. The preface, the settings and the first request's headers take
// a few hundred bytes.
const firstFlightMax = 4 << 10

// settingsHeaderBytes is the size of the SETTINGS frame header, which always follows the preface (RFC 9113 §3.4).
const settingsHeaderBytes = 9

// peekFlight reads the first bytes that a client has sent on an HTTP/2 connection, and returns them with a connection
// that replays them.
func peekFlight(conn net.Conn) (flight []byte, replay *portmux.Conn, err error) {
	buffer := make([]byte, firstFlightMax)
	n, err := io.ReadAtLeast(conn, buffer, len(http2.ClientPreface)+settingsHeaderBytes)
	return buffer[:n], &portmux.Conn{Conn: conn, Head: buffer[:n]}, err
}

// otherThanGRPC reports whether the first request in flight is complete and is not a gRPC request.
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
			return false // no complete request has arrived yet
		}
		if headers, ok := frame.(*http2.MetaHeadersFrame); ok {
			return !slices.ContainsFunc(headers.RegularFields(), func(f hpack.HeaderField) bool {
				return f.Name == "content-type" && strings.HasPrefix(f.Value, "application/grpc")
			})
		}
	}
}

// connInfo passes properties of a connection to the HTTP handler.
type connInfo struct {
	tls    *tls.ConnectionState // needed if a wrapper hides the TLS connection from net/http
	noGRPC bool                 // the address is for HTTP only
}

type connInfoKey struct{}

// withConnInfo implements http.Server.ConnContext.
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

// orGRPC passes gRPC requests to the gRPC server, and all other requests to next.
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
