package member

import (
	"context"
	"sync"

	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/replica"
)

// call is a request together with the channel on which its caller waits.
type call struct {
	request replica.Request
	member  *Member
	reply   replica.Reply
	done    chan struct{} // receives one value after reply is set
}

// doneChannels is a pool of empty channels for call.done. The request itself is not reused, because an actor
// may still read it after responding.
var doneChannels = sync.Pool{New: func() any { return make(chan struct{}, 1) }}

// finish delivers the response. It runs in the turn of the responding actor. It first publishes the member's
// state, so that a client that has the response never observes an older state.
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
	// Only the apply actor produces a Result, so this code runs in its turn and may read its state.
	m.published.setState(m.replica.Apply.State())
}

// ask submits a request to the core, and waits for the response.
func (m *Member) ask(ctx context.Context, request replica.Request) (replica.Reply, error) {
	return m.newCall(request).submit(ctx)
}

func (c *call) submit(ctx context.Context) (replica.Reply, error) {
	if c.member.dataDirRemoved() {
		return replica.Reply{}, api.ErrDataDirRemoved
	}
	c.member.driver.submit(&c.request)
	return c.wait(ctx)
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
		c.reply = replica.Reply{} // a queue may still reference the request; don't keep the view alive
		return reply, reply.Err
	case <-ctx.Done(): // the response may still arrive, so the channel is not reused
		return replica.Reply{}, ctx.Err()
	case <-c.member.stopped:
		return replica.Reply{}, replica.ErrStopped
	}
}
