package driver

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/server/internal/logging"
	"github.com/holdfast-db/holdfast/server/internal/stopwatch"
)

// pauseMin is the shortest delay that counts as a pause, however short the heartbeat interval is.
const pauseMin = 200 * time.Millisecond

// pauses records when the core actor ran much later than its timer was due. The core does no I/O, so the whole process was
// stopped or had no CPU.
type pauses struct {
	least time.Duration // 0 disables the detection
	last  atomic.Pointer[pause]
	// ticked is the stopwatch.Watch.Micros of the core's last tick, or 0.
	ticked atomic.Int64
	lines  logging.Rate
}

type pause struct {
	ended time.Time
	took  time.Duration
	count uint64 // of all pauses so far
}

// notePause is called before each step of the core that has a tick.
func (d *driver) notePause(late time.Duration) {
	p := &d.pauses
	defer p.ticked.Store(stopwatch.Start().Micros())
	if late < p.least || p.least == 0 {
		return
	}
	next := &pause{ended: time.Now(), took: late, count: 1}
	if last := p.last.Load(); last != nil {
		next.count += last.count
	}
	p.last.Store(next)
	d.metrics.Pauses.Inc()
	d.metrics.PausedSeconds.Add(late.Seconds())
	if ok, _, _ := p.lines.Take(next.ended, 1); ok {
		d.log.Warn("this member was paused; check its machine for CPU limits, swapping or a suspended VM", "took", late.String(), "times", next.count)
	}
}

// explains reports whether the last pause has covered a quarter or more of the period that ends now.
func (p *pauses) explains(period time.Duration) bool {
	last := p.last.Load()
	return last != nil && min(last.took, period-time.Since(last.ended)) >= period/4
}

func (p *pauses) report() *reason.Pause {
	last := p.last.Load()
	if last == nil {
		return nil
	}
	return &reason.Pause{AgeSeconds: time.Since(last.ended).Seconds(), Seconds: last.took.Seconds(), Count: last.count}
}

// disruptivePause is a pause after which peer connections may fail, and also the time within which they do.
const disruptivePause = time.Second

// justResumed reports whether a long pause has just ended, even if the core hasn't noticed that yet.
func (p *pauses) justResumed() bool {
	ticked, last := p.ticked.Load(), p.last.Load()
	return ticked != 0 && stopwatch.Start().Micros()-ticked > disruptivePause.Microseconds() ||
		last != nil && last.took >= disruptivePause && time.Since(last.ended) < disruptivePause
}

// peerLog is the transport's log. The connections of a paused member time out, which is no fault of its peers.
type peerLog struct {
	slog.Handler
	pauses *pauses
}

// Handle implements slog.Handler.
func (l peerLog) Handle(ctx context.Context, r slog.Record) error {
	if r.Level == slog.LevelWarn && l.pauses.justResumed() {
		r.Message = "after this member's pause: " + r.Message
		if r.Level = slog.LevelInfo; !l.Enabled(ctx, r.Level) {
			return nil
		}
	}
	return l.Handler.Handle(ctx, r)
}
