package replica

import (
	"sync/atomic"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/snapshot"
)

// The quota limits only the data that clients can read, and memory use can exceed it. A compaction
// releases quota immediately but frees memory later, and a snapshot retains the data that it hasn't
// written yet. Both normally yield to client requests. When clients refill the quota faster than memory
// is freed, compactions and snapshots get priority.

const (
	// compactionPaceBytes speeds up an MVCC compaction that has fallen behind: the compaction visits one extra key
	// for every compactionPaceBytes bytes that clients write. The value lets compaction outpace the writers. A new
	// key counts at least 65 bytes toward the quota, and so pays for about 32 visits. A compaction visits each key
	// about eight times, and frees memory from the third visit on.
	compactionPaceBytes = 2
	// compactionBudgetMax limits the extra keys in one compaction step, so that a step takes at most a few tenths of
	// a second.
	compactionBudgetMax = 1 << 20
)

// compactionBudget returns the number of keys that the next step of MVCC compaction may visit: Config.CompactStepKeys,
// plus the keys that recent commands owe. While memory use exceeds the quota by more than a sixteenth, the budget
// grows with the bytes written since the last step. Only then may a step take so long that the member lags.
func (a *Apply) compactionBudget() int {
	s, quota := a.state.Store(), a.cfg.QuotaBytes
	written, extra := s.Written()-a.slicedAt, min(a.owed, keysOwedMax)
	a.slicedAt, a.owed = s.Written(), 0
	if quota != 0 && s.Compacting() && a.state.Bytes()+s.Unfreed() > quota+quota/16 {
		extra = max(extra, min(written/compactionPaceBytes, compactionBudgetMax))
	}
	return a.cfg.CompactStepKeys + int(extra)
}

const (
	// keysOwed is the work that a change owes, in units of the compaction's budget. Compacting a change usually costs 10
	// to 30 units.
	keysOwed = 48
	// bytesPerKeyOwed adds to the debt of a large change, whose bytes compaction hashes and may copy.
	bytesPerKeyOwed = 1024
	// keysOwedMax keeps a step short. It is several times the debt of the smallest window of writes (costMin in package
	// window). The excess is forgiven: a command that deletes a million keys must not pass its debt to other clients.
	keysOwedMax = 1 << 15
)

// owe makes applied entries pay for compaction, if compactions are requested faster than they finish. That can happen
// far below the quota. The entries then take longer, so the members admit fewer writes of their busy clients (see
// window). A replay is exempt: the snapshot interval bounds its backlog, and clients wait for its end.
func (a *Apply) owe(bytes int, changes int64) {
	if a.state.Store().Compactions() > 1 && a.replay.over {
		a.owed += changes*keysOwed + int64(bytes/bytesPerKeyOwed)
	}
}

// snapshotSignals holds the flags that the apply actor sets for a running snapshot job.
type snapshotSignals struct {
	// late is set once clients have written half of the storage quota since the snapshot began. The job then becomes
	// urgent, because the WAL must keep all of that data until the snapshot finishes. On a small or full disk, late is
	// set from the start.
	late atomic.Bool
	// overtaken is set when a peer's snapshot replaces the state. The job then aborts, rather than keep the
	// old state in memory to write an obsolete file.
	overtaken atomic.Bool
}

// signalLate tells the latest snapshot job to hurry once clients have written half of the storage quota since that
// job began.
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
	a.lessor.Follow()
	a.state.Discard()
	a.discarded = true
}

// snapshotRun is the state of a job that writes a snapshot.
type snapshotRun struct {
	source    *state.Exporter
	writer    *snapshot.Writer
	signals   *snapshotSignals
	written   *atomic.Uint64 // total bytes written by all snapshot jobs of this replica
	quota     int64
	abandoned bool
}

func (r *snapshotRun) step() (done bool, err error) {
	// Abort if a peer's snapshot has made this one obsolete. If the file has already been renamed, finish instead: all
	// that remains is to sync the directory.
	if r.abandoned = r.signals.overtaken.Load() && !r.writer.Renamed(); r.abandoned {
		r.writer.Abort()
		done = true
	} else {
		before := r.writer.Info().Size
		done, err = r.writer.Step()
		r.written.Add(uint64(r.writer.Info().Size - before))
	}
	if done || err != nil {
		r.source.Close()
	}
	return done, err
}

// urgent reports whether the job should run without pauses (Job.Urgent). That is the case if clients have written half
// of the quota since the job began, or if data that only the job keeps in memory exceeds a sixteenth of the quota.
func (r *snapshotRun) urgent() bool {
	return r.signals.late.Load() || r.quota > 0 && r.source.Retained() > r.quota/16
}
