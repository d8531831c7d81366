package upkeep

import (
	"context"
	"errors"
	"time"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/settings"
)

const (
	// revisionPause is the time between compactions by number of revisions.
	revisionPause = 5 * time.Minute
	// periodicPauseMax bounds the time between compactions by age.
	periodicPauseMax = time.Hour
	// samplesPerPause is how often the revision is sampled between two compactions
	// by age. A compaction is thus late by two tenths of the pause at most, and a
	// failed one is repeated after a tenth.
	samplesPerPause = 10
)

// compactor decides by etcd's rules when to compact, and at which revision; it
// has no clock. Every member samples its revision, so that a new leader can go
// on at once; only the leader compacts.
type compactor struct {
	keep         int64         // revisions to keep; 0: those of the last period
	period       time.Duration // of history to keep
	interval     time.Duration // between two samples
	pause        time.Duration // between two compactions
	samples      []sample      // oldest first
	lastTime     time.Time     // of the last compaction, or the start
	lastRevision int64         // of the last compaction
}

// sample is a revision that the store had reached by a given time.
type sample struct {
	revision int64
	time     time.Time
}

// newCompactor returns nil if only clients compact.
func newCompactor(keep settings.Compaction, now time.Time) *compactor {
	switch {
	case keep.Revisions > 0:
		return &compactor{keep: keep.Revisions, interval: revisionPause, pause: revisionPause, lastTime: now}
	case keep.Period > 0:
		pause := min(keep.Period, periodicPauseMax)
		interval := max(pause/samplesPerPause, time.Millisecond)
		return &compactor{period: keep.Period, interval: interval, pause: pause, lastTime: now}
	}
	return nil
}

// due takes a sample of the revision. It reports whether it is time to compact,
// and at which revision. After the compaction the caller calls done.
func (c *compactor) due(now time.Time, revision int64) (at int64, ok bool) {
	if c.keep > 0 {
		at = revision - c.keep
		return at, at > 0 && at != c.lastRevision
	}
	c.samples = append(c.samples, sample{revision, now})
	for len(c.samples) > 1 && now.Sub(c.samples[1].time) >= c.period {
		c.samples = c.samples[1:]
	}
	at = c.samples[0].revision
	return at, now.Sub(c.samples[0].time) >= c.period && now.Sub(c.lastTime) >= c.pause && at != c.lastRevision
}

func (c *compactor) done(now time.Time, at int64) { c.lastTime, c.lastRevision = now, at }

// autoCompact samples the revision and compacts until the member stops.
func (u *Upkeep) autoCompact(c *compactor) {
	ticker := time.NewTicker(c.interval)
	defer ticker.Stop()
	for {
		select {
		case <-u.stopping:
			return
		case <-ticker.C:
			revision := u.member.Status().Revision
			now := time.Now() // a tick's own time can be long before the reading of the revision
			at, due := c.due(now, revision)
			if due && u.member.Status().Raft.Role == raft.Leader && u.compactAt(at) {
				c.done(now, at)
			}
		}
	}
}

// compactAt compacts at a revision. It returns true also if a client or another
// member did so before.
func (u *Upkeep) compactAt(at int64) bool {
	ctx, cancel := context.WithTimeout(context.Background(), u.set.RequestTimeout())
	defer cancel()
	began := time.Now()
	res, err := u.member.Propose(ctx, &state.CompactRequest{Revision: at})
	if err == nil {
		err = res.Err
	}
	switch {
	case err == nil:
		u.log.Info("completed auto compaction", "revision", at, "took", time.Since(began).String())
	case errors.Is(err, mvcc.ErrCompacted):
	default:
		u.log.Warn("failed auto compaction", "revision", at, "error", err.Error())
		return false
	}
	return true
}
