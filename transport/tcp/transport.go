package tcp

import (
	"context"
	"errors"
	"net"
	"sync"

	"github.com/holdfast-db/holdfast/internal/peering"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/tcp/internal/earlyclose"
)

// ErrClosed is returned after Close.
var ErrClosed = errors.New("tcp: transport is closed")

// Transport is a member's network. All methods may be called from any
// goroutine.
type Transport struct {
	config   Config
	ctx      context.Context
	cancel   context.CancelFunc
	work     sync.WaitGroup
	inbounds *inbounds

	relaying, calling slots
	calls             sync.Map // from the token of a requested call back to its chan net.Conn

	// mu is held shortly, and by Send for reading only.
	mu        sync.RWMutex
	closed    bool
	table     *peering.Table
	decided   chan struct{} // closed and replaced after each update of the table
	links     map[raft.NodeID]*link
	listeners []net.Listener
	holder    *earlyclose.Holder // from the first Serve on; nil where there is none
}

var _ transport.Network = (*Transport)(nil)

// New returns a Transport that neither listens nor dials yet.
func New(config Config) (*Transport, error) {
	if err := config.setDefaults(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	t := &Transport{config: config, ctx: ctx, cancel: cancel, links: map[raft.NodeID]*link{}}
	t.inbounds, t.relaying, t.calling = newInbounds(config.HandshakesMax), make(slots, tunnelsMax), make(slots, tunnelsMax)
	t.table = peering.New(peering.Config{NoRelay: config.NoRelay, Vouched: config.Vouched, Mark: config.Mark})
	t.decided = make(chan struct{})
	return t, nil
}

// Send implements transport.Network: it queues the frame on the best connection with the
// member. Without a connection, or with a full queue, the frame is lost and counted.
func (t *Transport) Send(to raft.NodeID, frame []byte) { t.send(to, frame, false) }

// SendNow is Send for a member that has little to do: if nothing is queued, a small
// frame goes to the socket at once, which costs less than to wake the link's writer,
// and more than to send several together. It doesn't wait either.
func (t *Transport) SendNow(to raft.NodeID, frame []byte) { t.send(to, frame, true) }

func (t *Transport) send(to raft.NodeID, frame []byte, now bool) {
	if l := t.link(to); l != nil {
		l.put(frame, now)
	}
}

// Answer is Send for a response to one of the member's frames. It may overtake earlier frames.
func (t *Transport) Answer(to raft.NodeID, frame []byte) { t.answer(to, frame, false) }

// AnswerNow is to Answer what SendNow is to Send.
func (t *Transport) AnswerNow(to raft.NodeID, frame []byte) { t.answer(to, frame, true) }

func (t *Transport) answer(to raft.NodeID, frame []byte, now bool) {
	if l := t.link(to); l != nil {
		l.putReply(frame, now)
	}
}

// link returns the link to a member, nil if there is none.
func (t *Transport) link(to raft.NodeID) *link {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.links[to]
}

// SetPeers replaces the address book, which may include this member. A new member is dialed at once.
// A connection to a URL that is no longer listed stays until the member responds at a new URL. The
// connections with members that are no longer listed close. If a URL is invalid, nothing changes.
func (t *Transport) SetPeers(peers []Peer) error {
	members := make([]peering.Member, len(peers))
	for i, p := range peers {
		for _, u := range p.URLs {
			if _, err := parseURL(u); err != nil {
				return err
			}
		}
		members[i] = peering.Member{ID: p.ID, URLs: p.URLs, Voter: !p.Learner, Last: p.Last}
	}
	self, err := t.config.Self().From, ErrClosed
	t.decide(nil, func(table *peering.Table) {
		table.SetMembers(self, members)
		err = nil
	})
	return err
}

// Review closes the connections of peers that are not in the address book and that Config.Vet no
// longer accepts. Such a peer dials again, and learns the reason.
func (t *Transport) Review() {
	for _, c := range consult(t, (*peering.Table).Conns) {
		if t.foreign(c.Peer) {
			connectionOf(c).stream.hangUp()
			t.inbounds.closeFrom(c.Peer.From)
		}
	}
}

// foreign reports whether an unlisted peer that was accepted would be refused now.
func (t *Transport) foreign(peer transport.Hello) bool {
	listed := consult(t, func(table *peering.Table) bool { return table.Listed(peer.From) })
	return !listed && t.config.Vet != nil && t.config.Vet(peer) != nil
}

// Serve accepts peers on the listener until Close, which closes it too.
func (t *Transport) Serve(listener net.Listener) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		listener.Close()
		return ErrClosed
	}
	t.startHolder()
	t.listeners = append(t.listeners, listener)
	t.work.Add(1)
	go t.accept(listener)
	return nil
}

// Close ends all connections and waits until no goroutine and no callback of
// this Transport runs any more. Frames still queued are lost.
func (t *Transport) Close() {
	t.mu.Lock()
	t.closed = true
	t.cancel()
	for _, listener := range t.listeners {
		listener.Close()
	}
	t.listeners = nil
	clear(t.links)
	t.mu.Unlock()
	t.work.Wait()
	if t.holder != nil {
		t.holder.Close()
	}
}

// begin counts one more piece of work that Close must wait for.
func (t *Transport) begin() error {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if t.closed {
		return ErrClosed
	}
	t.work.Add(1)
	return nil
}
