package replica

import "github.com/holdfast-db/holdfast/raft"

// On a full disk, a WAL write waits for space, and all later writes wait for it. The term and vote must
// not wait, because a new leader may need this member's vote. They are therefore written to the
// superblock, which needs no additional space (wal.Log.Promise).

// flushPromise asks the log actor to write a changed term or vote to the WAL's superblock. It does so only while
// ordinary WAL writes, which normally store the term and vote, are waiting for disk space.
func (c *Core) flushPromise(out *Output) {
	if !c.log.stuck {
		return
	}
	if h, due := c.node.PendingVote(); due && h != c.log.promising {
		c.log.promising = h
		out.Events = append(out.Events, promiseEvent{Hard: h})
	}
}

// promise schedules a write of the term and vote in h to the WAL's superblock, which succeeds even on a full disk.
func (l *Log) promise(h raft.HardState) {
	l.promising = h
	l.wal.Promise(h)
}

// promised notifies the core once the term and vote passed to promise are durable. It is called after each of the
// WAL's background jobs, because one of those jobs writes the superblock.
func (l *Log) promised(out *Output) {
	if l.promising != (raft.HardState{}) && l.wal.Promised(l.promising) {
		out.Events = append(out.Events, promisedEvent{Hard: l.promising})
		l.promising = raft.HardState{}
	}
}
