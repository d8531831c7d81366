package replica

import "github.com/holdfast-db/holdfast/raft"

// transfer starts a leadership transfer. The request completes when another member has become leader or
// the transfer is aborted.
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
		switch {
		case c.node.Term() > r.term && c.node.Leader() != 0 && c.node.Leader() != c.cfg.Member:
			r.Done(Reply{})
		case r.deadline <= c.now, c.node.Role() == raft.Leader && c.node.Transferee() == 0:
			r.Done(Reply{Err: ErrTimeout})
		default:
			keep = append(keep, r)
		}
	}
	c.transfers = keep
}
