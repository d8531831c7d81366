package rpc

import (
	"context"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/server/internal/logging"
)

// timeouts closes the streams of a connection whose deadline has passed or whose client has stopped reading. All
// streams share one timer, which is set for the earliest time at which any stream needs a check, and is not stopped
// when that stream ends. A call therefore costs only one comparison. conn.mu guards the fields.
type timeouts struct {
	timer *time.Timer
	due   time.Time // when the timer fires; zero if it is not set
	// sampling is set if a stream has queued data, and the timer therefore fires within StallTimeout/stallSamples.
	sampling bool
}

const (
	// stallSamples is the number of times per StallTimeout that the progress of queued data is sampled.
	stallSamples = 8
	// A minimum pause between sweeps limits their CPU time, whatever the distribution of deadlines.
	sweepPause          = 2 * time.Millisecond
	sweepPausePerStream = 2 * time.Microsecond
)

var errDeadline = status.FromContextError(context.DeadlineExceeded).Err()

// expired reports whether the call's deadline has passed.
func (h *callHeader) expired() bool { return !h.deadline.IsZero() && time.Until(h.deadline) <= 0 }

// sweepBy schedules a sweep for at, unless an earlier sweep is scheduled. The minimum pause between sweeps may delay
// it.
func (c *conn) sweepBy(at time.Time) {
	t := &c.timeouts
	if c.closed || !t.due.IsZero() && !at.Before(t.due) {
		return
	}
	now := time.Now()
	wait := max(at.Sub(now), sweepPause+time.Duration(len(c.streams))*sweepPausePerStream)
	if !t.due.IsZero() && wait >= t.due.Sub(now) {
		return
	}
	t.due = now.Add(wait)
	if t.timer == nil {
		t.timer = time.AfterFunc(wait, c.sweep)
	} else {
		t.timer.Reset(wait)
	}
}

// sampleProgress schedules a stall check. It is called when a stream has data that could not be sent immediately.
func (c *conn) sampleProgress() {
	if limit := c.server.StallTimeout; limit > 0 && !c.timeouts.sampling {
		c.timeouts.sampling = true
		c.sweepBy(time.Now().Add(limit / stallSamples))
	}
}

func (c *conn) sweep() {
	c.mu.Lock()
	c.timeouts.due, c.timeouts.sampling = time.Time{}, false
	now := time.Now()
	var next time.Time
	var stalled, slow []*stream
	for _, s := range c.streams {
		if k, ok := s.request.(*call); ok && !k.header.deadline.IsZero() {
			if !now.Before(k.header.deadline) {
				k.expire()
			} else if next.IsZero() || k.header.deadline.Before(next) {
				next = k.header.deadline
			}
		}
		if s.queued > 0 && s.checkStalled(now) {
			stalled = append(stalled, s)
		} else if s.queued > 0 && s.checkSlow(now) {
			slow = append(slow, s)
		}
	}
	if !next.IsZero() {
		c.sweepBy(next)
	}
	c.mu.Unlock()
	for _, s := range stalled {
		if keep := c.server.KeepStalled; keep == nil || !keep(c.socket, s.request.path()) { // may log, so conn.mu is not held
			s.drop()
		}
	}
	for _, s := range slow {
		if drop := c.server.DropSlow; drop != nil && drop(c.socket, s.request.path()) {
			s.drop()
		}
	}
	c.flushSoon()
}

// checkStalled reports whether a stream's queued data has made no progress for StallTimeout. The socket's write
// deadline does not cover this case: while the window is closed, nothing is written.
func (s *stream) checkStalled(now time.Time) bool {
	if s.stalledAt.IsZero() {
		s.stalledAt = now
	}
	s.conn.sampleProgress()
	limit := s.conn.server.StallTimeout
	return limit > 0 && now.Sub(s.stalledAt) >= limit
}

// checkSlow reports whether a stream still has data that was queued StallTimeout ago.
func (s *stream) checkSlow(now time.Time) bool {
	if s.owed == 0 {
		s.owed, s.owedSince = s.queued, now
	}
	limit := s.conn.server.StallTimeout
	return limit > 0 && now.Sub(s.owedSince) >= limit
}

// dropUnfinished closes a connection whose client has not finished a header in time.
func (c *conn) dropUnfinished() {
	c.report(logging.ReadTimeout)
	c.socket.Close() // the reader then cleans up
}

// drop resets a stream whose client doesn't read enough.
//
// Clients report INTERNAL_ERROR as the code Internal. That code leaves the outcome of a write unknown, and etcd's
// client resumes a watch after it.
func (s *stream) drop() {
	c := s.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	if !s.closed {
		c.resetStream(s.id, http2.ErrCodeInternal)
	}
}

// expire ends a call at its deadline and frees its queued data. The handler, or the work of a direct
// call, may still be running; its result is dropped as if the client had reset the stream.
func (k *call) expire() {
	k.timedOut = true
	if k.queued > 0 || k.inMessage {
		k.conn.resetStream(k.id, http2.ErrCodeCancel) // a trailer cannot follow half a message
		return
	}
	k.messages = nil // not freed, because the owner of a direct call may still read the message
	k.conclude(nil, errDeadline)
	k.abort()
}

func (t *timeouts) stop() {
	if t.timer != nil {
		t.timer.Stop()
	}
}
