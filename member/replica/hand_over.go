package replica

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// handOver decides when a leader transfers leadership on its own initiative, so that clients can keep
// writing. The leader does so if its disk is full, if its disk is so slow that the followers commit
// without it, or if its state differs from the majority's (diverged_state.go).
//
// Leadership must not circulate endlessly when all disks are bad. A leader with a full disk therefore
// transfers only if the other members form a quorum that has space, and only to a member with space. A
// leader with a slow disk transfers only if its disk takes several times as long as the followers need
// to commit, and soon after its election only if its disk blocks all writes.
type handOver struct {
	ledSince uint64 // tick at which this member became leader; 0 if it isn't the leader
	// late is a log index that is durable on another member but not yet on this leader, or 0 if the leader's disk is
	// not behind.
	late raft.Index
	// lateSince is the tick at which the late field was set to its current index.
	lateSince uint64
	pace      pace
	// asked lists the members to which this leader recently tried to transfer leadership. Each is skipped as a
	// successor for handOverPause election timeouts.
	asked []askedSuccessor
}

type askedSuccessor struct {
	id    raft.NodeID
	until uint64 // tick
}

// HandOverReason is the reason why a leader transfers leadership on its own initiative.
type HandOverReason uint8

const (
	HandOverNone HandOverReason = iota
	// HandOverFull means that the leader's disk has no space for another WAL segment.
	HandOverFull
	// HandOverSlow means that the leader is still writing entries that other members made durable long ago.
	HandOverSlow
	// HandOverDiverged means that the leader's state differs from the majority's.
	HandOverDiverged
)

// String returns a short description of the reason.
func (r HandOverReason) String() string {
	return [...]string{"none", "full disk", "slow disk", "wrong state"}[r]
}

// handOverPause is a delay in election timeouts. It applies before a transfer to the same member is
// retried, and before a new leader may transfer leadership because of a slow disk.
const handOverPause = 10

// checkDisk starts a leadership transfer if this member is the leader and its disk is full or slow, or its state has
// diverged. It is called on every tick.
func (c *Core) checkDisk(out *Output) {
	h := &c.handOver
	if c.node.Role() != raft.Leader {
		*h = handOver{}
		return
	}
	if h.ledSince == 0 {
		h.ledSince = c.now
	}
	held := c.node.HeldByOthers()
	h.noteLate(held, c.node.PersistedIndex(), c.now)
	h.pace.sample(held, c.node.Checkpoint().End.Index, c.now)
	if !c.node.PeersHaveQuorum() {
		// The other members can't commit without this leader. Discard the latency measurement, because time spent
		// waiting for an unreachable member says nothing about that member's disk.
		h.pace = pace{}
	}
	why := h.reason(c)
	if why == HandOverNone || c.node.Transferee() != 0 {
		return
	}
	h.asked = slices.DeleteFunc(h.asked, func(a askedSuccessor) bool { return a.until <= c.now })
	to := c.node.Successor(func(id raft.NodeID) bool {
		return slices.ContainsFunc(h.asked, func(a askedSuccessor) bool { return a.id == id })
	})
	if to == 0 || c.node.Transfer(to) != nil {
		return
	}
	h.asked = append(h.asked, askedSuccessor{id: to, until: c.now + uint64(handOverPause*c.cfg.ElectionTicks)})
	out.HandOver = why
}

// noteLate tracks how long the leader's disk has lagged behind the other members' disks. It compares an index that is
// durable on another member (match) with the highest index that is durable locally (persisted).
//
// Under load, some peer is always ahead by the newest entries, so noteLate times one index until it is durable
// locally. The index need not be committed: a leader whose disk hangs can't read the entries that a lagging follower
// needs, and the commit may depend on that follower.
func (h *handOver) noteLate(match, persisted raft.Index, now uint64) {
	switch {
	case match <= persisted:
		h.late = 0
	case h.late <= persisted:
		h.late, h.lateSince = match, now
	}
}

// slowerBy is the factor by which the leader's disk must be slower than the followers' to count as
// slow. Even identical disks differ by a sync or two, because their writes start at different times.
const slowerBy = 4

// pace measures how long the followers take to make a new entry durable, by timing one entry at a time.
type pace struct {
	index raft.Index // the entry being timed, or 0
	since uint64     // tick at which the timing began
	took  uint64     // result for the previous entry, in ticks
}

func (p *pace) sample(held, last raft.Index, now uint64) {
	if p.index != 0 && held >= p.index {
		p.index, p.took = 0, now-p.since
	}
	if p.index == 0 && last > held {
		p.index, p.since = last, now
	}
}

// ticks returns how many ticks the followers take to make an entry durable. It uses the last completed measurement,
// unless the one in progress has already taken longer, as happens when all disks suddenly become slow.
func (p *pace) ticks(now uint64) uint64 {
	if p.index == 0 {
		return p.took
	}
	return max(p.took, now-p.since)
}

func (h *handOver) reason(c *Core) HandOverReason {
	election := uint64(c.cfg.ElectionTicks)
	switch {
	case !c.node.PeersHaveQuorum():
	case c.diverged.at != 0:
		return HandOverDiverged
	case c.log.low:
		return HandOverFull
	case h.late != 0 && c.now-h.lateSince >= max(election/2, 1)+slowerBy*h.pace.ticks(c.now) && (c.now-h.ledSince >= handOverPause*election || c.blockedByOwnDisk()):
		return HandOverSlow
	}
	return HandOverNone
}

// blockedByOwnDisk reports whether this leader accepts no proposals although all of its entries are committed.
func (c *Core) blockedByOwnDisk() bool {
	return c.node.ProposalRoom() == 0 && c.node.Commit() == c.node.Checkpoint().End.Index
}
