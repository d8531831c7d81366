package replica

import "github.com/holdfast-db/holdfast/raft"

// transfer starts a leadership transfer. The request succeeds when the target has become leader or, if the request
// names no target, when any other member has. It fails when the transfer is aborted or the deadline passes.
func (c *Core) transfer(r *Request) {
	if c.node.Role() != raft.Leader {
		r.Done(Reply{Err: ErrNotLeader})
		return
	}
	if r.Member == c.cfg.Member {
		r.Done(Reply{})
		return
	}
	if err := c.node.Transfer(r.Member); err != nil {
		r.Done(Reply{Err: err})
		return
	}
	r.term = c.node.Term()
	c.transfers = append(c.transfers, r)
}

// checkTransfers completes the transfer requests that have succeeded or failed.
func (c *Core) checkTransfers() {
	keep := c.transfers[:0]
	for _, r := range c.transfers {
		leader := c.node.Leader()
		switch {
		case c.node.Term() > r.term && leader != 0 && leader != c.cfg.Member && (r.Member == 0 || leader == r.Member):
			r.Done(Reply{})
		case r.deadline <= c.now, c.node.Role() == raft.Leader && c.node.Transferee() == 0:
			r.Done(Reply{Err: ErrTimeout})
		default:
			keep = append(keep, r)
		}
	}
	c.transfers = keep
}
