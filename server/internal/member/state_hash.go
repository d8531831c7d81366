package member

import (
	"sync/atomic"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
)

// publishHashes publishes the latest state hashes. It is called in the apply actor's turn.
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

// StateHashes returns the most recent hashes of this member's state, oldest first. The result also shows
// whether the state was copied from another member.
func (m *Member) StateHashes() replica.MemberHashes {
	return replica.MemberHashes{Member: raft.NodeID(m.set.Member), Hashes: m.stateHashes(), Copied: raft.Index(m.driver.origin.copied.Load())}
}

// stateOrigin tracks, in memory and on disk, the index up to which this member's state was copied from another
// member's snapshot (replica.MarkCopied). A copied state is not independent evidence when state hashes are
// compared.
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

// markCopied durably records that the state up to index last is a copy. It must be called before another
// member's snapshot is installed.
func (o *stateOrigin) markCopied(last raft.Index) error {
	if err := replica.MarkCopied(o.fs, o.dir, last); err != nil {
		return err
	}
	o.copied.Store(uint64(last))
	return nil
}

// confirm clears the record of a copied state, after a majority has agreed with this member's state at index
// at.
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

// StateCompared handles the outcome of comparing this member's state hash with those of the other members. If a
// majority has a different hash, this member exits, and receives the majority's state after its next start. If
// no hash has a majority, no member is stopped: writes continue, and an operator must investigate.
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
	case replica.StatesOutvoted:
		m.log.Error("state hash differs from the majority's; resynchronizing from peers", "entry", at.String())
		m.driver.post(replica.OutvotedEvent{At: at})
	}
}
