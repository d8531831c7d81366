package tcp

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/socket"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/peering"
)

// inbounds tracks two kinds of accepted connections: a bounded number that are still in their handshake,
// and at most one snapshot stream for each peer. The connections that carry Raft messages are tracked by
// peering.Table instead.
type inbounds struct {
	handshakesMax int

	mu sync.Mutex
	// handshaking lists the connections whose handshake is in progress, oldest first.
	handshaking []net.Conn
	receiving   map[raft.NodeID]*incoming // by sender
}

// origin describes how an inbound connection was established. The zero value means that the peer dialed
// directly.
type origin struct {
	via        raft.NodeID // the member that relays the connection, or 0
	calledBack bool        // this member dialed, at the peer's request
}

func newInbounds(handshakesMax int) *inbounds {
	return &inbounds{handshakesMax: handshakesMax, receiving: map[raft.NodeID]*incoming{}}
}

// beginHandshake registers a connection whose handshake is starting. At the limit, it closes the oldest such
// connection. A member completes a handshake in milliseconds, so the oldest connection most likely belongs to
// an idle non-member, which must not be able to lock members out.
func (in *inbounds) beginHandshake(conn net.Conn) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if len(in.handshaking) >= in.handshakesMax {
		hangUp(in.handshaking[0])
		in.handshaking = slices.Delete(in.handshaking, 0, 1)
	}
	in.handshaking = append(in.handshaking, conn)
}

// endHandshake unregisters a connection whose handshake has succeeded or failed.
func (in *inbounds) endHandshake(conn net.Conn) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if i := slices.Index(in.handshaking, conn); i >= 0 {
		in.handshaking = slices.Delete(in.handshaking, i, i+1)
	}
}

// closeFrom closes a member's snapshot stream.
func (in *inbounds) closeFrom(id raft.NodeID) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if x := in.receiving[id]; x != nil {
		x.stream.hangUp()
	}
}

// accept accepts connections until the listener is closed.
func (t *Transport) accept(listener net.Listener) {
	defer t.work.Done()
	pause := newBackoff(&t.config)
	for {
		conn, err := listener.Accept()
		switch {
		case err == nil:
			pause.reset()
			t.receive(socket.New(conn), origin{})
		case errors.Is(err, net.ErrClosed):
			return
		default: // possibly temporary, such as a lack of file descriptors
			t.config.Logger.Warn("failed to accept a peer connection", "error", err.Error())
			if !pause.wait(t.ctx, nil) {
				return
			}
		}
	}
}

// receive serves a connection on a new goroutine.
func (t *Transport) receive(conn net.Conn, from origin) {
	if t.begin() != nil {
		hangUp(conn)
		return
	}
	t.inbounds.beginHandshake(conn)
	go func() {
		defer t.work.Done()
		t.serve(conn, from)
	}()
}

// serve handles an inbound connection according to its first bytes. The connection may carry HTTP, a
// tunnel (a relayed connection, or a peer's response to a request to dial this member), or ordinary peer
// traffic.
func (t *Transport) serve(conn net.Conn, from origin) {
	stop := context.AfterFunc(t.ctx, func() { hangUp(conn) })
	defer stop()
	first, protocol, tunnel, err := t.identify(conn)
	if err != nil || protocol != speaksFrames {
		t.inbounds.endHandshake(conn)
	}
	switch {
	case err != nil, protocol == speaksHTTP && t.config.HTTP == nil:
		hangUp(conn)
	case protocol == speaksHTTP:
		t.config.HTTP(first)
	case protocol == speaksTunnel:
		if err := t.serveTunnel(conn, tunnel, from); err != nil {
			t.config.Logger.Debug("failed to open a tunnel", "remote", conn.RemoteAddr().String(), "error", err.Error())
		}
	default:
		defer hangUp(conn)
		s := t.newStream(first, forFrames)
		info, err := t.acceptorHandshake(s)
		t.inbounds.endHandshake(conn)
		if err == nil {
			err = t.servePeer(s, info, from)
		}
		t.logEnd(conn, info.Peer, err)
	}
}

// identify performs the TLS handshake, and determines the connection's protocol from the first bytes. If
// the connection starts with a tunnel frame, which sets up a relay or a callback, identify consumes and
// returns that frame. For the other protocols, the caller must read from the returned connection,
// which replays the bytes that identify consumed.
func (t *Transport) identify(conn net.Conn) (first net.Conn, p protocol, tunnel peering.Tunnel, err error) {
	if !t.completeTLS(conn) {
		return nil, p, tunnel, net.ErrClosed
	}
	if err = conn.SetReadDeadline(time.Now().Add(t.config.HandshakeTimeout)); err == nil {
		first, p, err = sniff(conn)
	}
	if err == nil && p == speaksTunnel {
		tunnel, err = readTunnel(first)
	}
	return first, p, tunnel, errors.Join(err, conn.SetReadDeadline(time.Time{}))
}

// servePeer runs a connection after its handshake.
func (t *Transport) servePeer(s *stream, info peering.Conn, from origin) error {
	peer := info.Peer
	switch {
	case peer.Snapshot:
		return t.serveSnapshot(s, &info)
	case from.calledBack, from.via != 0 && (peer.EndOnly || !info.Duplex):
		return fmt.Errorf("%w: unexpected Hello in a tunnel", transport.ErrMalformed)
	case peer.EndOnly:
		if err := t.holdCompanion(s.conn); err != nil {
			t.config.Logger.Debug("failed to hold a peer's early-close connection", "peer", peer.From.String(), "error", err.Error())
		}
		return nil
	}
	info.Via = from.via
	return t.newConnection(s, info).run(t.ctx)
}

// logEnd reports why an accepted connection has ended.
func (t *Transport) logEnd(conn net.Conn, peer transport.Hello, err error) {
	if errors.Is(err, ErrDeclined) {
		return
	}
	if refusal := refusalOf(err); refusal != nil && t.config.Refused != nil {
		t.config.Refused(peer, conn.RemoteAddr(), refusal)
	} else if err != nil && t.ctx.Err() == nil && !errors.Is(err, io.EOF) && !errors.Is(err, net.ErrClosed) {
		t.config.Logger.Warn("inbound peer connection failed", "peer", peer.From.String(),
			"remote", conn.RemoteAddr().String(), "error", err.Error())
	}
}

// completeTLS performs the TLS handshake if conn uses TLS, and reports whether conn is usable. In TLS 1.3 the
// client finishes first, so it may learn of a failed handshake only at its first read.
func (t *Transport) completeTLS(conn net.Conn) bool {
	c, ok := conn.(*tls.Conn)
	if !ok {
		return true
	}
	err := c.SetDeadline(time.Now().Add(t.config.HandshakeTimeout))
	if err == nil {
		err = c.Handshake()
	}
	if err == nil {
		return c.SetDeadline(time.Time{}) == nil
	}
	if t.config.Rejected != nil && t.ctx.Err() == nil {
		t.config.Rejected(c, err)
	}
	return false
}

// keepAlive sends pings on s until stop is called. stop waits for a ping in progress, so the caller may write
// to s once stop has returned.
func keepAlive(s *stream, interval time.Duration) (stop func()) {
	done, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		ticker := time.NewTicker(interval)
		defer ticker.Stop()
		for {
			select {
			case <-done:
				return
			case <-ticker.C:
				if s.send(pingFrame) != nil {
					return // the reader will detect the broken connection
				}
			}
		}
	}()
	return func() { close(done); <-stopped }
}
