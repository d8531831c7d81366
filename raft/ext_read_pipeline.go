package raft

import "slices"

// This file pipelines read rounds (read.go) over slow links.
//
// With one round in flight, a read waits for the rest of that round and then for its own round, or 1.5 round
// trips on average. On a fast network the extra wait is short, and batches many reads into one round. On a slow
// link it is costly, so after a slow round the leader overlaps rounds, starting at most one per tick. A read
// then takes one round trip plus at most one tick, and the number of messages does not grow with the number of
// reads.
//
// A pipelined round is an ordinary round: it has a new number and its own read index, both chosen
// after its reads arrived. Rounds are confirmed in order, each as leaderReads.current.

// readRoundsMax bounds the read rounds in flight. If a round trip takes more ticks than this, some
// reads wait for the oldest round to complete.
const readRoundsMax = 64

// canPipelineReads reports whether the leader should start a read round while another is in flight. It need not
// check that the leader has committed an entry in its term, because the earlier round already required that.
func (n *Node) canPipelineReads() bool {
	r := &n.leaderState.reads
	if !r.slow || r.current.number == 0 || 1+len(r.pipelined) >= readRoundsMax {
		return false
	}
	newest := &r.current
	if len(r.pipelined) > 0 {
		newest = &r.pipelined[len(r.pipelined)-1]
	}
	return newest.ticks > 0 && (n.reads.next != ReadID{} || len(r.waiting) > 0)
}

// pipelineReadRound starts a round for all waiting reads, if canPipelineReads allows it. The round goes to all
// members. On a link this slow, a round sent only to a quorum would become overdue and be broadcast anyway.
func (n *Node) pipelineReadRound() {
	if !n.canPipelineReads() {
		return
	}
	l := n.leaderState
	n.broadcastHeartbeat()
	l.reads.pipelined = append(l.reads.pipelined, readRound{
		number: l.round, index: n.log.commit, local: n.reads.next, remote: l.reads.waiting,
	})
	n.reads.next, l.reads.waiting = ReadID{}, nil
}

// advance makes the oldest pipelined round, if any, the current round. The previous round must have ended.
func (r *leaderReads) advance() {
	if len(r.pipelined) > 0 {
		r.current = r.pipelined[0]
		r.pipelined = slices.Delete(r.pipelined, 0, 1)
	}
}
