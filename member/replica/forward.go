package replica

import (
	"bytes"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
)

// refusals collects the replies that tell one follower that its forwarded requests were not proposed. They are sent
// in one frame.
type refusals struct {
	boot    uint64
	replies []forwardReply
}

// forwardWrites sends the queued client requests to the leader. From then on, a timeout leaves
// their outcome unknown. They are resent if the leader reports that it did not propose them, and
// after a leader change or reconnection. Resending is idempotent: the state machine skips a request
// ID that it has already applied.
func (c *Core) forwardWrites(out *Output) {
	own := c.writes.own
	c.writes.own = nil
	c.forward(own, out)
}

// forward sends requests from this member's clients to the leader, and hands them to the apply actor, which awaits
// their outcome. Each request must be either new or safe to resend.
func (c *Core) forward(own []*Request, out *Output) {
	if len(own) == 0 {
		return
	}
	c.assignIDs(own)
	c.register(own, out)
	for _, batch := range c.splitForward(own) {
		c.sendFrame(c.leader, appendForward(c.origin.Incarnation, c.origin.Boot, batch, raft.Confirmation{}), out)
	}
}

// resendPending repeats the requests that have no outcome yet, after the leader or the connection to the leader has
// changed. A deposed leader also repeats the requests that it has proposed, because the next leader may lack them.
// If the leader is 0, writes and membership changes wait for the next call.
func (c *Core) resendPending(leader raft.NodeID, out *Output) {
	c.reads.waiting = append(c.reads.waiting, c.leaseRequests.takeAll()...)
	if leader != 0 && c.pendingFrom <= c.origin.Seq {
		out.Events = append(out.Events, resendEvent{LastRetry: c.writes.lastRetry})
	}
}

// splitForward splits requests into batches that each fit in one frame.
func (c *Core) splitForward(rs []*Request) [][]*Request {
	var batches [][]*Request
	start, bytes := 0, 0
	for i, r := range rs {
		if i > start && (bytes+len(r.Body) > c.cfg.BatchBytesMax || i-start >= c.cfg.BatchCommandsMax) {
			batches = append(batches, rs[start:i])
			start, bytes = i, 0
		}
		bytes += len(r.Body)
	}
	return append(batches, rs[start:])
}

// forwarded queues or refuses the requests that a follower has forwarded.
func (c *Core) forwarded(from raft.NodeID, f *forwardBatch, out *Output) {
	var leases []*Request
	for _, it := range f.items {
		refuse := c.checkForwarded(it.kind, it.body)
		id := state.RequestID{Member: uint64(from), Incarnation: f.incarnation, Boot: f.boot, Seq: it.seq}
		switch {
		case refuse != replyOK:
			c.refuse(id, refuse)
		case it.kind == Write && c.refusesForRoom(it.body):
			c.refuse(id, replyTooMany)
		case it.kind == Write:
			c.queueForeign(state.Encoded{ID: id, Caller: it.caller, Body: it.body})
		case c.diverged.at != 0 && it.kind != ChangeMember:
			// The follower repeats the lease request at the next leader. After a refusal, it would repeat the request here.
		default:
			r := &Request{
				Kind: it.kind, Lease: it.lease, id: id, forwardedBy: from,
				deadline: c.now + uint64(c.cfg.RequestTimeoutTicks),
			}
			if it.kind == ChangeMember {
				r.Body = bytes.Clone(it.body) // the request may outlive the frame's buffer
				c.writes.reconfigure = append(c.writes.reconfigure, r)
				continue
			}
			c.noteRenewal(r)
			leases = append(leases, r)
		}
	}
	if len(leases) > 0 {
		c.confirmLeases(leases, f.confirmation, out)
	}
}

// confirmLeases passes on the lease requests of one follower at once, if that follower's confirmation completes a quorum.
// Otherwise the requests wait for a round of heartbeats.
func (c *Core) confirmLeases(leases []*Request, confirmation raft.Confirmation, out *Output) {
	index, confirmed := c.node.ConfirmedBy(leases[0].forwardedBy, confirmation)
	if !confirmed {
		c.reads.waiting = append(c.reads.waiting, leases...)
		return
	}
	c.announceRenewals(out) // the apply actor must learn of a renewal before it serves the renewal
	c.passOnReads(leases, raft.ReadReady{Index: index, Term: confirmation.Term}, out)
}

// checkForwarded returns the reason to refuse a forwarded request, or replyOK to accept it.
func (c *Core) checkForwarded(kind RequestKind, body []byte) replyCode {
	if c.node.Role() != raft.Leader {
		return replyNotLeader
	}
	if c.overloaded(kind, body) {
		return replyTooMany
	}
	return replyOK
}

func (c *Core) refuseForeign(code replyCode) {
	for _, e := range c.writes.foreign {
		c.refuse(e.ID, code)
	}
	c.writes.foreign, c.writes.foreignBytes = nil, 0
}

// refuse queues a reply that tells a follower that its request was not proposed.
func (c *Core) refuse(id state.RequestID, code replyCode) {
	w, to := &c.writes, raft.NodeID(id.Member)
	if w.refused == nil {
		w.refused = map[raft.NodeID]*refusals{}
	}
	r := w.refused[to]
	if r == nil || r.boot != id.Boot {
		r = &refusals{boot: id.Boot}
		w.refused[to] = r
		w.refusedOrder = append(w.refusedOrder, to)
	}
	r.replies = append(r.replies, forwardReply{code: code, seq: id.Seq})
}

func (c *Core) flushRefusals(out *Output) {
	for _, to := range c.writes.refusedOrder {
		if r := c.writes.refused[to]; r != nil {
			delete(c.writes.refused, to)
			out.Frames = append(out.Frames, OutFrame{To: to, Frame: appendReplies(r.boot, r.replies), Answers: true})
		}
	}
	c.writes.refusedOrder = c.writes.refusedOrder[:0]
}

// followerReplies collects the leader's replies to forwarded requests, so that each follower gets them in one frame.
// Requests from different runs (boot numbers) of a follower are answered in separate frames.
type followerReplies struct {
	order []followerKey
	rows  map[followerKey][]forwardReply
}

type followerKey struct {
	to   raft.NodeID
	boot uint64
}

func (f *followerReplies) add(r *Request, reply Reply) {
	key := followerKey{to: r.forwardedBy, boot: r.id.Boot}
	if f.rows == nil {
		f.rows = map[followerKey][]forwardReply{}
	}
	if f.rows[key] == nil {
		f.order = append(f.order, key)
	}
	f.rows[key] = append(f.rows[key], forwardReply{
		code: replyCodeOf(reply.Err), seq: r.id.Seq, ttl: reply.TTL, granted: reply.GrantedTTL,
	})
}

func (f *followerReplies) send(out *Output) {
	for _, key := range f.order {
		out.Frames = append(out.Frames, OutFrame{To: key.to, Frame: appendReplies(key.boot, f.rows[key]), Answers: true})
	}
}
