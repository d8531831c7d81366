package tcp

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/peering"
)

// connection carries frames between two processes, in both directions. It has one reading and one
// writing goroutine. The dialer sends pings, and the acceptor echoes them.
type connection struct {
	peering.Conn
	t      *Transport
	stream *stream
	queue  *queue

	link    *link         // set by Transport.register
	gate    atomic.Uint32 // a peering.Gate, which filters the frames received from the peer
	refusal atomic.Pointer[transport.Refusal]
	// decided is signaled when gate or refusal changes.
	decided chan struct{}
	pingNow chan struct{} // signaled to send a ping immediately
	// handled is incremented before and after each call of OnFrame, so it is odd during the call.
	handled atomic.Uint64

	mu           sync.Mutex
	pings, pongs int64
	// timed is the number of the ping that was sent at timedAt. One ping is timed at a time, and several are in flight
	// on a slow link.
	timed   int64
	timedAt time.Time

	ponged chan struct{} // closed and replaced at each pong
	done   chan struct{} // closed when the reader has returned
}

func (t *Transport) newConnection(s *stream, info peering.Conn) *connection {
	c := &connection{
		Conn: info, t: t, stream: s, queue: newQueue(t.config.QueueFramesMax, t.config.QueueBytesMax),
		decided: make(chan struct{}, 1), pingNow: make(chan struct{}, 1), ponged: make(chan struct{}), done: make(chan struct{}),
	}
	c.Socket = c
	return c
}

// connectionOf returns the connection that embeds c, or nil if c is nil.
func connectionOf(c *peering.Conn) *connection {
	if c == nil {
		return nil
	}
	return c.Socket.(*connection)
}

// run registers the connection with the table of connections (peering.Table), and sends and receives
// frames until the connection closes or ctx is canceled. It returns the error that closed the
// connection.
func (c *connection) run(ctx context.Context) error {
	defer context.AfterFunc(ctx, c.stream.hangUp)()
	defer c.stream.hangUp()
	c.queue.openFor(c.stream.nonblockingWrite())
	if !c.t.register(c) {
		return net.ErrClosed
	}
	// Check again that the peer is still accepted. If the peer was removed between its handshake and its
	// registration, Transport.Review did not see this connection.
	if !c.Dialed && c.t.noLongerAccepted(c.Peer) {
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
	c.t.updateTable(err, func(table *peering.Table) { table.Closed(&c.Conn) })
	return err
}

// write is the writer goroutine. It sends all queued frames as one batch, and sends pings if this member dialed
// the connection.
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
		case <-c.pingNow:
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

// read is the reader loop. It handles frames until the connection closes or fails.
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

// awaitGate delays reading from the connection until this member has decided whether the connected
// process really is the peer, and not a duplicate. It is used only for connections that aren't duplex. Their
// peer is not told when it has been accepted, so it would not resend frames that were dropped before
// then.
func (c *connection) awaitGate() {
	deadline := time.NewTimer(c.t.config.HandshakeTimeout)
	defer deadline.Stop()
	for peering.Gate(c.gate.Load()) == peering.GateClosed && c.refusal.Load() == nil {
		select {
		case <-c.decided:
		case <-c.link.ctx.Done():
			return
		case <-deadline.C:
			c.t.updateTable(nil, func(table *peering.Table) { table.Expire(&c.Conn) })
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
			c.t.updateTable(nil, func(table *peering.Table) { table.Received(&c.Conn, standing) })
		}
		return err
	case transport.KindTunnel:
		return c.t.callBack(c, f)
	}
	return c.deliver(f)
}

// deliver passes a received frame to the handler, unless c.gate filters it out. The gate drops frames
// until the connected process is confirmed to be the peer, and not a duplicate that runs on a copy of
// the peer's disk.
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
		c.t.updateTable(nil, func(table *peering.Table) { table.Announced(&c.Conn) })
	}
	return err
}

// refuse stops delivering the peer's frames, sends the peer the reason, and closes the connection after
// a delay that lets the peer close first.
func (c *connection) refuse(why *transport.Refusal) {
	c.refusal.Store(why)
	signal(c.decided)
	c.queue.putControl(refusalFrame(why))
	time.AfterFunc(2*c.t.config.ReadTimeout, c.stream.hangUp)
}

func (c *connection) notePing() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pings++
	if c.pongs >= c.timed {
		c.timed, c.timedAt = c.pings, time.Now()
	}
}

// notePong handles a ping frame from the peer. On an accepted connection it echoes the ping. On a dialed
// connection the frame is itself the echo.
func (c *connection) notePong() {
	c.link.clearSuspicion(c)
	if !c.Dialed {
		c.queue.putControl(pingFrame)
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pongs++
	if c.pongs == c.timed {
		c.link.stats.ponged(time.Since(c.timedAt))
	}
	close(c.ponged)
	c.ponged = make(chan struct{})
}

func (c *connection) pingCounts() (pings, pongs int64, ponged <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.pings, c.pongs, c.ponged
}

// responds sends a ping on a dialed connection, and reports whether the echo arrives within the timeout.
// The timeout starts again if the reader was busy with other frames meanwhile, because the echo may be
// queued after them.
func (c *connection) responds(within time.Duration) bool {
	earlier, _, _ := c.pingCounts()
	handled := c.handled.Load()
	signal(c.pingNow)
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

// otherProcess reports whether the two connections' peers differ in disk ID (incarnation) or boot counter, as they do
// after the peer has restarted.
func (c *connection) otherProcess(next *connection) bool {
	return c.Peer.Incarnation != next.Peer.Incarnation || c.Peer.Boot != next.Peer.Boot
}
