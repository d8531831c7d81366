package mvcc

// hit is a change that matches at least one watcher. Its two events, without and with the previous
// version, are created on demand and shared by all watchers.
type hit struct {
	rec   record
	event [2]*Event
}

// Publish sends the events since the last call to every watcher that is up to date. A watcher whose
// stream has no credit falls behind instead. Call Publish after each batch of commands.
func (h *Hub) Publish(emit Emit) {
	from, to := h.published+1, h.store.rev
	if from > to {
		return
	}
	if h.count == len(h.behind) {
		h.published, h.liveGen = to, -1
		return
	}
	h.pass++
	h.gather(h.liveCursor(from), to, 0, func(g *group) int { return len(g.watchers) - g.behind })
	h.published, h.live.ext = to, extent{} // the extent would keep compacted chunks in memory
	for _, g := range h.groups {
		for _, w := range g.watchers {
			if !w.behind {
				h.deliver(w, w.cursor)
			}
		}
	}
	h.endPass(emit)
}

// liveCursor returns a cursor at revision from, the first unpublished revision. It reuses the cursor of
// the last Publish unless compaction has replaced the list of chunks.
func (h *Hub) liveCursor(from int64) *cursor {
	ext := h.store.log.extent()
	if h.liveGen == h.store.log.generation {
		h.live.ext = ext
	} else {
		h.live, h.liveGen = ext.seek(from), h.store.log.generation
	}
	return &h.live
}

// Step lets lagging watchers catch up. It picks the next lagging watcher that has credit, in
// round-robin order, and reads about budget records and events of history from that watcher's cursor,
// in whole revisions. All other lagging watchers whose cursors are in that range are served in the same
// pass. Step reports whether any watcher that has credit is still behind.
func (h *Hub) Step(budget int, emit Emit) (more bool) {
	h.cancelCompacted()
	if w := h.next(); w != nil {
		h.pass++
		from := w.cursor
		cur := h.store.log.extent().seek(from)
		end := h.gather(&cur, h.published, max(budget, 1), func(g *group) int { return g.behind })
		for _, g := range h.groups {
			for _, w := range g.watchers {
				if w.behind && from <= w.cursor && w.cursor <= end {
					h.deliver(w, w.cursor)
				}
			}
		}
		h.advance(from, end)
		h.endPass(nil)
	}
	h.flush(emit)
	return h.next() != nil
}

// next returns the next lagging watcher whose stream has credit, or nil.
func (h *Hub) next() *watcher {
	n := len(h.behind)
	for i := range n {
		at := (h.turn + i) % n
		if h.behind[at].stream.credit.available() {
			h.turn = at
			return h.behind[at]
		}
	}
	return nil
}

// cancelCompacted cancels the watchers whose next revision has been compacted, because events that they
// need may be gone. A watcher at exactly the compacted revision continues, because all events from that
// revision on are kept.
func (h *Hub) cancelCompacted() {
	for i := len(h.behind) - 1; i >= 0; i-- {
		if w := h.behind[i]; w.cursor < h.store.compacted {
			h.remove(w)
			h.respond(w.stream, h.compactedResponse(w.id))
		}
	}
}

// advance moves the cursors of the watchers that were served in a pass over [from, end] to end+1,
// except for watchers that ran out of credit. It also advances the round-robin position.
func (h *Hub) advance(from, end int64) {
	h.turn++
	for i := len(h.behind) - 1; i >= 0; i-- {
		w := h.behind[i]
		if w.cursor < from || w.cursor > end || w.stalled == h.pass {
			continue
		}
		w.cursor = end + 1
		if w.cursor > h.published {
			h.markCaughtUp(w)
		}
	}
}

// gather reads the records from c up to revision to, and adds each record to the hits of the matching
// groups. weight returns the number of a group's watchers that take part in the pass; groups with none
// are skipped. Each record costs one unit of budget, plus the weight of each matching group. If budget
// is positive, gather stops at the end of the revision in which the budget runs out and returns that
// revision. Otherwise it returns to.
func (h *Hub) gather(c *cursor, to int64, budget int, weight func(*group) int) int64 {
	spent, last := 0, int64(0)
	for {
		before := *c
		r, _, ok := c.next()
		if !ok || r.rev.Main > to {
			*c = before
			return to
		}
		if budget > 0 && spent >= budget && r.rev.Main != last {
			*c = before
			return last
		}
		spent++
		last = r.rev.Main
		n := len(h.hits)
		h.index.visit(r.key, func(g *group) {
			cost := weight(g)
			if cost == 0 {
				return
			}
			spent += cost
			if len(h.hits) == n {
				h.hits = append(h.hits, hit{rec: r})
			}
			if len(g.hits) == 0 {
				h.groups = append(h.groups, g)
			}
			g.hits = append(g.hits, n)
		})
	}
}

// endPass clears the state of the current pass and, if emit is not nil, emits the queued responses.
func (h *Hub) endPass(emit Emit) {
	for i, g := range h.groups {
		g.hits, g.parts, g.built = reusable(g.hits), [variants][]part{}, [variants]bool{}
		h.groups[i] = nil
	}
	clear(h.hits)
	h.groups, h.hits = h.groups[:0], reusable(h.hits)
	if emit != nil {
		h.flush(emit)
	}
}

// reusable empties a list for reuse in the next pass. It drops the list instead if a very large
// revision has made it grow.
func reusable[T any](list []T) []T {
	if cap(list) > 1<<16 {
		return nil
	}
	return list[:0]
}

// deliver sends w the current pass's events, starting at revision from, while its stream has credit. If
// the credit runs out, w falls behind at the first undelivered revision.
func (h *Hub) deliver(w *watcher, from int64) {
	for _, p := range h.partsOf(w, from) {
		// Never stop between the fragments of one revision.
		if !w.inFragment && !w.stream.credit.available() {
			w.stalled = h.pass
			if w.behind {
				w.cursor = p.rev
			} else {
				h.fallBehind(w, p.rev)
			}
			return
		}
		w.stream.credit.Responses--
		w.stream.credit.Bytes -= p.bytes
		w.sent, w.inFragment = true, p.fragment
		h.respond(w.stream, WatchResponse{ID: w.id, Events: p.events, Fragment: p.fragment, Revision: h.published})
	}
}

// partsOf returns the current pass's events for w, starting at revision from. Watchers in a group that
// have the same options share the result.
func (h *Hub) partsOf(w *watcher, from int64) []part {
	g := w.group
	if h.hits[g.hits[0]].rec.rev.Main < from {
		return h.build(g, w.want, from)
	}
	if !g.built[w.want] {
		g.parts[w.want], g.built[w.want] = h.build(g, w.want, from), true
	}
	return g.parts[w.want]
}

// build creates g's events for the options in want, starting at revision from, and splits them into responses.
func (h *Hub) build(g *group, want variant, from int64) []part {
	var events []*Event
	for _, i := range g.hits {
		hit := &h.hits[i]
		if hit.rec.rev.Main >= from && !want.skips(hit.eventType()) {
			events = append(events, h.eventOf(hit, want&wantPrev != 0))
		}
	}
	return split(events, h.limit, want&fragment != 0)
}

func (t *hit) eventType() EventType {
	if t.rec.tombstone() {
		return EventDelete
	}
	return EventPut
}

// eventOf returns the event for a hit, creating it on first use.
func (h *Hub) eventOf(t *hit, prev bool) *Event {
	form := 0
	if prev {
		form = 1
	}
	if t.event[form] == nil {
		e := &Event{Type: t.eventType(), KV: t.rec.kv()}
		if e.Type == EventDelete {
			e.KV = KeyValue{Key: t.rec.key, ModRevision: t.rec.rev.Main}
		}
		if prev {
			e.Prev = h.store.prevKV(&t.rec)
		}
		t.event[form] = e
	}
	return t.event[form]
}

// prevKV returns the version that r replaced, as a read at the preceding revision would find it. It
// returns nil if there is no such version or if that revision has been compacted.
func (s *Store) prevKV(r *record) *KeyValue {
	created := !r.tombstone() && r.create == r.rev.Main
	if created || r.rev.Main-1 < s.compacted {
		return nil
	}
	it := s.tree.get(r.key)
	if it == nil {
		return nil
	}
	v, ok := it.versionAt(r.rev.Main - 1)
	if !ok || v.tombstone() {
		return nil
	}
	old := v.load()
	kv := old.kv()
	return &kv
}
