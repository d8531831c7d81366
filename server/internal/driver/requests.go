package driver

import (
	"context"
	"sync"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/internal/activity"
	"github.com/holdfast-db/holdfast/server/internal/stopwatch"
)

// call is a request to one of the replica's actors, together with the channel on which the requesting goroutine
// waits for the reply.
type call struct {
	request replica.Request
	timing  replica.Timing
	member  *Member
	reply   replica.Reply
	done    chan struct{} // receives one value after reply is set
}

// doneChannels is a pool of empty channels for call.done. Only the channel is pooled, not the whole call, because
// an actor may still read the request after it has replied.
var doneChannels = sync.Pool{New: func() any { return make(chan struct{}, 1) }}

// finish is called by the actor that replies to the request, and wakes the waiting goroutine. Before that, it
// updates the term and revision that status requests and response headers report, so that a client that has
// received the reply never observes an older state.
func (c *call) finish(r replica.Reply) {
	c.reply = r
	c.publish()
	c.done <- struct{}{}
}

func (c *call) publish() { c.member.publishReply(c.reply) }

func (m *Member) publishReply(r replica.Reply) {
	storeMax(&m.published.term, uint64(r.Term))
	if r.Result == nil {
		return
	}
	// Only the apply actor, which owns the state machine, replies with a Result. This code is therefore running
	// inside that actor, and may read the state machine.
	m.published.setState(m.replica.Apply.State())
}

// ask submits a request to the core actor, which runs Raft, and waits until the reply arrives, ctx is done or this
// member stops.
func (m *Member) ask(ctx context.Context, request replica.Request) (replica.Reply, error) {
	return m.newCall(request).submit(ctx)
}

func (c *call) submit(ctx context.Context) (replica.Reply, error) {
	if c.member.dataDirRemoved() {
		return replica.Reply{}, api.ErrDataDirRemoved
	}
	kind, began := c.request.Kind, stopwatch.Start()
	c.request.Timing = &c.timing
	c.member.driver.submit(&c.request)
	reply, err := c.wait(ctx)
	c.member.traceRequest(activity.TraceOf(ctx), kind, &c.timing, began, began.Elapsed())
	return reply, err
}

func (m *Member) newCall(request replica.Request) *call {
	c := &call{request: request, member: m, done: doneChannels.Get().(chan struct{})}
	c.request.Done = c.finish
	return c
}

func (c *call) wait(ctx context.Context) (replica.Reply, error) {
	select {
	case <-c.done:
		doneChannels.Put(c.done)
		reply := c.reply
		// A queue may still reference c. Clear the reply, so that c doesn't keep the reply's view of the state in
		// memory.
		c.reply = replica.Reply{}
		return reply, reply.Err
	case <-ctx.Done(): // the response may still arrive, so the channel is not reused
		return replica.Reply{}, ctx.Err()
	case <-c.member.Stopped():
		return replica.Reply{}, replica.ErrStopped
	}
}
