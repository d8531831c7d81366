package replica

import (
	"time"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// Watchers returns the number of watchers, and how many of them are catching up with history. Only the
// apply actor's goroutine may call it.
func (a *Apply) Watchers() (all, behind int) { return a.hub.Watchers(), a.hub.Behind() }

// WriteTicks returns how long the current WAL write has been in flight. It returns 0 if there is no
// write, or if the write is waiting for disk space. Only the core's goroutine may call it.
func (c *Core) WriteTicks() uint64 {
	if !c.log.writing || c.log.stuck {
		return 0
	}
	return c.now - c.log.since
}

// Admission returns the cost and the bytes that this member keeps in flight at most, the number of writes that wait for
// a turn, and the number of ticks at which writes have waited while a peer lagged. Only the core's goroutine may call it.
func (c *Core) Admission() (cost time.Duration, bytes int64, waiting int, lagTicks uint64) {
	stats := c.admission.Stats()
	return stats.Limit.Cost, stats.Limit.Bytes, c.admission.Waiting(), stats.LagTicks
}

// NoRoom reports whether the disk is so full that the WAL has used half of its preallocated reserve, or that writes are
// waiting for space. It also returns the bytes left for the WAL. Only the log actor's goroutine may call it.
func (l *Log) NoRoom() (noRoom bool, bytes int64) { return l.low, l.wal.Stats().BytesLeft }

// Stats returns the WAL's counters. Only the log actor's goroutine may call it.
func (l *Log) Stats() wal.Stats { return l.wal.Stats() }

// ExpiredLeases returns the number of leases that this member has expired as leader. Only the apply
// actor's goroutine may call it.
func (a *Apply) ExpiredLeases() uint64 { return a.lessor.Stats().Expiries }

// Snapshot returns the last entry of the newest snapshot from which the log can be replayed, or zero if there is none.
func (c *Core) Snapshot() raft.EntryID { return c.snapshots.Newest().Last }

// SnapshotBytesWritten returns the bytes that this member has written for its own snapshots since Open, including
// unfinished snapshots. Any goroutine may call it.
func (r *Replica) SnapshotBytesWritten() uint64 { return r.snapshotBytes.Load() }

// Status returns Raft's status, for display and metrics. Only the core's goroutine may call it.
func (c *Core) Status() raft.Status { return c.node.Status() }

// Nonce returns a random number that distinguishes this process from others that run as the same member
// (see [transport.Process]).
func (c *Core) Nonce() uint64 { return c.node.Epoch().Nonce }
