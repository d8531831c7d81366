package replica

import "github.com/holdfast-db/holdfast/raft"

// On a full disk, a WAL write waits for space, and all later writes wait for it. The term and vote must
// not wait, because a new leader may need this member's vote. They are therefore written to the
// superblock, which needs no additional space (wal.Log.Promise).

// flushPromise asks the log actor to persist a changed term or vote while WAL writes are waiting for space.
func (c *Core) flushPromise(out *Output) {
	if !c.log.stuck {
		return
	}
	if h, due := c.node.Promise(); due && h != c.log.promising {
		c.log.promising = h
		out.Events = append(out.Events, promiseEvent{Hard: h})
	}
}

// promise schedules a superblock write with the given term and vote.
func (l *Log) promise(h raft.HardState) {
	l.promising = h
	l.wal.Promise(h)
}

// promised notifies the core once the term and vote are durable. It is called after each WAL job.
func (l *Log) promised(out *Output) {
	if l.promising != (raft.HardState{}) && l.wal.Promised(l.promising) {
		out.Events = append(out.Events, promisedEvent{Hard: l.promising})
		l.promising = raft.HardState{}
	}
}
