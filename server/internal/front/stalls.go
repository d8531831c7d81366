package front

import (
	"net"
	"time"

	"github.com/holdfast-db/holdfast/server/internal/budget"
)

const (
	// stallSamples is the number of times per stall timeout that a connection's progress is sampled.
	stallSamples = 8
	// progressBytes is the number of bytes that a client must read to count as making progress. PING frames are much
	// smaller.
	progressBytes = 4 << 10
)

// watchStalls closes the connection if responses have been pending for the stall timeout while the client read fewer
// than progressBytes. If only watch responses are pending, Front.keepPaused decides, and if the client reads but one
// response has been pending for that long, Front.starvesOthers decides. Only grpc-go and net/http need
// this check: an HTTP/2 client can stall them through flow control, which does not trigger the socket's write deadline,
// and a handler cannot make them discard one stream's data.
func (s *splitter) watchStalls(c *clientConn) {
	interval := c.limit.stall / stallSamples
	var written int64       // c.written when the client last made progress
	var stalled, paused int // consecutive samples since then with unsent responses, and with unsent events
	var sample func()
	sample = func() {
		stalled, paused = stalled+1, paused+1
		waited, pending := c.memory.Unsent(budget.Bytes)
		if !pending {
			stalled = 0
		}
		if _, pending := c.memory.Unsent(budget.Events); !pending {
			paused = 0
		}
		if now := c.written.Load(); stalled+paused == 0 || now-written >= progressBytes {
			written, stalled, paused = now, 0, 0
		}
		switch {
		case stalled > stallSamples || paused > stallSamples && !s.keepPaused(&c.memory, c.RemoteAddr()):
			c.disconnected(stoppedReading)
			c.Close()
		case waited > c.limit.stall && s.starvesOthers(&c.memory):
			c.disconnected(readsSlowly)
			c.Close()
		}
		if !c.released.Load() {
			c.stalls.Store(time.AfterFunc(interval, sample))
		}
	}
	sample()
}

// keepStalled implements rpc.Options.KeepStalled.
func (f *Front) keepStalled(socket net.Conn, path string) bool {
	local, ok := socket.LocalAddr().(*budget.Addr)
	return ok && budget.StreamKind(path) == budget.Events && f.keepPaused(local.Conn, socket.RemoteAddr())
}

// dropSlow implements rpc.Options.DropSlow. No request waits for the memory of a watch.
func (f *Front) dropSlow(socket net.Conn, path string) bool {
	local, ok := socket.LocalAddr().(*budget.Addr)
	return ok && budget.StreamKind(path) == budget.Bytes && f.starvesOthers(local.Conn)
}

// starvesOthers reports whether to drop a response that its client has been reading for the stall timeout. A slow link
// is no fault, so the response stays unless requests have failed in that time for lack of its memory.
func (f *Front) starvesOthers(conn *budget.Conn) bool {
	return f.responses.Starves(conn, time.Now().Add(-f.set.Limits.WriteStall))
}

// keepPaused reports whether to keep a watch that flow control has blocked for the stall timeout. If not, it logs the
// reason. A pull-style consumer pauses its stream whenever it is busy, and may not resume a dropped watch.
func (f *Front) keepPaused(conn *budget.Conn, client net.Addr) bool {
	var reason string
	switch {
	case f.set.Hardened:
		reason = "--hardened limits how long a client may pause"
	case f.member.MemoryExhausted():
		reason = "the member is near its memory limit"
	default:
		if reason = conn.EventShortage(); reason == "" {
			return true
		}
	}
	host, _, _ := net.SplitHostPort(client.String()) // empty for a Unix socket
	if times, due := f.droppedWatches.Due(host+reason, time.Now()); due {
		f.log.Warn("dropping a paused watch", "remote-addr", client.String(), "reason", reason, "times", times)
	}
	return false
}
