package member

import (
	"context"
	"time"

	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/auth"
	"github.com/holdfast-db/holdfast/server/replica"
	"github.com/holdfast-db/holdfast/server/state"
)

var _ api.Direct = (*Member)(nil)

// OnAnswers registers f to be called after each turn of an actor, so that the server can send the responses of
// all direct requests that the turn completed. f must not block.
func (m *Member) OnAnswers(f func()) { m.driver.onResponses.Store(&f) }

// notifyResponses calls the function registered with OnAnswers, if any.
func (d *driver) notifyResponses() {
	if f := d.onResponses.Load(); f != nil {
		(*f)()
	}
}

// Begun runs or wakes the actors for which Submit and Look have queued requests. The server calls it after each
// batch of direct requests.
func (m *Member) Begun() { m.driver.runOrWake(actorSet(m.driver.pendingActors.Swap(0))) }

// directWrite is a proposal that completes through a callback, so that no goroutine has to wait for it.
type directWrite struct {
	request replica.Request
	member  *Member
	body    state.Body
	began   time.Time
	ready   func(*state.Result, error)
}

// Submit implements api.Direct.
func (m *Member) Submit(caller auth.Caller, body state.Body, ready func(*state.Result, error)) bool {
	encoded, err := state.EncodeBody(body)
	if err != nil || len(encoded) > m.set.RequestBytesMax() || m.unavailable() {
		return false
	}
	w := &directWrite{member: m, body: body, began: time.Now(), ready: ready}
	w.request = replica.Request{Kind: replica.Write, Body: encoded, Caller: caller, Done: w.done}
	m.metrics.Pending.Add(1)
	m.driver.enqueue(&w.request)
	return true
}

// done records the metrics of a completed write and passes its result to the API layer. It must not
// block.
func (w *directWrite) done(r replica.Reply) {
	m := w.member
	m.publishReply(r)
	m.metrics.Pending.Add(-1)
	m.metrics.Proposed(w.body, r.Result, r.Err, w.began)
	if r.Err != nil {
		m.metrics.ProposalsFailed.Inc()
	}
	w.ready(r.Result, r.Err)
}

// directRead is a request for a read view that completes through a callback.
type directRead struct {
	request replica.Request
	member  *Member
	began   time.Time
	ready   func(*state.View, error)
}

// Look implements api.Direct.
func (m *Member) Look(linearizable bool, ready func(*state.View, error)) bool {
	if m.unavailable() {
		return false
	}
	r := &directRead{member: m, began: time.Now(), ready: ready}
	r.request = replica.Request{Kind: replica.Read, Done: r.done}
	if linearizable {
		m.driver.enqueue(&r.request)
	} else if m.driver.mailboxes[replica.ToApply].add(replica.ReadLocalEvent{Request: &r.request}) {
		m.driver.pendingActors.Or(1 << replica.ToApply)
	}
	return true
}

func (r *directRead) done(reply replica.Reply) {
	r.member.publishReply(reply)
	if time.Since(r.began) > slowRead {
		r.member.metrics.SlowReads.Inc()
	}
	ready := r.ready
	r.ready = nil // a queue may still reference the request, which must not keep the view alive
	ready(reply.View, reply.Err)
}

// Renew implements api.Direct.
func (m *Member) Renew(lease int64, ready func(ttl int64, err error)) bool {
	if m.unavailable() {
		return false
	}
	m.driver.submit(&replica.Request{Kind: replica.KeepAlive, Lease: lease, Done: func(r replica.Reply) {
		m.publishReply(r)
		if r.Err == nil && r.TTL > 0 && r.GrantedTTL == 0 {
			go func() { // finishRenewal will block while it clears the lease's checkpoint
				ready(m.finishRenewal(context.Background(), lease, r))
				m.driver.notifyResponses()
			}()
			return
		}
		ready(m.finishRenewal(context.Background(), lease, r))
	}})
	return true
}

// unavailable reports whether the member has stopped completing direct requests.
func (m *Member) unavailable() bool {
	select {
	case <-m.stopped:
		return true
	default:
		return m.dataDirRemoved()
	}
}
