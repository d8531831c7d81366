package tcp

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/internal/peering"
	"github.com/holdfast-db/holdfast/transport"
)

// connection carries frames between two processes, in both directions. It has one reading and one
// writing goroutine. The dialer sends pings, and the acceptor echoes them.
type connection struct {
	peering.Conn
	t      *Transport
	stream *stream
	queue  *queue

	link    *link         // set when the table has taken the connection
	gate    atomic.Uint32 // a peering.Gate
	refusal atomic.Pointer[transport.Refusal]
	// decided is signaled when the gate, the refusal or the table's use of the connection changes.
	decided chan struct{}
	ask     chan struct{} // signaled to send a ping at once
	// handled is incremented before and after each call of OnFrame, so it is odd during the call.
	handled atomic.Uint64

	mu           sync.Mutex
	pings, pongs int
	ponged       chan struct{} // closed and replaced at each pong
	done         chan struct{} // closed when the reader has returned
}

func (t *Transport) newConnection(s *stream, rules peering.Conn) *connection {
	c := &connection{
		Conn: rules, t: t, stream: s, queue: newQueue(t.config.QueueFramesMax, t.config.QueueBytesMax),
		decided: make(chan struct{}, 1), ask: make(chan struct{}, 1), ponged: make(chan struct{}), done: make(chan struct{}),
	}
	c.Socket = c
	return c
}

// connectionOf returns the connection that the table knows as c, or nil.
func connectionOf(c *peering.Conn) *connection {
	if c == nil {
		return nil
	}
	return c.Socket.(*connection)
}

// carry moves frames until the connection ends or ctx is canceled, and returns the reason.
func (c *connection) carry(ctx context.Context) error {
	defer context.AfterFunc(ctx, c.stream.hangUp)()
	defer c.stream.hangUp()
	c.queue.openFor(c.stream.atOnce())
	if !c.t.register(c) {
		return net.ErrClosed
	}
	if !c.Dialed && c.t.foreign(c.Peer) { // Review may have run since the handshake
		c.stream.hangUp()
	}
	written := make(chan error, 1)
	go func() { written <- c.write() }()
	err := c.read()
	close(c.done)
	c.stream.hangUp() // wakes a blocked writer
	if writeErr := <-written; writeErr != nil && errors.Is(err, net.ErrClosed) {
		err = writeErr // the writer closed the connection
	}
	c.queue.close()
	if refusal := c.refusal.Load(); refusal != nil {
		err = refusal
	}
	c.t.decide(err, func(table *peering.Table) { table.Closed(&c.Conn) })
	return err
}

// write sends all queued frames together.
func (c *connection) write() error {
	var ticks <-chan time.Time
	if c.Dialed {
		ticker := time.NewTicker(c.t.config.PingInterval)
		defer ticker.Stop()
		ticks = ticker.C
	}
	var batch [][]byte
	for {
		ping := true
		select {
		case <-c.done:
			return nil
		case <-c.queue.ready:
			ping = false
		case <-ticks:
		case <-c.ask:
		}
		batch = c.queue.take(batch)
		err := c.stream.send(batch...)
		if ping && err == nil {
			c.notePing()
			err = c.stream.send(pingFrame)
		}
		c.queue.release(batch)
		clear(batch) // the array is reused, but the frames must be freed
		if err != nil {
			c.stream.hangUp()
			return err
		}
	}
}

// read handles frames until the connection ends.
func (c *connection) read() error {
	kinds := []transport.Kind{transport.KindRaft, transport.KindForward, transport.KindForwardReply, transport.KindPing}
	if c.Dialed {
		kinds = append(kinds, transport.KindRefusal)
	}
	if c.Duplex {
		kinds = append(kinds, transport.KindStanding, transport.KindTunnel)
	} else {
		c.awaitGate()
	}
	for {
		f, err := c.stream.reader.NextOf(kinds...)
		if err == nil && c.refusal.Load() == nil {
			err = c.handle(f)
		}
		if err != nil {
			return err
		}
	}
}

// awaitGate holds back the frames of a peer that sends no Standing. Such a peer can't learn when it
// begins to count, so it would not repeat its first frames.
func (c *connection) awaitGate() {
	deadline := time.NewTimer(c.t.config.HandshakeTimeout)
	defer deadline.Stop()
	for peering.Gate(c.gate.Load()) == peering.GateClosed && c.refusal.Load() == nil {
		select {
		case <-c.decided:
		case <-c.link.ctx.Done():
			return
		case <-deadline.C:
			c.t.decide(nil, func(table *peering.Table) { table.Expire(&c.Conn) })
			return
		}
	}
}

func (c *connection) handle(f transport.Frame) error {
	switch f.Kind {
	case transport.KindPing:
		c.notePong()
		return nil
	case transport.KindRefusal:
		return refusalIn(f)
	case transport.KindStanding:
		standing, err := peering.DecodeStanding(f.Payload)
		if err == nil {
			c.t.decide(nil, func(table *peering.Table) { table.Received(&c.Conn, standing) })
		}
		return err
	case transport.KindTunnel:
		return c.t.callBack(c, f)
	}
	return c.deliver(f)
}

// deliver passes a frame to the handler, if the gate admits the frame.
func (c *connection) deliver(f transport.Frame) error {
	gate := peering.Gate(c.gate.Load())
	if !gate.Admits(f) {
		return nil
	}
	c.link.stats.framesReceived.Add(1)
	f.More = c.stream.reader.Buffered() > 0
	c.handled.Add(1)
	err := c.t.config.Handler.OnFrame(c.Peer.From, c.Peer.Incarnation, f)
	c.handled.Add(1)
	if err == nil && gate == peering.GateAnnounce {
		c.t.decide(nil, func(table *peering.Table) { table.Announced(&c.Conn) })
	}
	return err
}

// refuse tells the peer why its frames are not read, and leaves the peer time to hang up. The first
// release expects no refusal after the handshake, and redials at once when a connection closes. Its
// pings just get no response.
func (c *connection) refuse(why *transport.Refusal) {
	c.refusal.Store(why)
	signal(c.decided)
	if c.Peer.Nonce != 0 {
		c.queue.putAnyway(refusalFrame(why))
	}
	time.AfterFunc(2*c.t.config.ReadTimeout, c.stream.hangUp)
}

func (c *connection) notePing() {
	c.link.stats.pinged()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pings++
}

// notePong handles a ping from the peer, which is an echo if this member has dialed.
func (c *connection) notePong() {
	c.link.heardOn(c)
	if !c.Dialed {
		c.queue.putAnyway(pingFrame)
		return
	}
	c.link.stats.ponged()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pongs++
	close(c.ponged)
	c.ponged = make(chan struct{})
}

func (c *connection) pingCounts() (pings, pongs int, ponged <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.pings, c.pongs, c.ponged
}

// responds sends a ping on a dialed connection, and reports whether the echo arrives in time. Frames
// ahead of the echo are handled first, and the time that they take doesn't count.
func (c *connection) responds(within time.Duration) bool {
	earlier, _, _ := c.pingCounts()
	handled := c.handled.Load()
	signal(c.ask)
	timeout := time.NewTimer(within)
	defer timeout.Stop()
	for {
		_, pongs, ponged := c.pingCounts()
		if pongs > earlier {
			return true
		}
		select {
		case <-ponged:
		case <-c.done:
			return false
		case <-timeout.C:
			before := handled
			if handled = c.handled.Load(); handled == before && handled%2 == 0 {
				return false
			}
			timeout.Reset(within)
		}
	}
}

func (c *connection) ended() bool {
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}

// otherProcess reports whether next leads to another start of the member.
func (c *connection) otherProcess(next *connection) bool {
	return c.Peer.Incarnation != next.Peer.Incarnation || c.Peer.Boot != next.Peer.Boot
}
