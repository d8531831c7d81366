package replica

import (
	"sync/atomic"

	"github.com/holdfast-db/holdfast/server/state"
	"github.com/holdfast-db/holdfast/snapshot"
)

// The quota limits only the data that clients can read, and memory use can exceed it. A compaction
// releases quota immediately but frees memory later, and a snapshot retains the data that it hasn't
// written yet. Both normally yield to client requests. When clients refill the quota faster than memory
// is freed, compactions and snapshots get priority.

const (
	// compactionPaceBytes paces a compaction that has fallen behind: it visits one extra key for every
	// compactionPaceBytes bytes written. A compaction visits each key about eight times and frees memory
	// from the third visit on, and a key counts at least 65 bytes toward the quota.
	compactionPaceBytes = 2
	// compactionBudgetMax limits such an enlarged compaction step to a few tenths of a second.
	compactionBudgetMax = 1 << 20
)

// compactionBudget returns the number of keys that the next compaction step may visit.
func (a *Apply) compactionBudget() int {
	s, quota := a.state.Store(), a.cfg.QuotaBytes
	written := s.Written() - a.slicedAt
	a.slicedAt = s.Written()
	if quota == 0 || !s.Compacting() || a.state.Bytes()+s.Unfreed() <= quota+quota/16 {
		return a.cfg.CompactStepKeys
	}
	return a.cfg.CompactStepKeys + int(min(written/compactionPaceBytes, compactionBudgetMax))
}

// snapshotSignals holds the flags that the apply actor sets for a running snapshot job.
type snapshotSignals struct {
	// late is set once half of the quota has been written since the snapshot began. The WAL must keep all
	// of that data until the snapshot finishes.
	late atomic.Bool
	// overtaken is set when a peer's snapshot replaces the state. The job then aborts, rather than keep the
	// old state in memory to write an obsolete file.
	overtaken atomic.Bool
}

// signalLate sets the late flag of the latest snapshot job once that job has fallen behind.
func (a *Apply) signalLate() {
	if quota := a.cfg.QuotaBytes; quota > 0 && a.signals != nil && a.state.Store().Written()-a.snapshotAt > quota/2 {
		a.signals.late.Store(true)
	}
}

// discardState frees the state before a peer's snapshot is loaded. That snapshot is already durable and
// verified, and has replaced the log.
func (a *Apply) discardState() {
	if a.signals != nil {
		a.signals.overtaken.Store(true)
	}
	a.lessor.follow()
	a.state.Discard()
	a.discarded = true
}

// snapshotRun is the state of a job that writes a snapshot.
type snapshotRun struct {
	source    *state.Exporter
	writer    *snapshot.Writer
	signals   *snapshotSignals
	quota     int64
	abandoned bool
}

func (r *snapshotRun) step() (done bool, err error) {
	// Don't abort after the rename: the only remaining step makes the new name durable.
	if r.abandoned = r.signals.overtaken.Load() && !r.writer.Renamed(); r.abandoned {
		r.writer.Abort()
		done = true
	} else {
		done, err = r.writer.Step()
	}
	if done || err != nil {
		r.source.Close()
	}
	return done, err
}

// urgent implements Job.Urgent.
func (r *snapshotRun) urgent() bool {
	return r.signals.late.Load() || r.quota > 0 && r.source.Retained() > r.quota/16
}
