package grpcproxy

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/portmux"
	"github.com/holdfast-db/holdfast/server/internal/logging"
	"github.com/holdfast-db/holdfast/server/proxy/steering"
)

// handshakeTimeout limits the time for a client to send its first bytes, including a TLS handshake.
const handshakeTimeout = 10 * time.Second

// port shares one listener between gRPC and HTTP/1.1.
type port struct {
	listener    net.Listener
	tls         *tls.Config // nil without TLS
	grpc, http  *portmux.Handoff
	config      *Config
	monitor     *steering.Monitor
	disconnects logging.Disconnects

	work sync.WaitGroup
	open portmux.Conns // connections whose protocol is not yet known
}

func newPort(l net.Listener, secure *tls.Config, config *Config, monitor *steering.Monitor) *port {
	return &port{
		listener: l, tls: secure, grpc: portmux.NewHandoff(), http: portmux.NewHandoff(),
		config: config, monitor: monitor, disconnects: logging.Disconnects{Log: config.Log},
	}
}

// serve accepts connections until close is called, and returns the listener's error.
func (p *port) serve() error {
	for {
		conn, err := p.listener.Accept()
		switch {
		case err == nil:
			p.work.Go(func() { p.route(conn) })
		case errors.Is(err, net.ErrClosed):
			return err
		default:
			p.config.Log.Warn("cannot accept a connection", "error", err.Error())
			time.Sleep(10 * time.Millisecond) // out of descriptors: other connections must close first
		}
	}
}

// route passes a connection to the server for its protocol.
func (p *port) route(conn net.Conn) {
	if !p.open.Add(conn) {
		conn.Close()
		return
	}
	to, ready, err := p.identify(conn)
	if err == nil {
		err = ready.SetDeadline(time.Time{})
	}
	p.open.Remove(conn)
	report := func(reason string) { p.disconnects.Add(conn.RemoteAddr(), reason) }
	if err != nil {
		if errors.Is(err, os.ErrDeadlineExceeded) {
			report(logging.ReadTimeout)
		}
		conn.Close()
		return
	}
	if to == p.grpc {
		ready = logging.GRPCConn(ready, p.config.KeepAliveInterval, p.config.KeepAliveTimeout, report)
		ready = &clientConn{ready, sync.OnceFunc(p.monitor.Use())}
	}
	to.Give(ready)
}

// clientConn keeps the members' checks running while it is open, so that an occasional call never waits for a check.
type clientConn struct {
	net.Conn
	release func()
}

func (c *clientConn) Close() error {
	c.release()
	return c.Conn.Close()
}

// identify detects a connection's protocol: by ALPN with TLS, and otherwise by the first bytes.
func (p *port) identify(conn net.Conn) (to *portmux.Handoff, ready net.Conn, err error) {
	if err := conn.SetDeadline(time.Now().Add(handshakeTimeout)); err != nil {
		return nil, nil, err
	}
	if p.tls != nil {
		secured := tls.Server(conn, p.tls)
		if err := secured.Handshake(); err != nil {
			level := slog.LevelWarn
			if errors.Is(err, io.EOF) {
				level = slog.LevelDebug // a client that only connects and closes is a probe
			}
			p.config.Log.Log(context.Background(), level, "rejected connection on client endpoint", "remote-addr", conn.RemoteAddr().String(), "error", err.Error())
			return nil, nil, err
		}
		if secured.ConnectionState().NegotiatedProtocol == "h2" {
			return p.grpc, secured, nil
		}
		return p.http, secured, nil
	}
	head, err := portmux.Sniff(conn)
	if err != nil {
		return nil, nil, err
	}
	ready = &portmux.Conn{Conn: conn, Head: head}
	if bytes.Equal(head, portmux.Preface) {
		return p.grpc, ready, nil
	}
	return p.http, ready, nil
}

// close closes the listener, and the connections whose protocol is not yet known.
func (p *port) close() {
	p.listener.Close()
	p.open.End()
	p.grpc.Close()
	p.http.Close()
	p.work.Wait()
}
