package activity

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
	"github.com/holdfast-db/holdfast/server/internal/stopwatch"
)

// Part is a part of a request's time (see diagnosis.Times).
type Part uint8

const (
	Queue Part = iota
	Quorum
	Disk
	Apply
	Reader
	// Work overlaps the other parts (see diagnosis.Counts).
	Work

	parts
)

// Trace is the context of a request or stream, and collects its times. Add and Time accept a nil Trace.
type Trace struct {
	context.Context
	Began   stopwatch.Watch
	Watches *Watches // nil unless this is a watch stream
	// Call is set for a request on the fast path, whose Context is never canceled. Left returns an error once the client
	// has stopped waiting.
	Call interface{ Left() error }

	times [parts]atomic.Int64
}

type traceKey struct{}

// Value implements context.Context.
func (t *Trace) Value(key any) any {
	if _, ok := key.(traceKey); ok {
		return t
	}
	return t.Context.Value(key)
}

// TraceOf returns the trace from which ctx derives, or nil.
func TraceOf(ctx context.Context) *Trace {
	t, _ := ctx.Value(traceKey{}).(*Trace)
	return t
}

// Add adds d to a part.
func (t *Trace) Add(part Part, d time.Duration) {
	if t != nil && d > 0 {
		t.times[part].Add(int64(d))
	}
}

// Time adds the time since began to a part. It is meant to be deferred.
func (t *Trace) Time(part Part, began stopwatch.Watch) { t.Add(part, began.Elapsed()) }

// Continue takes over the start and the times of an earlier attempt.
func (t *Trace) Continue(earlier *Trace) {
	t.Began = earlier.Began
	for part := range parts {
		t.Add(part, earlier.Get(part))
	}
}

// Get returns a part.
func (t *Trace) Get(part Part) time.Duration { return time.Duration(t.times[part].Load()) }

// Take returns a part, and resets the part.
func (t *Trace) Take(part Part) time.Duration { return time.Duration(t.times[part].Swap(0)) }

// Times divides the time since the request began. The time that no other part explains has gone into the response.
func (t *Trace) Times() diagnosis.Times {
	times := diagnosis.Times{Queue: t.Get(Queue), Quorum: t.Get(Quorum), Disk: t.Get(Disk), Apply: t.Get(Apply), Reader: t.Get(Reader)}
	times.Response = max(t.Began.Elapsed()-times.Spent()-times.Reader, 0)
	return times
}
