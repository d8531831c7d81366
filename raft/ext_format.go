package raft

import (
	"errors"
	"fmt"
)

// Format is the version of the data that a cluster's driver may write to the log and to snapshots. Raft doesn't interpret
// the value. The format is part of the configuration, so it takes effect on a member before any entry that needs it, and
// a leader's successor inherits it. It never decreases. 0 means that the cluster has not chosen a format.
type Format uint8

// ErrFormatUnread refuses a [ConfigChange] to a format that some member isn't known to read.
var ErrFormatUnread = errors.New("raft: a member has not reported that it reads the format")

// formatOf returns the highest format that the member has reported, or 0.
func (n *Node) formatOf(id NodeID) Format {
	if id == n.cfg.ID {
		return n.cfg.Format
	}
	if r, ok := n.identity.peerReports.find(id); ok {
		return r.Format
	}
	return 0
}

// raiseFormat gives the proposed configuration the format to, if that format is higher and every member reads it.
// Learners count too, because they store the same log.
func (n *Node) raiseFormat(next *Configuration, to Format) error {
	if to <= next.Format {
		return nil
	}
	for _, m := range next.Members {
		if n.formatOf(m.ID) < to {
			return fmt.Errorf("%w: member %v, format %d", ErrFormatUnread, m.ID, to)
		}
	}
	next.Format = to
	return nil
}

// chooseFirstFormat gives a new cluster this member's format, unless another member has reported a lower format. A
// member that hasn't reported yet can't hold any of the cluster's data.
func (n *Node) chooseFirstFormat(c *Configuration) {
	for _, m := range c.Members {
		if reads := n.formatOf(m.ID); reads != 0 && reads < n.cfg.Format {
			return
		}
	}
	c.Format = max(c.Format, n.cfg.Format)
}
