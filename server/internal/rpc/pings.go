package rpc

import (
	"sync/atomic"
	"time"

	"golang.org/x/net/http2"

	"github.com/holdfast-db/holdfast/server/internal/logging"
)

// pings implements keepalive: it detects a dead client, and disconnects a client that pings too often. Both rules
// follow grpc-go, for which clients are configured.
type pings struct {
	began time.Time
	heard atomic.Int64 // nanoseconds after began; see lastHeard

	// The server's pings. conn.mu guards all following fields.
	timer *time.Timer
	asked time.Time // when the last ping was sent

	// The client's pings.
	last     time.Time
	strikes  int64
	second   time.Time // start of the current one-second counting period
	inSecond int       // strikes in that period
	excused  bool      // data or headers were sent since the last ping; clients then ping to estimate bandwidth
	probed   bool      // a bandwidthProbe has not been acknowledged yet
	sample   int64     // bytes of data sent since the last acknowledgement of a probe
}

// strikesMax is the number of early pings that are tolerated before the client is disconnected.
const strikesMax = 2

// FloodPings is the maximum number of pings per second from a client with Client.FrequentPings.
const FloodPings = 100

// errTooManyPings has the debug text that makes gRPC clients increase their ping interval.
var errTooManyPings = connError(http2.ErrCodeEnhanceYourCalm, "too_many_pings")

func (p *pings) hear() { p.heard.Store(int64(time.Since(p.began))) }

// lastHeard returns the time of the last read from the client.
func (p *pings) lastHeard() time.Time { return p.began.Add(time.Duration(p.heard.Load())) }

// onPing acknowledges a client's PING, or handles the acknowledgement of the server's PING (§6.7).
func (c *conn) onPing(f *http2.PingFrame) error {
	if f.IsAck() {
		if f.Data == goAwayPing && c.leaving == announced {
			c.leaveFinally()
		}
		return nil
	}
	c.acknowledgeProbe()
	if f.Data == bandwidthProbe {
		c.pings.probed = true
	} else {
		c.control.WritePing(true, f.Data)
	}
	return c.countPing(time.Now())
}

// bandwidthProbe is the payload of the PING with which a grpc-go client sizes its flow-control windows. The client
// sends a probe whenever it receives data and has no probe outstanding, so a sequential client sends one with nearly
// every request, and immediate acknowledgements would double the writes to its socket. A probe has no timeout, so its
// acknowledgement waits for the next write in two cases: if the probe arrives together with a direct call, whose
// response causes a write, and if it follows little data (probeCanWait). Every other PING is acknowledged immediately.
var bandwidthProbe = [8]byte{2, 4, 16, 16, 9, 14, 7, 7}

// probeCanWait reports whether the data that caused a probe is too little to enlarge the client's windows. grpc-go
// enlarges them only if it receives two thirds of a window before the acknowledgement.
func (p *pings) probeCanWait() bool { return p.sample > 0 && p.sample < initialWindow/2 }

// acknowledgeProbe queues the acknowledgement of a waiting bandwidth probe. conn.mu is held.
func (c *conn) acknowledgeProbe() {
	if c.pings.probed {
		c.pings.probed, c.pings.sample = false, 0
		c.control.WritePing(true, bandwidthProbe)
	}
}

func (c *conn) countPing(now time.Time) error {
	p := &c.pings
	early := now.Sub(p.last) < c.server.PingMinTime
	p.last = now
	if now.Sub(p.second) >= time.Second {
		p.second, p.inSecond = now, 0
	}
	switch {
	case p.excused:
		p.excused, p.strikes = false, 0
	case early:
		p.strikes++
		p.inSecond++
	}
	if p.strikes > strikesMax && (!c.client.FrequentPings || p.inSecond > FloodPings) {
		return errTooManyPings
	}
	return nil
}

// startPings starts the keepalive timer. Reads don't reset the timer; checkSilence reschedules it from the time of the
// last read.
func (c *conn) startPings() {
	if c.server.PingInterval <= 0 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pings.timer = time.AfterFunc(c.server.PingInterval, c.checkSilence)
}

func (c *conn) checkSilence() {
	c.mu.Lock()
	defer c.mu.Unlock()
	now, p, s := time.Now(), &c.pings, c.server
	heard := p.lastHeard()
	switch {
	case c.closed:
	case now.Sub(heard) < s.PingInterval:
		p.timer.Reset(s.PingInterval - now.Sub(heard))
	case p.asked.After(heard) && s.PingTimeout > 0:
		c.report(logging.PingUnanswered)
		c.socket.Close() // the reader then cleans up
	default:
		p.asked = now
		c.control.WritePing(false, [8]byte{})
		if s.PingTimeout > 0 {
			p.timer.Reset(s.PingTimeout)
		} else {
			p.timer.Reset(s.PingInterval)
		}
		go c.flushSoon() // flushSoon acquires conn.mu
	}
}

func (p *pings) stop() {
	if p.timer != nil {
		p.timer.Stop()
	}
}
