package tcp

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/holdfast-db/holdfast/internal/peering"
	"github.com/holdfast-db/holdfast/raft"
)

// errFull is OnUnreachable's error when a queue overflows.
var errFull = errors.New("tcp: send queue is full; dropping frames")

// link is this member's view of one peer. Its goroutines dial the peer (dial.go), look for a relay
// (relay.go), and notify the handler.
type link struct {
	t      *Transport
	id     raft.NodeID
	ctx    context.Context
	cancel context.CancelFunc
	stats  linkStats

	wake       chan struct{} // signaled to dial at once
	needsRelay chan struct{}

	// send carries the peer's frames, and reply its responses. Either may be nil.
	send, reply atomic.Pointer[connection]
	// doubted is set while the handler's last news is bad although a connection remains. That
	// connection may lead to a dead process too, so OnConnected waits for the next ping.
	doubted atomic.Bool

	mu      sync.Mutex
	news    []func(Handler)
	hasNews chan struct{}
}

// startLink needs t.mu.
func (t *Transport) startLink(id raft.NodeID) {
	l := &link{t: t, id: id, wake: make(chan struct{}, 1), needsRelay: make(chan struct{}, 1), hasNews: make(chan struct{}, 1)}
	l.ctx, l.cancel = context.WithCancel(t.ctx)
	t.links[id] = l
	t.work.Go(l.keepDialing)
	t.work.Go(l.keepRelayed)
	t.work.Go(l.deliverNews)
}

// put queues a frame, or counts the frame as dropped.
func (l *link) put(frame []byte, atOnce bool) {
	dropped, overflow := true, false
	if c := l.send.Load(); c != nil {
		dropped, overflow = c.queue.put(frame, atOnce)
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

// putReply prefers the connection that the peer has dialed.
func (l *link) putReply(frame []byte, atOnce bool) {
	if c := l.reply.Load(); c != nil && c != l.send.Load() {
		if dropped, _ := c.queue.put(frame, atOnce); !dropped {
			l.stats.framesSent.Add(1)
			return
		}
	}
	l.put(frame, atOnce)
}

// reroute performs peering.Reroute.
func (l *link) reroute(e peering.Effect, cause error) {
	send := connectionOf(e.Conn)
	previous := l.send.Swap(send)
	l.reply.Store(connectionOf(e.Reply))
	l.stats.rerouted(send, e.Reached)
	if e.Lost {
		l.doubted.Store(send != nil)
		l.failed(cause)
	}
	switch {
	case e.Reached:
		l.doubted.Store(false)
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

// heardOn ends the doubt about a peer that has sent a ping.
func (l *link) heardOn(c *connection) {
	if l.send.Load() == c && l.doubted.Swap(false) {
		l.notify(func(h Handler) { h.OnConnected(l.id, c.Peer) })
	}
}

func (l *link) connected(c *connection) {
	l.notify(func(h Handler) {
		// The words are etcd's. Bitnami's entry point takes them as proof that a peer accepts this member.
		l.t.config.Logger.Info("established TCP streaming connection with remote peer", "peer", l.id.String(), "url", describe(c), "boot", c.Peer.Boot)
		h.OnConnected(l.id, c.Peer)
	})
}

func (l *link) unreachable(err error) { l.notify(func(h Handler) { h.OnUnreachable(l.id, err) }) }

// failed reports lost frames, and logs a new reason for which no connection remains.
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
	l.doubted.Store(true)
}

// notify queues a call of the handler, which must run neither under t.mu nor within Send.
func (l *link) notify(call func(Handler)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.news = append(l.news, call)
	signal(l.hasNews)
}

func (l *link) deliverNews() {
	for {
		select {
		case <-l.ctx.Done():
			return
		case <-l.hasNews:
		}
		l.mu.Lock()
		news := l.news
		l.news = nil
		l.mu.Unlock()
		for _, call := range news {
			call(l.t.config.Handler)
		}
	}
}

// signal sets a flag that is a channel of one element.
func signal(flag chan<- struct{}) {
	select {
	case flag <- struct{}{}:
	default:
	}
}
