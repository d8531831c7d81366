package tcp

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/peering"
)

// errWaiting is returned by a dial if the peer responds with an HTTP request instead of a Hello. A peer that is not
// running Raft yet does so to send its own requests over the connection that this member opened.
var errWaiting = errors.New("tcp: the member doesn't take part yet, and asks for help over HTTP")

// hello returns this member's handshake message for the given peer, without the fields that
// peering.Table fills in.
func (t *Transport) hello(to raft.NodeID, use purpose) transport.Hello {
	h := t.config.Self()
	h.Version = transport.ProtocolVersion
	h.To, h.Snapshot, h.EndOnly = to, use == forSnapshot, use == forCompanion
	h.EndsEarly = t.endsEarly()
	h.URLs = strings.Join(t.config.Advertise, ",")
	return h
}

// dialerHandshake performs the dialer's half of the handshake. After an error, conn has been closed or passed
// to Config.HTTP. url is "" unless conn was dialed directly.
func (t *Transport) dialerHandshake(ctx context.Context, conn net.Conn, to raft.NodeID, url string, use purpose) (c *connection, err error) {
	defer context.AfterFunc(ctx, func() { hangUp(conn) })()
	defer func() {
		if err != nil && err != errWaiting {
			hangUp(conn)
		}
	}()
	// The first write performs the TLS handshake, which also reads, so a write deadline is not enough.
	deadline := time.Now().Add(t.config.HandshakeTimeout)
	if err := conn.SetDeadline(deadline); err != nil {
		return nil, err
	}
	ours := t.hello(to, use)
	t.mu.RLock()
	t.table.Greet(&ours, url)
	t.mu.RUnlock()
	if _, err := conn.Write(helloFrame(ours)); err != nil {
		return nil, err
	}
	response, protocol, err := sniff(conn)
	if err != nil {
		return nil, err
	}
	if protocol == speaksHTTP && t.config.HTTP != nil {
		t.config.HTTP(response)
		return nil, errWaiting
	}
	s := t.newStream(response, use)
	s.timed.until = deadline
	peer, err := t.readResponse(s, ours)
	s.timed.until = time.Time{}
	return t.newConnection(s, peering.Conn{Peer: peer, Dialed: true, URL: url, Duplex: peer.Duplex}), err
}

// readResponse reads and checks the acceptor's Hello.
func (t *Transport) readResponse(s *stream, ours transport.Hello) (transport.Hello, error) {
	peer, err := readHello(s)
	if err != nil {
		return peer, err
	}
	if peer.From != ours.To {
		return peer, fmt.Errorf("tcp: dialed member %v, but member %v responded", ours.To, peer.From)
	}
	if refusal := t.checkHello(ours, peer); refusal != nil {
		return peer, fmt.Errorf("tcp: member %v is not accepted: %s", ours.To, refusal.Reason)
	}
	return peer, nil
}

func readHello(s *stream) (transport.Hello, error) {
	f, err := s.reader.NextOf(transport.KindHello, transport.KindRefusal)
	if err != nil {
		return transport.Hello{}, err
	}
	if f.Kind == transport.KindRefusal {
		return transport.Hello{}, refusalIn(f)
	}
	return transport.DecodeHello(f.Payload)
}

// checkHello validates a peer's handshake message with transport.CheckHello and the caller's check,
// Config.Vet. It returns the reason to refuse the peer, or nil. Both the dialer and the acceptor call
// it.
func (t *Transport) checkHello(ours, peer transport.Hello) *transport.Refusal {
	if refusal := transport.CheckHello(ours, peer); refusal != nil {
		return refusal
	}
	if t.config.Vet != nil {
		return t.config.Vet(peer)
	}
	return nil
}

// acceptorHandshake performs the acceptor's half of the handshake. It responds with a Hello, or with a refusal
// that it also returns as the error.
func (t *Transport) acceptorHandshake(s *stream) (info peering.Conn, err error) {
	s.timed.until = time.Now().Add(t.config.HandshakeTimeout)
	if info.Peer, err = readHello(s); err != nil {
		return info, err
	}
	peer := &info.Peer
	ours := t.hello(peer.From, purposeOf(peer))
	refusal := t.checkHello(ours, *peer)
	if refusal == nil {
		refusal = readTable(t, func(table *peering.Table) *transport.Refusal { return table.Welcome(&ours, peer, hasTLS(s.conn)) })
	}
	if refusal != nil {
		return info, errors.Join(refusal, s.send(refusalFrame(refusal)))
	}
	if slices.ContainsFunc(peering.URLsOf(peer), func(u string) bool { return CheckURL(u) != nil }) {
		peer.URLs = ""
	}
	info.Duplex = ours.Duplex && peer.Duplex
	err = s.send(helloFrame(ours))
	s.timed.until = time.Time{}
	return info, err
}

func helloFrame(h transport.Hello) []byte {
	return transport.AppendFrame(nil, transport.KindHello, transport.AppendHello(nil, h))
}

func refusalFrame(r *transport.Refusal) []byte {
	return transport.AppendFrame(nil, transport.KindRefusal, transport.AppendRefusal(nil, *r))
}

// refusalIn returns the *transport.Refusal in a frame, or the error of decoding it.
func refusalIn(f transport.Frame) error {
	refusal, err := transport.DecodeRefusal(f.Payload)
	if err != nil {
		return err
	}
	return &refusal
}
