package replica

import (
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/state"
)

// commits finds out when admitted writes are committed, and then releases their bytes from their lanes (see turns).
// The results come too late for that purpose, because a long command can delay them. A wrong guess after a lost or
// replaced entry only misjudges the window.
type commits struct {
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

// noteSent records writes that have just got their IDs.
func (c *Core) noteSent(rs []*Request) {
	var sent sentWrites
	for _, r := range rs {
		switch r.turn.lane {
		case &c.turns.main:
			sent.seq, sent.main = r.id.Seq, r.turn.byteMark
		case &c.turns.modest:
			sent.seq, sent.modest = r.id.Seq, r.turn.byteMark
		}
	}
	if sent.seq != 0 {
		c.commits.sent = append(c.commits.sent, sent)
	}
}

// noteProposed records the entries that this member has proposed, up to the index last.
func (c *Core) noteProposed(entries [][]byte, last raft.Index) {
	proposed := appendedEntries{last: last, seq: c.origin.Seq}
	for _, data := range entries {
		proposed.bytes += int64(len(data))
	}
	c.commits.appended = append(c.commits.appended, proposed)
}

// noteReceived records entries from the leader, unless they are repeated or already committed.
func (c *Core) noteReceived(entries []raft.Entry) {
	known := c.node.Commit()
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

func (c *Core) highestOwnSeq(e *raft.Entry) (seq uint64) {
	if len(c.commits.sent) == 0 || e.Type == raft.EntryConfig {
		return 0
	}
	for batch := state.OpenBatch(commandsOf(e)); batch.Next(); {
		if id := batch.Command.ID; sameProcess(id, c.origin) {
			seq = max(seq, id.Seq)
		}
	}
	return seq
}

// releaseCommitted releases the bytes of the writes that have been committed since the last call.
func (c *Core) releaseCommitted() {
	q, t := &c.commits, &c.turns
	var all int64
	var seq uint64
	n := 0
	for ; n < len(q.appended) && q.appended[n].last <= c.node.Commit(); n++ {
		all += q.appended[n].bytes
		seq = max(seq, q.appended[n].seq)
	}
	if n == 0 {
		return
	}
	q.appended = slices.Delete(q.appended, 0, n)
	var own int64
	for n = 0; n < len(q.sent) && q.sent[n].seq <= seq; n++ {
		own += t.main.bytes.release(q.sent[n].main) + t.modest.bytes.release(q.sent[n].modest)
	}
	q.sent = slices.Delete(q.sent, 0, n)
	var now time.Duration
	if own > 0 {
		now = c.windowTime()
	}
	t.bytesWindow.Committed(now, own, all)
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
