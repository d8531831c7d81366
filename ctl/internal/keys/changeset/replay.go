package changeset

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// This file reads a key's history from a server without the history service, with ranges and a watch.

// replayKey returns the newest events of a key up to a revision (0: the latest), at most limit of them (0: all).
func (s Store) replayKey(ctx context.Context, key string, upTo int64, limit int) (*History, error) {
	for floor := int64(0); ; {
		resp, err := s.get(ctx, key, clientv3.WithRev(upTo))
		if err != nil {
			var gone *RevisionError
			if err = s.explain(ctx, err, Scope{Key: key}, upTo); errors.As(err, &gone) && gone.Oldest != 0 {
				return s.historyBelow(ctx, key, upTo, gone.Oldest)
			}
			return nil, err
		}
		h := &History{Revision: cmp.Or(upTo, resp.Header.Revision)}
		newest := firstOf(resp.Kvs)
		if newest != nil && limit > 0 && newest.Version > int64(limit) {
			if err := s.walkBack(ctx, h, newest, limit); !errors.Is(err, rpctypes.ErrCompacted) {
				return h, err
			}
		}
		// The compacted revision only grows, so the loop repeats only as often as compactions overtake it.
		if floor, err = s.readForward(ctx, h, key, newest, floor, limit); floor == 0 {
			return h, err
		}
	}
}

// historyBelow returns the history up to a compacted revision: at most the value that survived the compaction.
func (s Store) historyBelow(ctx context.Context, key string, upTo, oldest int64) (*History, error) {
	resp, err := s.get(ctx, key, clientv3.WithRev(oldest))
	if err != nil {
		return nil, s.explain(ctx, err, Scope{Key: key}, oldest)
	}
	h := &History{Revision: upTo, Compacted: oldest}
	if e := firstOf(resp.Kvs); e != nil && e.Mod <= upTo {
		h.Events = []Event{{Entry: *e}}
	}
	return h, nil
}

// walkBack reads limit versions of one generation, each at the revision before its successor. It spares a key with
// millions of versions the replay of all of them, but it can't find a deletion.
func (s Store) walkBack(ctx context.Context, h *History, e *Entry, limit int) error {
	var events []Event
	for e != nil && len(events) < limit {
		events = append(events, Event{Entry: *e})
		resp, err := s.get(ctx, e.Key, clientv3.WithRev(e.Mod-1))
		if err != nil {
			return err
		}
		e = firstOf(resp.Kvs)
	}
	h.Events, h.More = events, true
	return nil
}

// readForward fills h with the events from floor, the compacted revision as far as it is known. If the store is
// compacted further, readForward returns the new floor instead.
func (s Store) readForward(ctx context.Context, h *History, key string, newest *Entry, floor int64, limit int) (int64, error) {
	var events []Event
	add := func(e Event) {
		if events = append(events, e); limit > 0 && len(events) > limit {
			events, h.More = events[1:], true
		}
	}
	until := h.Revision
	if newest != nil {
		until = newest.Mod
	}
	if floor != 0 {
		resp, err := s.get(ctx, key, clientv3.WithRev(floor))
		if err != nil {
			var gone *RevisionError
			if err = s.explain(ctx, err, Scope{Key: key}, floor); errors.As(err, &gone) {
				return gone.Oldest, err
			}
			return 0, err
		}
		if e := firstOf(resp.Kvs); e != nil && e.Mod < floor {
			add(Event{Entry: *e})
		}
	}
	if from := max(floor, 1); from <= until {
		span := replaySpan{key: key, from: from, until: until, endsWithEvent: newest != nil}
		if compacted, err := s.replay(ctx, span, add); compacted != 0 || err != nil {
			return compacted, err
		}
	}
	slices.Reverse(events)
	h.Events = events
	if !h.More {
		h.Compacted = floor
	}
	return 0, nil
}

// replaySpan selects the events of one key in the revisions from..until, which must exist.
type replaySpan struct {
	key           string
	from, until   int64
	endsWithEvent bool // the key is known to have an event at until, so the replay needn't rely on [Progress]
}

// compactedRevision returns the compacted revision, given an earlier revision. Only a watch reports that revision.
func (s Store) compactedRevision(ctx context.Context, key string, earlier int64) (int64, error) {
	return s.replay(ctx, replaySpan{key: key, from: earlier, until: earlier}, func(Event) {})
}

// replay calls each for the span's events. If the span's start is compacted, replay returns the compacted revision.
func (s Store) replay(ctx context.Context, span replaySpan, each func(Event)) (compacted int64, err error) {
	err = s.retry(ctx, func() (err error) {
		compacted, err = s.watch(ctx, span, func(e Event) {
			span.from = e.Mod + 1
			each(e)
		})
		return err
	})
	return compacted, err
}

// watch is one attempt of replay.
//
// A watch has no end. It is complete when an event or a progress response reaches until. The watch gets its own
// stream, because a server reports progress only when all watches of a stream have caught up.
func (s Store) watch(parent context.Context, span replaySpan, each func(Event)) (compacted int64, err error) {
	ctx, cancel := context.WithCancelCause(clientv3.WithRequireLeader(parent))
	defer cancel(nil)
	stalled := time.AfterFunc(s.timeout(), func() { cancel(context.DeadlineExceeded) })
	defer stalled.Stop()
	watcher := clientv3.NewWatcher(s.Client)
	defer watcher.Close()
	responses := watcher.Watch(ctx, span.key, clientv3.WithRev(span.from))
	progress, created := NewProgress(ctx, s.Client), time.Now() // Watch has waited for the server
	ask := time.NewTicker(ProgressEvery)
	defer ask.Stop()
	for {
		select {
		case <-ask.C:
			if span.endsWithEvent || progress.MayAsk(created) {
				_ = watcher.RequestProgress(ctx) // a failure also ends the watch, or stalls it
			} else {
				stalled.Reset(s.timeout()) // the timeout may be shorter than the pause
			}
		case resp, open := <-responses:
			switch {
			case resp.CompactRevision != 0:
				return resp.CompactRevision, nil
			case ctx.Err() != nil:
				return 0, context.Cause(ctx)
			case !open:
				return 0, errors.New("the watch ended before the history was complete: try again")
			case resp.Err() != nil:
				return 0, resp.Err()
			case deliver(resp, span.until, each):
				return 0, nil
			case len(resp.Events) > 0:
				stalled.Reset(s.timeout())
				progress.NoteEvents()
			case !span.endsWithEvent && resp.IsProgressNotify() && resp.Header.Revision >= span.until:
				if progress.Trusted() {
					return 0, nil
				}
				stalled.Reset(s.timeout()) // the timeout may be shorter than the pause
			}
		}
	}
}

// deliver passes on the events up to until, and reports whether an event has reached that revision.
func deliver(resp clientv3.WatchResponse, until int64, each func(Event)) bool {
	for _, ev := range resp.Events {
		if ev.Kv.ModRevision <= until {
			each(Event{Entry: *entryOf(ev.Kv), Deleted: ev.Type == clientv3.EventTypeDelete})
		}
		if ev.Kv.ModRevision >= until {
			return true
		}
	}
	return false
}
