package sim

import (
	"errors"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/mvcc"
)

// checkHungMember checks that the clients of a member whose disk hangs are not left waiting, while the other members
// have a leader (property V1, liveness). A put and then a linearizable read must succeed. The member may refuse them
// only if it needs its disk.
func (w *World) checkHungMember(n *Node) {
	const check = "V1 a member whose disk hangs serves its clients"
	key := []byte("calm")
	put := op{kind: opPut, given: true, body: &mvcc.PutRequest{Key: key, Value: []byte(micros(w.now).String())}}
	for _, request := range []op{put, {kind: opGet, query: &mvcc.RangeRequest{Key: key}}} {
		limit := 5*int64(w.plan.Raft.ElectionTicks)*w.plan.Raft.TickMicros + 2*w.plan.Load.Timeout
		for end := w.now + limit; ; w.runUntil(w.now+w.plan.Raft.TickMicros, nil) {
			o := request
			w.oneShotClient(n).send(&o)
			w.runUntil(end, func() bool { return o.answer != AnswerPending })
			if _, listed := w.oracle.config.Find(n.id); !listed || !n.disk.hung || o.answer == AnswerOK {
				break
			}
			if errors.Is(o.err, replica.ErrDiskStalled) && n.needsDisk() {
				w.count.add("requests refused for a hung disk")
				return
			}
			if w.now >= end {
				w.fail(Stuck, check, uint8(n.id), "no %s at n%d succeeds within %s (%v); %s", opTable[o.kind].name, n.id, micros(limit), o.err, w.clusterStatus())
			}
		}
	}
	w.count.add("requests served beside a hung disk")
}

// needsDisk reports whether the member can't catch up from memory: its entries approach the memory bound, its state
// machine waits for entries from the WAL, or the leader has compacted the next entry that the member needs.
func (n *Node) needsDisk() bool {
	const entryOverheadMax = 256
	node, leader := raftOf(n.rep), n.w.leader()
	bytes, _ := node.EntryBytes()
	bytes += entryOverheadMax * int(endOf(node).Index-min(node.PersistedIndex(), endOf(node).Index))
	return bytes >= 2*n.w.plan.Raft.UncommittedBytesMax || replica.QueuedIn(n.actors[replica.ToLog].queue).Loads > 0 ||
		leader != nil && raftOf(leader.rep).FirstIndex() > node.Commit()+1
}
