package sim

import (
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/mvcc/mvccmodel"
	"github.com/holdfast-db/holdfast/sim/internal/model"
)

// checkResponse compares a watch response with the model's list of changes. It checks that events are filtered
// (W1), ordered (W2), unique (W3), atomic per revision (W4), complete (W5) and resumable (W6), and it checks
// headers and progress (W7), previous values (W8), and creation and cancellation (W9). One comparison covers most
// of these properties: the next event must be the next matching change after the watcher's position in the list.
func (s *watchStream) checkResponse(r *mvcc.WatchResponse) {
	if r.ID == mvcc.NoWatchID && r.Created && len(s.denied) > 0 {
		at := s.denied[0]
		s.denied = s.denied[1:]
		at.createLater("watches denied")
		return
	}
	if r.ID == -1 {
		for _, at := range s.watchers {
			if at.created {
				at.recordResponse(r)
				at.progress(r)
			}
		}
		return
	}
	if int(r.ID) >= len(s.watchers) || r.ID < 0 {
		s.broken("W1 responses name their watcher", nil, r, "unknown watcher")
	}
	at := s.watchers[r.ID]
	if r.Canceled && !r.Created && r.CompactRevision == 0 && s.user != "" {
		at.createLater("watches ended by a permission")
		return
	}
	at.recordResponse(r)
	switch {
	case r.Created:
		at.start(r)
	case !at.created:
		s.broken("W9 creation comes first", at, r, "response before the watcher was created")
	case r.Canceled:
		at.canceled(r)
	case len(r.Events) > 0:
		at.events(r)
	default:
		at.progress(r)
	}
}

func (s *watchStream) broken(check string, at *watcher, r *mvcc.WatchResponse, format string, args ...any) {
	text := ""
	if at != nil {
		text = at.text()
	}
	args = append([]any{s.index, r.ID, text}, args...)
	s.w.unsafe(check, uint8(s.node.id), "stream %d watcher %d %s: "+format, args...)
}

func (at *watcher) text() string {
	return string(at.request.Key) + "…" + string(at.request.End)
}

// start handles the response that creates the watcher. A watch without a start revision begins after the revision
// in that response.
func (at *watcher) start(r *mvcc.WatchResponse) {
	if at.created {
		at.stream.broken("W9 creation comes once", at, r, "created twice")
	}
	at.created = true
	if at.from == 0 {
		at.from = r.Revision + 1
	}
	changes := at.stream.w.oracle.model.Changes
	for at.next < len(changes) && changes[at.next].ModRevision < at.from {
		at.next++
	}
}

// matches reports whether a change matches the watcher's key range, start revision and filters.
func (at *watcher) matches(c *mvccmodel.Change) bool {
	q := &at.request
	return c.ModRevision >= q.StartRevision && mvccmodel.InRange(c.Key, q.Key, q.End) && !(c.Deleted() && q.NoDelete) && !(!c.Deleted() && q.NoPut)
}

// nextChange advances the watcher's position to the next matching change and returns that change, or nil.
func (at *watcher) nextChange() *mvccmodel.Change {
	changes := at.stream.w.oracle.model.Changes
	for at.next < len(changes) {
		if c := &changes[at.next]; at.matches(c) {
			return c
		}
		at.next++
	}
	return nil
}

func (at *watcher) events(r *mvcc.WatchResponse) {
	s := at.stream
	for _, ev := range r.Events {
		want := at.nextChange()
		if want == nil {
			s.broken("W5 events are history", at, r, "event %s at %d, but nothing was committed there", model.KVText(&ev.KV), ev.KV.ModRevision)
		}
		at.checkEvent(r, ev, want)
		s.w.observer.watchDelivered(at, ev)
		at.next++
		s.w.count.add("watch events")
		if want.ModRevision > r.Revision {
			s.broken("W2 events are not ahead of their header", at, r, "event at %d, header %d", want.ModRevision, r.Revision)
		}
		at.from = want.ModRevision // more events of this revision may follow
	}
	at.partial = r.Fragment
	if !r.Fragment {
		if more := at.nextChange(); more != nil && more.ModRevision == at.from {
			s.broken("W4 a revision comes whole", at, r, "an event of revision %d is missing: %s", more.ModRevision, model.KVText(&more.KeyValue))
		}
		if more := at.nextChange(); more != nil && more.ModRevision <= r.Revision {
			s.broken("W7 headers cover only delivered events", at, r, "header %d, but the event at %d is still to come: %s", r.Revision, more.ModRevision, model.KVText(&more.KeyValue))
		}
		at.from++
	}
	at.ordered(r)
}

func (at *watcher) checkEvent(r *mvcc.WatchResponse, ev *mvcc.Event, want *mvccmodel.Change) {
	s := at.stream
	if (ev.Type == mvcc.EventDelete) != want.Deleted() || !model.SameKV(&ev.KV, &want.KeyValue) {
		s.broken("W3 W5 each event once and in order", at, r, "event %s, history has %s at %d", model.KVText(&ev.KV), model.KVText(&want.KeyValue), want.ModRevision)
	}
	prev := s.w.oracle.model.At(string(want.Key), want.ModRevision-1)
	switch {
	case !at.request.PrevKV || prev == nil:
		if ev.Prev != nil {
			s.broken("W8 previous values", at, r, "previous value %s at %d, expected none", model.KVText(ev.Prev), want.ModRevision)
		}
	case ev.Prev == nil:
		if want.ModRevision-1 >= s.w.oracle.model.Compacted {
			s.broken("W8 previous values", at, r, "no previous value at %d, history has %s", want.ModRevision, model.KVText(prev))
		}
	case !model.SameKV(ev.Prev, prev):
		s.broken("W8 previous values", at, r, "previous %s at %d, history has %s", model.KVText(ev.Prev), want.ModRevision, model.KVText(prev))
	}
}

// progress checks a progress notification (W7): all events up to its revision must have been delivered.
func (at *watcher) progress(r *mvcc.WatchResponse) {
	if c := at.nextChange(); c != nil && c.ModRevision <= r.Revision {
		at.stream.broken("W7 progress is true", at, r, "progress notification for revision %d, but the event at %d was not delivered: %s", r.Revision, c.ModRevision, model.KVText(&c.KeyValue))
	}
	at.ordered(r)
	at.from = max(at.from, r.Revision+1)
	at.stream.w.count.add("watch progress")
}

func (at *watcher) ordered(r *mvcc.WatchResponse) {
	if r.Revision < at.heard {
		at.stream.broken("W2 headers don't go back", at, r, "revision %d after %d", r.Revision, at.heard)
	}
	at.heard = r.Revision
}

// canceled checks a cancellation (W9): the revision that the watcher needs must really be compacted. It then
// creates the watcher again, from the compaction revision.
func (at *watcher) canceled(r *mvcc.WatchResponse) {
	s := at.stream
	if r.CompactRevision == 0 || r.CompactRevision > s.w.oracle.model.Compacted || at.from >= r.CompactRevision {
		s.broken("W9 cancelled only if compacted", at, r, "cancelled with compact revision %d (%s); the watcher was at %d, the model is compacted at %d",
			r.CompactRevision, r.CancelReason, at.from, s.w.oracle.model.Compacted)
	}
	s.w.count.add("watches cancelled by compaction")
	at.from, at.partial = r.CompactRevision, false
	changes := s.w.oracle.model.Changes
	for at.next < len(changes) && changes[at.next].ModRevision < at.from {
		at.next++
	}
	s.create(at)
}

// caughtUp reports whether the watcher has received all matching changes so far.
func (at *watcher) caughtUp() bool { return at.nextChange() == nil }

func (s *watchStream) caughtUp() bool {
	if s.node == nil {
		return false
	}
	for _, at := range s.watchers {
		if !at.created || !at.caughtUp() {
			return false
		}
	}
	return true
}

// deliveryTicks is the time allowed for an applied event to reach a watcher, when there are no faults and the
// watcher is reading.
const deliveryTicks = 100

// checkDelivery checks that an event that the member has applied reaches a reading watcher within
// deliveryTicks (part of property W9). This includes watchers that were created, or fell behind a
// compaction, during the faults. It is called periodically after the faults have stopped.
func (s *watchStream) checkDelivery() {
	w := s.w
	// Give a slow reader time to work off its backlog first.
	if s.node == nil || !s.node.up || w.now < w.entered+w.plan.Load.SlowWatcher*20+second {
		return
	}
	for _, at := range s.watchers {
		due := at.due()
		switch {
		case due == 0:
			at.waiting = 0
		case at.waiting != due || at.waitsOn != s.opened:
			at.waiting, at.waitsOn, at.since = due, s.opened, w.now
		case w.now-at.since > deliveryTicks*w.plan.Raft.TickMicros+second:
			s.lags(at, due)
		}
	}
}

// due returns the revision of the next applied event that the watcher should receive, or 0 if there is none. A
// missing creation response counts as revision 1.
func (at *watcher) due() int64 {
	if at.backingOff {
		return 0
	}
	if !at.created {
		return 1
	}
	if c := at.nextChange(); c != nil && c.ModRevision <= stateOf(at.stream.node.rep).Revision() {
		return c.ModRevision
	}
	return 0
}

func (s *watchStream) lags(at *watcher, due int64) {
	s.w.fail(Stuck, "W9 delivery within N ticks", uint8(s.node.id), "stream %d watcher %d %s: the event at %d has not been delivered for %s (created %v, from %d, member compacted at %d)",
		s.index, at.id, at.text(), due, micros(s.w.now-at.since), at.created, at.from, stateOf(s.node.rep).View().CompactRevision())
}
