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

	"github.com/holdfast-db/holdfast/internal/peering"
	"github.com/holdfast-db/holdfast/internal/socket"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// inbounds tracks the accepted connections: a bounded number that are still in their handshake, and
// at most one snapshot stream for each peer. The table tracks the connections that carry frames.
type inbounds struct {
	handshakesMax int

	mu sync.Mutex
	// shaking are the connections in their handshake, the oldest first.
	shaking   []net.Conn
	snapshots map[raft.NodeID]net.Conn
	// receiving holds, by sender, a channel that is closed when the sender's transfer has ended.
	receiving map[raft.NodeID]chan struct{}
}

// origin says how an accepted connection came about. The zero value is a peer's direct dial.
type origin struct {
	via        raft.NodeID // the relay
	calledBack bool        // this member dialed, at the peer's request
}

func newInbounds(handshakesMax int) *inbounds {
	return &inbounds{handshakesMax: handshakesMax, snapshots: map[raft.NodeID]net.Conn{}, receiving: map[raft.NodeID]chan struct{}{}}
}

// enter registers a connection that will shake hands. If too many do, the
// oldest is closed: a member needs milliseconds, so the connection that has
// taken longest is most likely from a silent stranger, which must not keep
// members out.
func (in *inbounds) enter(conn net.Conn) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if len(in.shaking) >= in.handshakesMax {
		hangUp(in.shaking[0])
		in.shaking = slices.Delete(in.shaking, 0, 1)
	}
	in.shaking = append(in.shaking, conn)
}

// greeted ends the handshake of a connection, however it went.
func (in *inbounds) greeted(conn net.Conn) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if i := slices.Index(in.shaking, conn); i >= 0 {
		in.shaking = slices.Delete(in.shaking, i, i+1)
	}
}

// admitSnapshot closes the sender's previous stream, which the sender has abandoned.
func (in *inbounds) admitSnapshot(from raft.NodeID, conn net.Conn) (leave func()) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if old := in.snapshots[from]; old != nil {
		hangUp(old)
	}
	in.snapshots[from] = conn
	return func() {
		in.mu.Lock()
		defer in.mu.Unlock()
		if in.snapshots[from] == conn {
			delete(in.snapshots, from)
		}
	}
}

// closeFrom closes a member's snapshot stream.
func (in *inbounds) closeFrom(id raft.NodeID) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if conn := in.snapshots[id]; conn != nil {
		hangUp(conn)
	}
}

// accept takes connections until the listener is closed.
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
		default: // e.g. no file descriptors left: it may pass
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
	t.inbounds.enter(conn)
	go func() {
		defer t.work.Done()
		t.serve(conn, from)
	}()
}

// serve finds out what a connection is for, and hands it over.
func (t *Transport) serve(conn net.Conn, from origin) {
	stop := context.AfterFunc(t.ctx, func() { hangUp(conn) })
	defer stop()
	first, protocol, tunnel, err := t.identify(conn)
	if err != nil || protocol != speaksFrames {
		t.inbounds.greeted(conn)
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
		rules, err := t.welcome(s)
		t.inbounds.greeted(conn)
		if err == nil {
			err = t.servePeer(s, rules, from)
		}
		t.logEnd(conn, rules.Peer, err)
	}
}

// identify performs the TLS handshake, and reads the first bytes. A tunnel frame is consumed; first
// replays any other bytes.
func (t *Transport) identify(conn net.Conn) (first net.Conn, p protocol, tunnel peering.Tunnel, err error) {
	if !t.secured(conn) {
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
func (t *Transport) servePeer(s *stream, rules peering.Conn, from origin) error {
	peer := rules.Peer
	switch {
	case peer.Snapshot:
		return t.serveSnapshot(s, peer)
	case from.calledBack, from.via != 0 && (peer.EndOnly || !rules.Duplex):
		return fmt.Errorf("%w: unexpected Hello in a tunnel", transport.ErrMalformed)
	case peer.EndOnly:
		if err := t.holdForEnd(s.conn); err != nil {
			t.config.Logger.Debug("failed to hold a peer's early-close connection", "peer", peer.From.String(), "error", err.Error())
		}
		return nil
	}
	rules.Via = from.via
	return t.newConnection(s, rules).carry(t.ctx)
}

// logEnd reports why an accepted connection has ended.
func (t *Transport) logEnd(conn net.Conn, peer transport.Hello, err error) {
	if refusal := refusalOf(err); refusal != nil && t.config.Refused != nil {
		t.config.Refused(peer, conn.RemoteAddr(), refusal)
	} else if err != nil && t.ctx.Err() == nil && !errors.Is(err, io.EOF) && !errors.Is(err, net.ErrClosed) {
		t.config.Logger.Warn("inbound peer connection failed", "peer", peer.From.String(),
			"remote", conn.RemoteAddr().String(), "error", err.Error())
	}
}

// secured does the TLS handshake, if there is one to do. (In TLS 1.3
// the client is done first, and may learn only with its first read that the
// handshake failed.)
func (t *Transport) secured(conn net.Conn) bool {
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

// keepAlive sends pings until the returned function is called, which waits for
// the last one: afterwards the caller may write.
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
					return // the reader will notice
				}
			}
		}
	}()
	return func() { close(done); <-stopped }
}
