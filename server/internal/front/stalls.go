package front

import (
	"net"
	"time"

	"github.com/holdfast-db/holdfast/server/internal/budget"
)

const (
	// stallSamples is how often within the stall limit a connection's progress is sampled.
	stallSamples = 8
	// progressBytes is how much a client must take to count as reading. PING frames are far less.
	progressBytes = 4 << 10
)

// watchStalls closes the connection once responses have waited for the stall limit while the client
// took next to nothing. If only watch responses wait, splitter.keepPaused decides. watchStalls is for
// grpc-go and net/http: over HTTP/2 a client can stall them by flow control, which the socket's write
// deadline doesn't see, and a handler can't make them drop the data of one stream.
func (s *splitter) watchStalls(c *clientConn) {
	interval := c.limit.stall / stallSamples
	var written int64       // at the last progress
	var stalled, paused int // consecutive samples since then with unsent responses, and with unsent events
	var sample func()
	sample = func() {
		stalled, paused = stalled+1, paused+1
		if !c.memory.HasUnsent(budget.Bytes) {
			stalled = 0
		}
		if !c.memory.HasUnsent(budget.Events) {
			paused = 0
		}
		if now := c.written.Load(); stalled+paused == 0 || now-written >= progressBytes {
			written, stalled, paused = now, 0, 0
		}
		if stalled > stallSamples || paused > stallSamples && !s.keepPaused(&c.memory, c.RemoteAddr()) {
			c.disconnected(stoppedReading)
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

// keepPaused reports whether a watch may stay although flow control has blocked it for the stall limit, and logs the
// reason if not. A pull-style consumer pauses its stream whenever it is busy, and may not resume a dropped watch.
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
