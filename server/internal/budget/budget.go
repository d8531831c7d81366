// Package budget divides the memory for responses among client connections, so that a connection
// that reads slowly, or not at all, delays only itself.
//
// The memory is split into lanes by kind and by size. Each lane has its own limit and queue, so a
// request never waits behind a request of another size. As fractions of the total:
//
//	size of Rows or Bytes     all connections   one connection
//	small: up to 64 KiB       1/8               1/32, and 64 KiB in any case
//	medium: up to 1/16        1/4               1/16
//	large                     1/8               one request at a time
//
// A large request of any size is granted if it is alone in its lane. A large request of up to 1/2
// is also granted alongside one other request.
//
// Rows and Bytes have these three lanes each. A request takes Rows before Bytes, and a holder of
// Bytes waits for no other memory, so requests cannot deadlock. Events have a share of 1/16 for each
// connection and no common limit: a watch must never wait for another client. Above 1/4 in all,
// the caller drops paused watches instead ([Conn.EventShortage]).
package budget

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/holdfast-db/holdfast/server/internal/activity"
	"github.com/holdfast-db/holdfast/server/internal/stopwatch"
)

// Kind is the purpose of an allocation.
type Kind uint8

const (
	// Rows are the keys of a response while it is assembled.
	Rows Kind = iota
	// Bytes are the encoding of a response until it is sent.
	Bytes
	// Events are the encoding of a watch response until it is sent.
	Events

	kinds
)

const (
	small = iota
	medium
	large
	sizes

	eventLane = int(Events) * sizes
	lanes     = eventLane + 1
)

// SmallBytes is the size of the largest small request.
const SmallBytes = 64 << 10

// ErrExhausted is the error of a request that waited too long, or behind too many others.
var ErrExhausted = errors.New("budget: no memory for the response")

// Budget is the memory for all responses of a member.
type Budget struct {
	lanes [lanes]lane
	// unknown stands for the connection of requests that have none.
	unknown Conn
	// eventsSoftMax is how many bytes Events may hold before their memory counts as needed.
	eventsSoftMax int64
}

// New returns a budget of so many bytes.
func New(total int64) *Budget {
	b := &Budget{eventsSoftMax: total / 4}
	for _, kind := range []Kind{Rows, Bytes} {
		l := b.lanes[int(kind)*sizes:]
		l[small].limits = limits{max: total / 8, share: total / 32, floor: SmallBytes}
		l[medium].limits = limits{max: total / 4, share: total / 16}
		l[large].limits = limits{max: total / 8, second: total / 2}
	}
	b.lanes[eventLane].limits = limits{max: math.MaxInt64, share: total / 16}
	return b
}

// Held returns how many bytes are in use.
func (b *Budget) Held() (bytes int64) {
	for i := range b.lanes {
		bytes += b.lanes[i].held()
	}
	return bytes
}

// Starves reports whether the connection holds Bytes in a lane in which a request has failed since the given time,
// because all connections together had used up the lane.
func (b *Budget) Starves(c *Conn, since time.Time) bool {
	for i := int(Bytes) * sizes; i < eventLane; i++ {
		if b.lanes[i].starves(&c.accounts[i], since) {
			return true
		}
	}
	return false
}

// hold returns a Hold that is not granted yet.
func (b *Budget) hold(c *Conn, kind Kind, bytes int64) Hold {
	if c == nil {
		c = &b.unknown
	}
	i := int(kind) * sizes
	switch {
	case kind == Events || bytes <= SmallBytes:
	case bytes <= b.lanes[i+medium].share:
		i += medium
	default:
		i += large
	}
	return Hold{&b.lanes[i], &c.accounts[i], bytes}
}

// TryTake takes memory for a connection if that needs no waiting. c may be nil.
func (b *Budget) TryTake(c *Conn, kind Kind, bytes int64) (Hold, bool) {
	if h := b.hold(c, kind, bytes); h.lane.try(h.account, bytes) {
		return h, true
	}
	return Hold{}, false
}

// Take waits for memory. It fails with ctx's error, or with ErrExhausted when no request of the
// connection and size was granted memory for the time of patience: a client that keeps reading its
// responses is served in the end. A patience of 0 has no limit.
func (b *Budget) Take(ctx context.Context, c *Conn, kind Kind, bytes int64, patience time.Duration) (Hold, error) {
	h := b.hold(c, kind, bytes)
	if h.lane.try(h.account, bytes) {
		return h, nil
	}
	w := h.lane.enqueue(h.account, bytes, patience > 0)
	if w == nil {
		return Hold{}, ErrExhausted
	}
	part := activity.Queue
	if w.ownShare && kind != Rows { // the client has yet to take its earlier responses
		part = activity.Reader
	}
	defer activity.TraceOf(ctx).Time(part, stopwatch.Start())
	if err := h.await(ctx, w, patience); err != nil && h.lane.cancel(h.account, w) {
		return Hold{}, err
	}
	return h, nil
}

func (h *Hold) await(ctx context.Context, w *waiter, patience time.Duration) error {
	if patience <= 0 {
		patience = math.MaxInt64
	}
	timer := time.NewTimer(patience)
	defer timer.Stop()
	for {
		select {
		case <-w.granted:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-timer.C:
		}
		left := patience - time.Since(h.lane.servedAt(h.account))
		if left <= 0 {
			return ErrExhausted
		}
		timer.Reset(left)
	}
}

// Hold is granted memory. The zero value holds none. A Hold is not safe for concurrent use.
type Hold struct {
	lane    *lane
	account *account
	bytes   int64
}

// Bytes returns how much is held.
func (h *Hold) Bytes() int64 { return h.bytes }

// Resize corrects an estimate without waiting, even if that exceeds a limit. h must hold memory.
func (h *Hold) Resize(bytes int64) {
	h.lane.adjust(h.account, bytes-h.bytes)
	h.bytes = bytes
}

// Release returns the memory. Later calls do nothing.
func (h *Hold) Release() {
	if h.lane != nil {
		h.Resize(0)
		*h = Hold{}
	}
}
