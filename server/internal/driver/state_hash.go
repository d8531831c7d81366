package driver

import (
	"sync/atomic"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/condition"
)

// publishHashes stores the latest hashes of the state machine for other goroutines, which compare them with the
// peers' hashes. The caller must be running the apply actor, which computes the hashes.
func (m *Member) publishHashes() {
	if now := m.replica.Apply.StateHashes(); !sameSlice(now, m.stateHashes()) {
		published := now
		m.published.stateHashes.Store(&published)
	}
}

func (m *Member) stateHashes() []replica.StateHash {
	if hashes := m.published.stateHashes.Load(); hashes != nil {
		return *hashes
	}
	return nil
}

// StateHashes returns the most recent hashes of this member's state machine, oldest first, for comparison with the
// peers' hashes. The result also says up to which index, if any, the state was copied from a peer's snapshot.
func (m *Member) StateHashes() replica.MemberHashes {
	return replica.MemberHashes{Member: raft.NodeID(m.set.Member), Hashes: m.stateHashes(), Copied: raft.Index(m.driver.origin.copied.Load())}
}

// stateOrigin tracks, in memory and on disk, the index up to which this member's state was copied from a peer's
// snapshot (replica.MarkCopied). This matters when the members compare state hashes to find a corrupt member: a
// copy shares any corruption of its source, so its hash is not an independent vote.
type stateOrigin struct {
	fs     disk.FS
	dir    string
	copied atomic.Uint64
}

func (o *stateOrigin) open(fs disk.FS, dir string) error {
	last, err := replica.Copied(fs, dir)
	o.fs, o.dir = fs, dir
	o.copied.Store(uint64(last))
	return err
}

// markCopied durably records that this member's state up to the given index comes from a peer's snapshot. It must be
// called before that snapshot is installed.
func (o *stateOrigin) markCopied(last raft.Index) error {
	if err := replica.MarkCopied(o.fs, o.dir, last); err != nil {
		return err
	}
	o.copied.Store(uint64(last))
	return nil
}

// confirm is called when a majority of the members had the same state hash as this member at the given index. If the
// state was copied from a peer's snapshot at or before that index, the copy is now verified, and confirm deletes the
// record that markCopied wrote.
func (o *stateOrigin) confirm(at raft.Index) error {
	copied := o.copied.Load()
	if copied == 0 || copied > uint64(at) {
		return nil
	}
	err := replica.Confirm(o.fs, o.dir, at)
	if err == nil {
		o.copied.CompareAndSwap(copied, 0) // unless a newer snapshot has arrived meanwhile
	}
	return err
}

// StateCompared acts on the outcome of comparing the members' state hashes at the given entry.
//   - If a majority agrees with this member, the agreement is recorded.
//   - If a majority has a different hash, this member stops serving and exits. It receives the majority's state after
//     its next start.
//   - If no hash has a majority, no member is stopped: writes continue, and an operator must investigate.
func (m *Member) StateCompared(outcome replica.Comparison, at raft.EntryID) {
	m.published.stateDiffers.Store(outcome == replica.StatesDiffer)
	switch outcome {
	case replica.StatesEqual:
		m.published.stateAgreed.Store(uint64(at.Index))
		if err := m.driver.origin.confirm(at.Index); err != nil { // retried at the next comparison
			m.log.Debug("cannot record that a majority confirmed this member's state", "reason", err.Error())
		}
	case replica.StatesDiffer:
		m.log.Error("state hashes differ between members, and no hash has a majority; "+
			"compare the data (etcdctl endpoint hashkv --cluster), remove the member with the faulty machine, "+
			"and add it again", "entry", at.String())
	case replica.StatesDiverged:
		m.log.Error("state hash differs from the majority's; resynchronizing from peers", "entry", at.String())
		m.driver.post(replica.DivergedEvent{At: at})
		m.driver.distrust(replica.ErrDiverged)
		m.published.conditions.Store(condition.Diverged, true)
	}
}

// Diverged returns a channel that is closed when a majority is found to have a different state. The member then refuses
// requests, and fails once it has recorded the divergence on its disk.
func (m *Member) Diverged() <-chan struct{} { return m.published.conditions.Begun(condition.Diverged) }
