package tcp

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport/peering"
)

// errFull is OnUnreachable's error when a queue overflows.
var errFull = errors.New("tcp: send queue is full; dropping frames")

// link holds this member's state for one peer, across all connections with that peer. Its goroutines dial the
// peer (dial.go), look for a relay (relay.go), and notify the handler.
type link struct {
	t      *Transport
	id     raft.NodeID
	ctx    context.Context
	cancel context.CancelFunc
	stats  linkStats

	wake       chan struct{} // signaled to dial immediately
	needsRelay chan struct{}

	// send is the connection for frames to the peer, and reply is the preferred connection for responses to the
	// peer. Either may be nil.
	send, reply atomic.Pointer[connection]
	// suspect is true if the handler was last told that the peer is unreachable or has exited, although
	// a connection remains. That connection may also lead to a dead process, so the peer is not reported
	// as connected again until a ping arrives on the connection.
	suspect atomic.Bool

	mu            sync.Mutex
	notifications []func(Handler)
	notifyReady   chan struct{}
}

// startLink creates the link to a peer, and starts its goroutines. t.mu must be held.
func (t *Transport) startLink(id raft.NodeID) {
	l := &link{t: t, id: id, wake: make(chan struct{}, 1), needsRelay: make(chan struct{}, 1), notifyReady: make(chan struct{}, 1)}
	l.ctx, l.cancel = context.WithCancel(t.ctx)
	t.links[id] = l
	t.work.Go(l.keepDialing)
	t.work.Go(l.keepRelayed)
	t.work.Go(l.deliverNotifications)
}

// put queues a frame, which may continue in rest, or counts the frame as dropped.
func (l *link) put(frame []byte, immediate bool, rest ...[]byte) {
	dropped, overflow := true, false
	if c := l.send.Load(); c != nil {
		dropped, overflow = c.queue.put(frame, immediate, rest...)
	}
	if dropped {
		l.stats.dropped.Add(1)
	} else {
		l.stats.framesSent.Add(1)
	}
	if overflow {
		l.unreachable(errFull)
	}
}

// putReply queues a response, preferably on the connection that the peer has dialed.
func (l *link) putReply(frame []byte, immediate bool) {
	if c := l.reply.Load(); c != nil && c != l.send.Load() {
		if dropped, _ := c.queue.put(frame, immediate); !dropped {
			l.stats.framesSent.Add(1)
			return
		}
	}
	l.put(frame, immediate)
}

// reroute switches the connections that carry frames and responses to the peer, as peering.Table has
// decided in e. It tells the handler if the peer has become reachable, or if frames were lost. The
// given error is reported as the cause of the loss.
func (l *link) reroute(e peering.Effect, cause error) {
	send := connectionOf(e.Conn)
	previous := l.send.Swap(send)
	l.reply.Store(connectionOf(e.Reply))
	l.stats.rerouted(send, e.Reached)
	if e.Lost {
		l.suspect.Store(send != nil)
		l.failed(cause)
	}
	switch {
	case e.Reached:
		l.suspect.Store(false)
		l.connected(send)
	case send != nil && send != previous && (e.Lost || previous.Via != 0):
		l.notify(func(Handler) {
			l.t.config.Logger.Info("switched to another connection with the peer", "peer", l.id.String(), "path", describe(send))
		})
	}
}

func describe(c *connection) string {
	switch {
	case c.Via != 0:
		return "relayed by member " + c.Via.String()
	case c.Dialed:
		return c.URL
	}
	return "dialed by the peer"
}

// clearSuspicion is called when a ping arrives on c, which shows that the peer is alive. If the peer was
// last reported as unreachable or exited, and c is the connection for sending to it, the peer is
// reported as connected again. That report also makes Raft repeat an Announce that the peer still lacks: a frame
// can be lost without notice when a direct connection replaces a relayed one.
func (l *link) clearSuspicion(c *connection) {
	awaited := func(table *peering.Table) bool { return table.AwaitsAnnounce(&c.Conn) }
	if l.send.Load() == c && (l.suspect.Swap(false) || readTable(l.t, awaited)) {
		l.notify(func(h Handler) { h.OnConnected(l.id, c.Peer) })
	}
}

func (l *link) connected(c *connection) {
	l.notify(func(h Handler) {
		// Keep this log message identical to etcd's. The startup script of Bitnami's etcd container
		// image searches the log for it, to confirm that a peer accepts this member.
		l.t.config.Logger.Info("established TCP streaming connection with remote peer", "peer", l.id.String(), "url", describe(c), "boot", c.Peer.Boot)
		h.OnConnected(l.id, c.Peer)
	})
}

func (l *link) unreachable(err error) { l.notify(func(h Handler) { h.OnUnreachable(l.id, err) }) }

// failed notifies the handler that frames were lost. If no connection remains, it also logs the error, unless
// the error is the same as the previous one.
func (l *link) failed(err error) {
	if l.send.Load() == nil && l.stats.failed(err) {
		l.notify(func(Handler) {
			l.t.config.Logger.Warn("peer is unreachable", "peer", l.id.String(), "error", err.Error())
		})
	}
	l.unreachable(err)
}

// peerClosed reports that the peer's process seems to have exited.
func (l *link) peerClosed() {
	l.notify(func(h Handler) { h.OnPeerClosed(l.id) })
	l.suspect.Store(true)
}

// notify queues a call of the handler. The call is asynchronous, because the handler must not run while t.mu is
// held or from within Send.
func (l *link) notify(call func(Handler)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.notifications = append(l.notifications, call)
	signal(l.notifyReady)
}

func (l *link) deliverNotifications() {
	for {
		select {
		case <-l.ctx.Done():
			return
		case <-l.notifyReady:
		}
		l.mu.Lock()
		notifications := l.notifications
		l.notifications = nil
		l.mu.Unlock()
		for _, call := range notifications {
			call(l.t.config.Handler)
		}
	}
}

// signal sends on a channel of capacity one without blocking, so that repeated signals coalesce.
func signal(flag chan<- struct{}) {
	select {
	case flag <- struct{}{}:
	default:
	}
}
