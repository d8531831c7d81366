package replica

import (
	"errors"
	"fmt"

	"github.com/holdfast-db/holdfast/member/internal/snapshotpolicy"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/vfs"
	"github.com/holdfast-db/holdfast/wal"
)

// This file connects the core to package snapshotpolicy, which decides when a snapshot is taken and which files stay.

func snapshotConfig(cfg *Config) snapshotpolicy.Config {
	return snapshotpolicy.Config{
		SnapshotLogBytesMin: cfg.SnapshotLogBytesMin,
		SnapshotLogBytes:    cfg.SnapshotLogBytes,
		CatchUpEntries:      cfg.CatchUpEntries,
		SegmentBytes:        cfg.SegmentBytes,
		QuotaBytes:          cfg.QuotaBytes,
		DiskBudgetBytes:     cfg.DiskBudgetBytes,
		SegmentFilesMax:     cfg.SegmentFilesMax,
		LogHasOwnVolume:     cfg.LogHasOwnVolume,
		TicksPerSecond:      cfg.ticksPerSecond(),
		ElectionTicks:       uint64(cfg.ElectionTicks),
	}
}

// measure describes the member to the policy. The result is valid until the next call.
func (c *Core) measure() *snapshotpolicy.Member {
	entries, bytes := c.node.Unwritten()
	_, voting := c.node.PendingVote()
	c.measured = snapshotpolicy.Member{
		Now:              c.now,
		First:            c.node.FirstIndex(),
		Persisted:        c.node.PersistedIndex(),
		Last:             c.node.Checkpoint().End.Index,
		Delivered:        c.delivered,
		Applied:          c.applied,
		Applying:         c.applying(),
		Written:          c.log.stats.Bytes,
		SinceSnapshot:    int64(c.log.stats.BytesSinceSnapshot),
		Stuck:            c.log.stuck,
		FullBesideQuorum: c.FullBesideQuorum(),
		WriteMayWait:     c.node.CatchingUp() && entries > 0 && !voting && !c.node.ResetDue() && !c.log.writing,
		WriteBytes:       int64(bytes),
	}
	return &c.measured
}

// order passes the policy's orders on to the log actor, the apply actor and the driver.
func (o *Output) order(orders snapshotpolicy.Orders) {
	if orders.Retire.Index != 0 {
		o.Events = append(o.Events, retireEvent{Last: orders.Retire})
	}
	if orders.Spares != 0 {
		o.Events = append(o.Events, sparesEvent{Max: orders.Spares})
	}
	if orders.Compact != nil {
		o.Events = append(o.Events, compactEvent(*orders.Compact))
	}
	if orders.Reclaim != nil {
		o.Events = append(o.Events, reclaimEvent(*orders.Reclaim))
	}
	if orders.Snapshot {
		o.Events = append(o.Events, snapshotEvent{Urgent: orders.Urgent})
	}
	if orders.ResumeGrowing {
		o.Events = append(o.Events, resumeGrowingEvent{})
	}
	if orders.Healed.Places != 0 {
		o.Healed = Healed(orders.Healed)
	}
}

// flushSnapshots shortens or replaces the WAL if a new snapshot is ready, and starts the next snapshot if that is due.
func (c *Core) flushSnapshots(out *Output) {
	policy, m := c.snapshots, c.measure()
	policy.Observe(m)
	if policy.CompactionDue(m) {
		out.order(policy.Compact(m, c.node.Status().Progress))
	}
	if meta := policy.SkipDue(m); meta != nil {
		c.skipAhead(*meta)
		m = c.measure()
	}
	out.order(policy.FinishSkip(m))
	if why := policy.Due(m); why != snapshotpolicy.NotDue {
		c.savingFor = why
		out.order(policy.Begin(m, why))
	}
	out.order(policy.EndReservation(m))
}

// skipAhead asks Raft to replace the log with this member's own snapshot.
func (c *Core) skipAhead(meta raft.SnapshotMeta) {
	// A joining member's first snapshot may list no members (see Log.compact).
	if len(meta.Config.Config.Members) == 0 || !c.node.SkipTo(meta) {
		c.snapshots.SkipRefused(c.measure())
		return
	}
	c.log.after = nil
	c.snapshots.Skipped()
}

// snapshotWritten reports the outcome of a snapshot job, given the snapshot's metadata and file size. Every error but a
// full disk is fatal.
func (c *Core) snapshotWritten(meta raft.SnapshotMeta, bytes int64, err error, out *Output) {
	switch {
	case err == nil:
		out.Saved = &SavedSnapshot{Last: meta.Last, Bytes: bytes, Reason: string(c.savingFor)}
		out.order(c.snapshots.Written(c.measure(), meta, bytes))
	case errors.Is(err, vfs.ErrNoSpace):
		out.order(c.snapshots.NoSpace(c.measure(), bytes))
	default:
		c.snapshots.Abandoned()
		out.Fatal = fmt.Errorf("%w: write a snapshot: %w", wal.ErrFailed, err)
	}
}

func (c *Core) compacted(ev compactedEvent, out *Output) {
	c.log.stats = ev.Stats
	c.node.Compact(ev.Meta, ev.First)
	out.order(c.snapshots.Compacted(ev.Compacted))
}

func (c *Core) reclaimed(ev reclaimedEvent, out *Output) {
	orders, shortened := c.snapshots.Reclaimed(snapshotpolicy.Reclaimed(ev), c.now)
	out.order(orders)
	if shortened {
		c.node.Compact(ev.Newest, ev.First)
	}
}

// snapshotArrived passes a snapshot received from a peer to Raft, which decides whether to install it.
func (c *Core) snapshotArrived(ev SnapshotArrivedEvent) {
	c.snapshots.Arrived(ev.Bytes)
	meta := ev.Meta
	c.node.Receive(raft.Message{
		Type: raft.InstallSnapshot, From: ev.From, To: c.cfg.Member, Term: ev.Term,
		Incarnation: ev.Incarnation, Snapshot: &meta,
	})
}

// sendSnapshot asks the driver to stream the newest snapshot to a follower.
func (c *Core) sendSnapshot(to raft.NodeID, out *Output) {
	if c.diverged.at != 0 {
		c.node.SnapshotSent(to, raft.EntryID{}, false) // the next leader sends its own snapshot
		return
	}
	last, ok := c.snapshots.Send(to, c.applied)
	if !ok {
		c.node.SnapshotSent(to, raft.EntryID{}, false) // Raft retries later
		return
	}
	out.Snapshots = append(out.Snapshots, SnapshotOrder{To: to, Term: c.node.Term(), Last: last})
}

// snapshotSent reports whether a snapshot was sent to a follower successfully.
func (c *Core) snapshotSent(ev SnapshotSentEvent, out *Output) {
	if ev.Unreadable && c.snapshots.Unreadable(ev.Last) {
		out.Damage = append(out.Damage, Damage{File: snapshot.FileName(ev.Last), What: "the snapshot could not be read for sending"})
	}
	c.snapshots.Sent(ev.To, ev.Last, ev.OK, c.now)
	c.node.SnapshotSent(ev.To, ev.Last, ev.OK)
}

// feedStarved offers the newest snapshot to the full followers that take no more entries. It is called at every tick.
func (c *Core) feedStarved() {
	if !c.snapshots.FollowersDue(c.now, c.role == raft.Leader) {
		return
	}
	for _, follower := range c.snapshots.Starved(c.measure(), c.node.Commit(), c.node.Status().Progress) {
		c.node.OfferSnapshot(follower)
	}
}

// SecondCopyMissing reports whether the member is short of disk space and has only one snapshot, with no WAL before that
// snapshot. The next snapshot restores the second copy. Only the core's goroutine may call SecondCopyMissing.
func (c *Core) SecondCopyMissing() bool { return c.snapshots.SecondCopyMissing() }
