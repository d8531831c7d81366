package driver

import (
	"context"
	"sync"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/server/internal/activity"
	"github.com/holdfast-db/holdfast/server/internal/budget"
	"github.com/holdfast-db/holdfast/server/internal/condition"
	"github.com/holdfast-db/holdfast/server/internal/stopwatch"
)

// OnResponses registers f to be called each time an actor has processed a batch of events. The RPC server uses f to
// send the responses to all requests from ProposeAsync, ViewAsync and Renew that the batch completed. f must not block.
func (m *Member) OnResponses(f func()) { m.driver.onResponses.Store(&f) }

// notifyResponses calls the function registered with OnResponses, if any.
func (d *driver) notifyResponses() {
	if f := d.onResponses.Load(); f != nil {
		(*f)()
	}
}

// Flush starts processing the requests that ProposeAsync and ViewAsync have queued. Those methods don't wake the actors
// themselves, so that requests that arrive together are processed as one batch. The RPC server calls Flush after
// it has submitted such a batch.
func (m *Member) Flush() { m.driver.runOrWake(actorSet(m.driver.pendingActors.Swap(0))) }

// startOf returns the start of a request that has just arrived. A trace saves a reading of the clock.
func startOf(trace *activity.Trace) stopwatch.Watch {
	if trace == nil {
		return stopwatch.Start()
	}
	return trace.Began
}

// directWrite is a write request from ProposeAsync. It completes through a callback, so that no goroutine has to wait
// for it.
type directWrite struct {
	request replica.Request
	timing  replica.Timing
	trace   *activity.Trace
	member  *Member
	body    state.Body
	began   stopwatch.Watch
	ready   func(*state.Result, error)
}

// ProposeAsync implements api.Direct. It queues a write, whose result is later passed to the ready callback. The write may
// stay queued until the next call of Flush. If ProposeAsync returns false, nothing was queued, and the caller must use
// Propose instead.
func (m *Member) ProposeAsync(ctx context.Context, caller auth.Caller, body state.Body, ready func(*state.Result, error)) bool {
	encoded, err := state.EncodeBody(body)
	if err != nil || len(encoded) > m.set.RequestBytesMax() || m.unavailable() {
		return false
	}
	w := &directWrite{member: m, trace: activity.TraceOf(ctx), body: body, ready: ready}
	w.began = startOf(w.trace)
	w.request = replica.Request{Kind: replica.Write, Body: encoded, Caller: caller, Flow: budget.FlowOf(ctx), Timing: &w.timing, Done: w.done}
	if w.trace != nil && w.trace.Call != nil {
		w.request.Client = w
	}
	m.metrics.Pending.Add(1)
	m.driver.enqueue(&w.request)
	return true
}

// Err implements replica.Request.Client.
func (w *directWrite) Err() error { return w.trace.Call.Left() }

// done is called with the reply to the write. It records the metrics and passes the result to the ready callback
// of ProposeAsync. It must not block, because it runs inside the actor that replies.
func (w *directWrite) done(r replica.Reply) {
	m, took := w.member, w.began.Elapsed()
	m.traceRequest(w.trace, replica.Write, &w.timing, w.began, took)
	m.publishReply(r)
	m.metrics.Pending.Add(-1)
	m.metrics.Proposed(w.body, r.Result, r.Err, took)
	if r.Err != nil && (w.request.Client == nil || w.Err() == nil || took > slowWrite) {
		m.metrics.ProposalsFailed.Inc()
	}
	w.ready(r.Result, r.Err)
}

// directRead is a request from ViewAsync for an immutable view of the state. It completes through a callback, so that
// no goroutine has to wait for it.
type directRead struct {
	request      replica.Request
	timing       replica.Timing
	trace        *activity.Trace
	member       *Member
	began        stopwatch.Watch
	ready        func(*state.View, error)
	linearizable bool
}

// directReads holds reads that are zero, except for request.Done. A read is in one of the replica's queues at a time,
// and is removed when it completes, so the read can be reused from then on. A write can't: both the core and the
// apply actor refer to it.
var directReads = sync.Pool{New: func() any { return new(directRead) }}

// ViewAsync implements api.Direct. It queues a request for a view of the state, which is later passed to the ready
// callback. If ViewAsync returns false, nothing was queued, and the caller must use View instead.
func (m *Member) ViewAsync(ctx context.Context, linearizable bool, ready func(*state.View, error)) bool {
	if m.unavailable() {
		return false
	}
	r := directReads.Get().(*directRead)
	if r.request.Done == nil {
		r.request.Done = r.done
	}
	r.request.Kind, r.request.Timing, r.trace = replica.Read, &r.timing, activity.TraceOf(ctx)
	r.member, r.began, r.ready, r.linearizable = m, startOf(r.trace), ready, linearizable
	if linearizable {
		m.driver.enqueue(&r.request)
	} else if m.driver.mailboxes[replica.ToApply].add(replica.ReadLocalEvent{Request: &r.request}) {
		m.driver.pendingActors.Or(1 << replica.ToApply)
	}
	return true
}

func (r *directRead) done(reply replica.Reply) {
	r.member.publishReply(reply)
	took := r.began.Elapsed()
	if r.linearizable {
		r.member.traceRequest(r.trace, replica.Read, &r.timing, r.began, took)
	} else {
		r.trace.Add(activity.Apply, took)
	}
	if r.linearizable && took > slowRead {
		r.member.metrics.SlowReads.Inc()
	}
	ready, done := r.ready, r.request.Done
	*r = directRead{}
	r.request.Done = done
	directReads.Put(r)
	ready(reply.View, reply.Err)
}

// Renew implements api.Direct. It starts the renewal of a lease, and later passes the new TTL to the ready callback.
// If Renew returns false, nothing was started, and the caller must use KeepAlive instead.
func (m *Member) Renew(lease int64, ready func(ttl int64, err error)) bool {
	if m.unavailable() {
		return false
	}
	m.driver.submit(&replica.Request{Kind: replica.KeepAlive, Lease: lease, Done: func(r replica.Reply) {
		m.publishReply(r)
		if r.Err == nil && r.TTL > 0 && r.GrantedTTL == 0 {
			// The lease has a checkpoint of its remaining TTL, which finishRenewal must clear with a Raft proposal.
			// This callback must not block, so wait for the proposal on another goroutine.
			go func() {
				ready(m.finishRenewal(context.Background(), lease, r))
				m.driver.notifyResponses()
			}()
			return
		}
		ready(m.finishRenewal(context.Background(), lease, r))
	}})
	return true
}

// unavailable reports whether this member is shutting down or has lost its data directory. ProposeAsync, ViewAsync and Renew
// then decline requests, because their callbacks might never be called.
func (m *Member) unavailable() bool {
	return m.published.conditions.Load().Diverts(condition.AllRequests)
}
