package rpc

import (
	"sync/atomic"
	"time"

	"golang.org/x/net/http2"

	"github.com/holdfast-db/holdfast/server/internal/logging"
)

// pings finds out whether a client is still there, and stops one that asks the same too
// often. Both rules are grpc-go's, which clients are configured for.
type pings struct {
	began time.Time
	heard atomic.Int64 // nanoseconds after began; see lastHeard

	// The server's (guarded by conn.mu, as all that follows).
	timer *time.Timer
	asked time.Time // when the last one was sent

	// The client's.
	last     time.Time
	strikes  int
	second   time.Time // when the current counting period of a second began
	inSecond int       // strikes in that period
	excused  bool      // data or a header was sent since: clients measure the line after those
	probed   bool      // a bandwidthProbe has not been acknowledged yet
	sample   int64     // bytes of data sent since the last acknowledgement of a probe
}

// strikesMax is how many pings may come too early until the client is disconnected.
const strikesMax = 2

// FloodPings is the highest number of pings in a second that is accepted from a client with Client.FrequentPings.
const FloodPings = 100

// errTooManyPings has the text that makes clients ping less often.
var errTooManyPings = connError(http2.ErrCodeEnhanceYourCalm, "too_many_pings")

func (p *pings) hear() { p.heard.Store(int64(time.Since(p.began))) }

// lastHeard returns when the client has last sent anything.
func (p *pings) lastHeard() time.Time { return p.began.Add(time.Duration(p.heard.Load())) }

// onPing answers a client's PING, or takes the answer to the server's (§6.7).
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

// bandwidthProbe is the payload of the PING with which a grpc-go client sizes its flow-control
// windows. The client sends a probe whenever it receives data and has no probe outstanding, so a
// sequential client sends one with nearly every request, and immediate acknowledgements would double
// the writes to its socket. A probe has no timeout. If it arrives together with a direct call, its
// acknowledgement therefore waits for the next write, which is at the latest the call's response.
// So does that of a probe that follows little data (probeCanWait). Every other PING is acknowledged at once.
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

// startPings watches the client. One timer does it: it looks when the client's silence
// could have become too long.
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
		c.socket.Close() // the reader ends the connection
	default:
		p.asked = now
		c.control.WritePing(false, [8]byte{})
		if s.PingTimeout > 0 {
			p.timer.Reset(s.PingTimeout)
		} else {
			p.timer.Reset(s.PingInterval)
		}
		go c.flushSoon() // it takes the lock
	}
}

func (p *pings) stop() {
	if p.timer != nil {
		p.timer.Stop()
	}
}
