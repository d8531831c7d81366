package timed

import (
	"slices"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/mvcc"
)

// Connection is one client's connection to a member. Its requests arrive at once, and its responses take the whole
// round trip.
type Connection struct {
	m    *Member
	flow replica.Flow
}

// Dial opens a connection.
func (m *Member) Dial() *Connection { return &Connection{m: m} }

// root is the caller of all requests.
func (m *Member) root() auth.Caller {
	if table := m.Apply.State().Auth(); table.Enabled() {
		return auth.Caller{Name: auth.Root, Revision: table.Revision()}
	}
	return auth.Caller{}
}

// Send submits a request, and calls done when the response has reached the client.
func (c *Connection) Send(r replica.Request, done func(replica.Reply)) {
	m, step := c.m, &c.m.c.step
	r.Flow, r.Caller = &c.flow, m.root()
	sent := m.c.Now
	r.Done = func(reply replica.Reply) {
		m.traceResponse(sent, reply.Err)
		step.cost += rangesCost(reply.Result)
		if r.Kind != replica.Write {
			step.cost += readCost
		}
		step.responses = append(step.responses, func() { done(reply) })
	}
	m.requests = append(m.requests, &r)
	m.wake(replica.ToCore)
}

// Stream is a watch stream whose client reads as fast as its link allows.
type Stream struct {
	m    *Member
	id   mvcc.StreamID
	link pipe
}

// OpenStream opens a stream with the credit that package server/api gives.
func (m *Member) OpenStream(receive func(*mvcc.WatchResponse)) *Stream {
	m.streams++
	s, step := &Stream{m: m, id: mvcc.StreamID(m.streams)}, &m.c.step
	m.post(replica.WatchOpenEvent{Stream: s.id, Sink: func(responses []mvcc.WatchResponse) {
		sent := slices.Clone(responses)
		step.cost += watchCost(sent)
		step.responses = append(step.responses, func() { s.carry(sent, receive) })
	}})
	m.post(replica.WatchGrantEvent{Stream: s.id, Credit: mvcc.Credit{Responses: 128, Bytes: 8 << 20}})
	return s
}

// carry passes responses through the stream's link, and then returns their credit. Each watcher has credit for one
// more response.
func (s *Stream) carry(responses []mvcc.WatchResponse, receive func(*mvcc.WatchResponse)) {
	var credit mvcc.Credit
	for i := range responses {
		if r := &responses[i]; r.Canceled {
			credit.Responses--
		} else {
			credit.Responses, credit.Bytes = credit.Responses+1, credit.Bytes+r.Cost().Bytes
		}
	}
	c := s.m.c
	c.After(s.link.pass(c.Now, perKiB(clientKiB, int64(credit.Bytes))), func() {
		s.m.post(replica.WatchGrantEvent{Stream: s.id, Credit: credit})
		for i := range responses {
			receive(&responses[i])
		}
	})
}

// Watch creates a watcher.
func (s *Stream) Watch(q mvcc.WatchRequest) {
	s.m.post(replica.WatchCreateEvent{Stream: s.id, Request: q, Session: s.m.Apply.State().Auth().Session(s.m.root())})
}

// Cancel cancels a watcher.
func (s *Stream) Cancel(id mvcc.WatchID) { s.m.post(replica.WatchCancelEvent{Stream: s.id, ID: id}) }
