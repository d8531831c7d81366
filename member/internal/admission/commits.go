package admission

import (
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
)

// commits finds out when admitted writes are committed, and then releases their bytes from their lanes.
// The results come too late for that purpose, because a long command can delay them. A wrong guess after a lost or
// replaced entry only misjudges the window.
type commits struct {
	sending  sentWrites        // the batch before Sent
	sent     []sentWrites      // oldest first
	appended []appendedEntries // oldest first
}

// sentWrites are writes that were proposed or forwarded together.
type sentWrites struct {
	seq          uint64 // of the last write
	main, modest int64  // the last byte mark in each lane, or 0
}

// appendedEntries are the uncommitted entries of one proposal or message.
type appendedEntries struct {
	last  raft.Index
	bytes int64
	seq   uint64 // the highest sequence number of this process's requests in the entries, or 0
}

// Sending reports the sequence number of a write that is being proposed or forwarded. [Controller.Sent] ends the batch.
func (c *Controller) Sending(w *Write, seq uint64) {
	batch := &c.commits.sending
	switch w.lane {
	case &c.main:
		batch.seq = seq
		batch.main = w.byteMark
	case &c.modest:
		batch.seq = seq
		batch.modest = w.byteMark
	}
}

// Sent reports that the writes of the preceding calls of Sending have left together.
func (c *Controller) Sent() {
	q := &c.commits
	if q.sending.seq != 0 {
		q.sent = append(q.sent, q.sending)
	}
	q.sending = sentWrites{}
}

// Proposed records the entries that this member has proposed, up to the index last. seq is the highest sequence
// number that this process has assigned.
func (c *Controller) Proposed(entries [][]byte, last raft.Index, seq uint64) {
	proposed := appendedEntries{last: last, seq: seq}
	for _, data := range entries {
		proposed.bytes += int64(len(data))
	}
	c.commits.appended = append(c.commits.appended, proposed)
}

// Received records entries from the leader, unless they are repeated or already committed.
func (c *Controller) Received(entries []raft.Entry, commit raft.Index) {
	known := commit
	if n := len(c.commits.appended); n > 0 {
		known = max(known, c.commits.appended[n-1].last)
	}
	var received appendedEntries
	for i := range entries {
		if e := &entries[i]; e.Index > known {
			received.last = e.Index
			received.bytes += int64(len(e.Data))
			received.seq = max(received.seq, c.highestOwnSeq(e))
		}
	}
	if received.last != 0 {
		c.commits.appended = append(c.commits.appended, received)
	}
}

// SetOrigin replaces Config.Origin.
func (c *Controller) SetOrigin(origin state.RequestID) { c.cfg.Origin = origin }

func (c *Controller) highestOwnSeq(e *raft.Entry) (seq uint64) {
	if len(c.commits.sent) == 0 || e.Type != raft.EntryCommand {
		return 0
	}
	own := c.cfg.Origin
	for batch := state.OpenBatch(e.Data); batch.Next(); {
		if id := batch.Command.ID; id.Member == own.Member && id.Incarnation == own.Incarnation && id.Boot == own.Boot {
			seq = max(seq, id.Seq)
		}
	}
	return seq
}

// Committed releases the bytes of the writes that have been committed since the last call.
func (c *Controller) Committed(commit raft.Index) {
	q := &c.commits
	var all int64
	var seq uint64
	n := 0
	for ; n < len(q.appended) && q.appended[n].last <= commit; n++ {
		all += q.appended[n].bytes
		seq = max(seq, q.appended[n].seq)
	}
	if n == 0 {
		return
	}
	q.appended = slices.Delete(q.appended, 0, n)
	var own int64
	for n = 0; n < len(q.sent) && q.sent[n].seq <= seq; n++ {
		own += c.main.bytes.release(q.sent[n].main) + c.modest.bytes.release(q.sent[n].modest)
	}
	q.sent = slices.Delete(q.sent, 0, n)
	var now time.Duration
	if own > 0 {
		now = c.cfg.Clock()
	}
	c.bytesWindow.Committed(now, own, all)
}

// ownAppended reports whether the oldest uncommitted writes have reached the log.
func (q *commits) ownAppended() bool {
	return len(q.sent) > 0 && slices.ContainsFunc(q.appended, func(e appendedEntries) bool { return e.seq >= q.sent[0].seq })
}

// forgetCompleted drops the records of writes that have completed without a known commit.
func (q *commits) forgetCompleted(pendingFrom uint64) {
	n := 0
	for n < len(q.sent) && q.sent[n].seq < pendingFrom {
		n++
	}
	q.sent = slices.Delete(q.sent, 0, n)
}
