package mvcc

import "container/list"

// watcher is one watch on a stream. The watcher's position is the next revision that it needs. For a lagging
// watcher, the position is the field cursor. For an up-to-date watcher, the position is max(cursor,
// Hub.published+1), so that Publish need not update watchers for which it has no events.
//
// Invariants:
//  1. Every matching event below the position has been delivered, once and in order.
//  2. behind is true if and only if the position is at most Hub.published.
//  3. The position never decreases, even if the store is replaced.
type watcher struct {
	stream *stream
	group  *group
	id     WatchID
	start  int64 // requested start revision; no progress is reported below it
	cursor int64
	resume int64 // revision at which a client that has had no progress notification would create the watch again
	want   variant

	progress   bool // the watcher requested periodic progress notifications
	sent       bool // events were sent since the last ProgressTick
	behind     bool
	inFragment bool // the last response was a fragment, and more must follow
	steps      int  // if behind: the Steps that have served the watcher in its current turn

	inGroup   int           // position in group.watchers
	inStream  int           // position in stream.list
	inBehind  int           // position in Hub.behind
	inLagging *list.Element // position in stream.lagging
}

// variant is a bit set of the watch options that affect the content of responses.
type variant uint8

const (
	wantPrev variant = 1 << iota
	noPut
	noDelete
	fragment

	variants = 1 << iota
)

func variantOf(req *WatchRequest) (v variant) {
	for i, on := range [...]bool{req.PrevKV, req.NoPut, req.NoDelete, req.Fragment} {
		if on {
			v |= 1 << i
		}
	}
	return v
}

// skips reports whether the options filter out events of type t.
func (v variant) skips(t EventType) bool {
	return t == EventPut && v&noPut != 0 || t == EventDelete && v&noDelete != 0
}

// stream is one client's watch stream.
type stream struct {
	id       StreamID
	watchers map[WatchID]*watcher // for lookup; never ranged over
	list     []*watcher
	nextID   WatchID
	credit   Credit
	out      []WatchResponse // responses queued for the next flush
	inOrder  int             // position in Hub.order

	// The remaining fields divide the credit among the watchers (turns.go).
	lagging  list.List     // of *watcher; the first has the turn
	inReady  *list.Element // position in Hub.ready, or nil
	spender  *watcher      // used up the credit; nil once the stream has credit again
	borrowed int           // bytes sent to other watchers since then
}

// Credit is a stream's flow-control allowance: the number of responses and the total bytes that the code sending
// to the client can still accept. Each key-value pair counts its key, its value and 64 bytes. A stream receives
// responses while both numbers are positive. The credit may be overdrawn, because a revision is never delivered
// partially. After one watcher has used up the bytes, the stream's up-to-date watchers may also overdraw them, together
// by half of [HubOptions.FragmentBytes].
type Credit struct {
	Responses int
	Bytes     int
}

// Cost returns the flow-control credit that the Hub deducted for r. The caller can grant that credit again once r is
// sent. r must carry events or one watcher's progress; other responses consume no credit.
func (r *WatchResponse) Cost() Credit {
	c := Credit{Responses: 1}
	for _, ev := range r.Events {
		c.Bytes += ev.size()
	}
	return c
}

func (c Credit) available() bool { return c.Responses > 0 && c.Bytes > 0 }

// part holds the events that are sent together in one WatchResponse.
type part struct {
	events   []*Event
	rev      int64 // revision of the first event
	bytes    int
	fragment bool // the revision continues in the next part
}

func (p *part) lastRevision() int64 { return p.events[len(p.events)-1].KV.ModRevision }

// firstCost returns the credit that the first part needs, including the parts that continue its revision.
func firstCost(parts []part) (c Credit) {
	for _, p := range parts {
		c.Responses, c.Bytes = c.Responses+1, c.Bytes+p.bytes
		if !p.fragment {
			break
		}
	}
	return c
}

// split divides events into parts, one per response. It splits between revisions, aiming for at most limit bytes per
// part. A revision that exceeds the limit by itself is split only if fragments is true. A single event is never
// split.
func split(events []*Event, limit int, fragments bool) []part {
	var parts []part
	var open part // the part being filled, with whole revisions
	flush := func() {
		if len(open.events) > 0 {
			parts = append(parts, open)
		}
		open = part{}
	}
	for i := 0; i < len(events); {
		j, bytes := revisionAt(events, i)
		if open.bytes+bytes > limit {
			flush()
		}
		if fragments && bytes > limit {
			parts = append(parts, splitRevision(events[i:j], limit)...)
		} else {
			n := len(open.events)
			open.events = events[i-n : j : j]
			open.rev = open.events[0].KV.ModRevision
			open.bytes += bytes
		}
		i = j
	}
	flush()
	return parts
}

// revisionAt finds the events, starting at events[i], that share one revision. It returns the index after the last
// of them, and their total size in bytes.
func revisionAt(events []*Event, i int) (end, bytes int) {
	for end = i; end < len(events) && events[end].KV.ModRevision == events[i].KV.ModRevision; end++ {
		bytes += events[end].size()
	}
	return end, bytes
}

// splitRevision splits the events of one revision into fragments.
func splitRevision(events []*Event, limit int) (parts []part) {
	for len(events) > 0 {
		n, bytes := 1, events[0].size()
		for n < len(events) && bytes+events[n].size() <= limit {
			bytes += events[n].size()
			n++
		}
		parts = append(parts, part{events: events[:n:n], rev: events[0].KV.ModRevision,
			bytes: bytes, fragment: n < len(events)})
		events = events[n:]
	}
	return parts
}

// eventOverhead is an upper bound on the bytes that protobuf adds to a key and value.
const eventOverhead = 64

// size returns an upper bound on the event's encoded size.
func (e *Event) size() int {
	n := len(e.KV.Key) + len(e.KV.Value) + eventOverhead
	if e.Prev != nil {
		n += len(e.Prev.Key) + len(e.Prev.Value) + eventOverhead
	}
	return n
}
