package replica

import (
	"time"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// This file is the core's side of a WAL write. log_actor.go has the other side.

// logState is the core's view of the log actor.
type logState struct {
	writing bool           // a WAL write is in flight
	write   raft.Write     // the number of that write
	since   uint64         // tick at which the write began
	began   time.Duration  // time at which the write began
	bytes   int64          // of the write's entries
	after   []raft.Message // messages to send once that write is durable (its Persist.After)
	stats   wal.Stats
	low     bool // the WAL has used half of its reserved disk space
	// startLeft is the space in the segment that the start created, or 0 once the WAL has preallocated another segment.
	startLeft int64
	// stuck is true while the write in flight waits for disk space. A new term or vote is then written to the WAL's
	// superblock instead (see full_disk_vote.go).
	stuck bool
	// promising is the last term and vote that the log actor was asked to write to the superblock.
	promising raft.HardState
	// neededSince is the tick since which this member has needed the write in flight to catch up, or 0 (stalled_disk.go).
	neededSince uint64
	stranded    bool // the result of Core.Stranded at the last tick
}

// startWrite asks the log actor to make p durable. The messages that depend on the write wait for writeDone.
func (c *Core) startWrite(p *raft.Persist, out *Output) {
	c.log.writing = true
	c.log.stuck = false
	c.log.write = p.Write
	c.log.after = p.After
	c.log.since = c.now
	c.log.began = c.clock.batchTime()
	c.log.bytes = int64(applyBytes(p.Entries))
	out.Events = append(out.Events, writeEvent{Persist: p, EntriesMax: c.gate.Writing(len(p.Entries))})
}

// writeDone is called when the WAL write in flight has become durable. It sends the messages that had to wait for the
// write (raft.Persist.After), and reports the write to Raft. Messages that Raft generated in the meantime are sent
// later, by takeOutput.
func (c *Core) writeDone(ev PersistedEvent, out *Output) {
	if ev.Write != c.log.write {
		return // the write found space just before a reset replaced it, and that reset erases its entries
	}
	c.log.writing = false
	c.log.stuck = false
	c.log.stats = ev.Stats
	if ev.Stats.Ready {
		c.log.startLeft = 0
	}
	c.snapshots.Appended(ev.use, ev.Stats.Full)
	c.setLow(c.log.low || ev.Stats.Low)
	c.checkStall()
	c.send(c.log.after, out)
	c.log.after = nil
	c.gate.Written()
	c.admission.Written(c.clock.batchTime()-c.log.began, c.log.bytes)
	c.node.Persisted(ev.Write)
}
