package sim

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/mvcc"
)

// Watch delivers the changes of a key or a range, in order and without gaps. After a member's
// failure it resumes on another member, as etcd's client does. It belongs to the Client that
// created it, and is closed when that client's function returns.
type Watch struct {
	client  *Client
	stream  *watchStream
	events  []*mvcc.Event // received, and not returned yet
	err     error         // why the watch has ended
	awaited bool          // the client waits for a response
}

var errWatchClosed = errors.New("sim: the watch is closed")

// Watch blocks until a member has created the watch. With a StartRevision of 0, the watch begins
// after that member's revision, which may be stale. The request's ID, Fragment and ProgressNotify
// are ignored.
func (c *Client) Watch(request mvcc.WatchRequest) *Watch {
	c.enter("Watch")
	q := mvcc.WatchRequest{
		Key: bytes.Clone(request.Key), End: bytes.Clone(request.End), StartRevision: request.StartRevision,
		PrevKV: request.PrevKV, NoPut: request.NoPut, NoDelete: request.NoDelete,
	}
	switch {
	case len(q.Key) == 0, len(q.End) > 0 && string(q.End) != "\x00" && bytes.Compare(q.Key, q.End) >= 0:
		c.invalid(fmt.Errorf("the range from %q to %q is empty; give a key, and no end or a greater one", q.Key, q.End))
	case q.StartRevision < 0:
		c.invalid(fmt.Errorf("the start revision is %d; use 0 or a revision", q.StartRevision))
	}
	p := c.program
	p.watches++
	p.ops++
	c.limit(p.ops, p.limits.ops, "requests")
	s := &watchStream{w: p.w, index: p.watches, idBase: uint64(p.watches) << 32, user: auth.Root}
	at := &watcher{stream: s, request: q, from: q.StartRevision}
	w := &Watch{client: c, stream: s}
	s.watchers, s.deliver = []*watcher{at}, w.deliver
	p.w.load.streams, c.watches = append(p.w.load.streams, s), append(c.watches, w)
	s.reconnect(p.w.load.travel())
	for !at.created && w.err == nil {
		w.await()
	}
	c.note(0, fmt.Sprintf("Watch %.40q from revision %d", q.Key, at.from))
	return w
}

// Next returns the next event, or nil if none arrives within the timeout. An error is final: it is
// [mvcc.ErrCompacted] if the next event was compacted, or says that the watch is closed.
func (w *Watch) Next(timeout time.Duration) (*mvcc.Event, error) {
	c := w.client
	c.enter("Watch.Next")
	world := c.program.w
	for end := world.now + max(1, timeout.Microseconds()); len(w.events) == 0 && w.err == nil && world.now < end; {
		c.wakeAfter(end - world.now)
		w.await()
	}
	if len(w.events) == 0 {
		return nil, w.err
	}
	e := w.events[0]
	w.events = w.events[1:]
	c.spins = 0 // a backlog is finite
	c.note(0, fmt.Sprintf("Watch.Next: %.40q = %.40s at revision %d", e.KV.Key, eventValue(e.Type == mvcc.EventDelete, e.KV.Value), e.KV.ModRevision))
	return e, nil
}

// Close ends the watch, and discards the events that Next has not returned.
func (w *Watch) Close() {
	w.client.enter("Watch.Close")
	w.events = nil
	w.end(errWatchClosed)
}

func (w *Watch) await() {
	w.awaited = true
	w.client.block()
	w.awaited = false
}

// deliver takes a response that has passed the checks.
func (w *Watch) deliver(r *mvcc.WatchResponse) {
	for _, e := range r.Events {
		w.events = append(w.events, &mvcc.Event{Type: e.Type, KV: cloneKV(e.KV), Prev: clonePrev(e.Prev)})
	}
	if r.CompactRevision != 0 {
		w.end(mvcc.ErrCompacted)
	}
	if w.awaited {
		w.client.wakeAfter(0)
	}
}

// end closes the stream, unless it is closed.
func (w *Watch) end(why error) {
	if w.err != nil {
		return
	}
	w.err = why
	s, load := w.stream, w.stream.w.load
	if s.node != nil && s.node.up {
		s.node.enqueue(replica.WatchCloseEvent{Stream: s.id})
	}
	s.node = nil
	s.opened++
	load.streams = slices.DeleteFunc(load.streams, func(o *watchStream) bool { return o == s })
	w.client.watches = slices.DeleteFunc(w.client.watches, func(o *Watch) bool { return o == w })
}
