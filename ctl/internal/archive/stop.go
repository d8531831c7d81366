package archive

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
	"github.com/holdfast-db/holdfast/member/feed"
)

const (
	// stopLimit bounds the requests of a follower that is stopping. Docker kills a process ten seconds after the signal.
	stopLimit = 8 * time.Second
	// outageStopLimit replaces stopLimit if no member could be followed even before the stop.
	outageStopLimit = time.Second
	// silenceLimit is the part of stopLimit that a hung member can use up, however long the timeout of a request is.
	silenceLimit = 5 * time.Second
)

// backlog is a follower's knowledge of the writes that its archive lacks.
type backlog struct {
	behind  bool          // the last response left entries or a necessary base to fetch
	goal    feed.Position // a member's position after the stop was requested; zero if unknown
	drained bool          // the archive has every write that was acknowledged before the stop was requested
}

// limitStop calls cancel when the time for a stop has run out. It returns early if streams is canceled.
func (f *Follower) limitStop(streams context.Context, cancel func()) {
	ctxtime.Sleep(streams, outageStopLimit)
	if !f.outage.Load() {
		ctxtime.Sleep(streams, stopLimit-outageStopLimit)
	}
	cancel()
}

// limitSilence calls cancel once no response has arrived for silenceLimit. It returns early if stream is canceled.
func (f *Follower) limitSilence(stream context.Context, cancel func()) {
	seen, since := f.followed.Load(), time.Now()
	for stream.Err() == nil && time.Since(since) < silenceLimit {
		ctxtime.Sleep(stream, pollEvery)
		if followed := f.followed.Load(); followed != seen {
			seen, since = followed, time.Now()
		}
	}
	cancel()
}

// drain stores a member's responses until the archive has every write that was acknowledged before the call.
func (f *Follower) drain(ctx context.Context, source feed.Source, restart bool) error {
	r := f.recorder
	r.stopping = true
	if !r.lacksBase() {
		if err := r.abandonBase(); err != nil {
			return writeError(err)
		}
	}
	var goal feed.Position
	for ; ctx.Err() == nil; restart = false {
		wait, err := f.poll(ctx, source, restart)
		if err != nil {
			return err
		}
		// If clients write faster than the follower reads, no response is ever current.
		reached := goal.Index != 0 && r.stored.Index >= goal.Index && !r.lacksBase()
		if reached || !f.backlog.behind {
			f.backlog.drained = true
			f.revision.Store(max(f.Revision(), goal.Revision))
			return nil
		}
		if goal.Index == 0 && r.base == nil { // the response would consume a part of a base
			if goal, err = askPosition(ctx, source); err != nil {
				return err
			}
			f.backlog.goal = goal
		}
		ctxtime.Sleep(ctx, wait)
	}
	return ctx.Err()
}

// askPosition returns the member's position, which is the response to a request that continues no history.
func askPosition(ctx context.Context, source feed.Source) (feed.Position, error) {
	response, err := source.Next(ctx, feed.Request{})
	return response.End, err
}

// reportStop says where the archive ends. It returns an error unless a member has confirmed that the archive has
// every acknowledged write.
func (f *Follower) reportStop() error {
	const action = "keep the members' data, and start the follower again"
	r := f.recorder
	r.report(Info, "stopped at revision %d", f.Revision())
	switch b := f.backlog; {
	case b.drained:
	case b.behind && r.lacksBase():
		return fmt.Errorf("the follower stopped before its base was complete, so the archive can't restore the current data: %s", action)
	case b.goal.Index > r.stored.Index:
		return fmt.Errorf("the follower stopped before it had caught up, so the archive lacks entries %d to %d, "+
			"with changes after revision %d up to revision %d: %s", r.stored.Index+1, b.goal.Index, f.Revision(), b.goal.Revision, action)
	case b.behind:
		return fmt.Errorf("the follower stopped before it had caught up, so the archive lacks the entries after %d, "+
			"with changes after revision %d: %s", r.stored.Index, f.Revision(), action)
	case r.stored.Index == 0:
		return errors.New("no member has sent a base, so the archive lacks the current data: check --endpoints")
	default:
		return fmt.Errorf("no member confirmed the end of the archive, so any changes after revision %d (%v) are missing: %s", f.Revision(), r.confirmed, action)
	}
	return nil
}
