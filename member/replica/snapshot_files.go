package replica

import (
	"errors"
	"fmt"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/wal"
)

// snapshotJob returns a job that writes the current state to a snapshot file. The job reads an
// immutable view, so the apply actor can continue. The core receives the outcome.
func (r *Replica) snapshotJob(s *state.State, meta raft.SnapshotMeta) Job {
	source := s.Export()
	source.Stream()
	w := r.dir.Create(snapshot.Content{Meta: meta, StateHash: source.Hash(), Source: source})
	r.Apply.signals = new(snapshotSignals)
	run := &snapshotRun{source: source, writer: w, signals: r.Apply.signals, written: &r.snapshotBytes, quota: r.Apply.cfg.QuotaBytes}
	finish := func(err error, out *Output) {
		if run.abandoned {
			r.Core.snapshots.Abandoned()
			return
		}
		r.Core.snapshotWritten(meta, w.Info().Size, err, out)
	}
	return Job{Name: "snapshot", Owner: ToCore, Step: run.step, Urgent: run.urgent, Finish: finish}
}

// loadState reads a snapshot into a new state and verifies the state's hash.
func (r *Replica) loadState(last raft.EntryID) (*state.State, raft.SnapshotMeta, error) {
	return loadState(r.dir, last, r.loadRunner, r.stateOptions)
}

func loadState(dir *snapshot.Dir, last raft.EntryID, run snapshot.Runner, options func(raft.Configuration) state.Options) (*state.State, raft.SnapshotMeta, error) {
	file, err := dir.Open(last)
	if err != nil {
		return nil, raft.SnapshotMeta{}, err
	}
	defer file.Close()
	meta := file.Meta()
	o := options(meta.Config.Config)
	o.Run = run
	loader := state.NewLoader(o)
	if err := file.LoadParts(run, loader.Take); err != nil {
		return nil, meta, err
	}
	s, err := loader.Finish()
	if err != nil {
		return nil, meta, err
	}
	if s.Hash() != file.StateHash() || s.AppliedIndex() != uint64(last.Index) {
		return nil, meta, fmt.Errorf("replica: the state in snapshot %v does not match the hash and index of its file: %w", last, snapshot.ErrCorrupt)
	}
	return s, meta, nil
}

// retire deletes the snapshot files on which the log no longer depends. It keeps `oldest`, `newest`, and any snapshot
// later than `newest`.
//
// A later snapshot may have come from a leader that was deposed before this member installed it. Such a snapshot is
// unusable while the log lacks its last entry, so it must not displace `oldest`, `newest`, or a snapshot that is being
// received.
//
// If the file of `newest` was deleted externally, retire deletes nothing and returns nil. The scrubber reports the
// missing file, and the member then writes a new snapshot.
func (r *Replica) retire(oldest, newest raft.EntryID) error {
	if err := r.dir.Retain(oldest, newest); err != nil && !errors.Is(err, snapshot.ErrMissing) {
		return fmt.Errorf("%w: remove old snapshots: %w", wal.ErrFailed, err)
	}
	return nil
}

// OpenSnapshot opens the file of a [SnapshotOrder] for the driver to stream. If opening or reading the
// file fails (Sender.Failed), the driver must set Unreadable in the [SnapshotSentEvent].
func (r *Replica) OpenSnapshot(last raft.EntryID) (*snapshot.Sender, error) {
	return r.dir.OpenToSend(last)
}

// NewestSnapshot opens the newest snapshot, for a peer that requests it directly rather than through Raft. It returns
// [ErrDiverged] once the member's state is known to be wrong.
func (r *Replica) NewestSnapshot() (*snapshot.Sender, error) {
	if r.verdict.diverged.Load() {
		return nil, ErrDiverged
	}
	return r.dir.OpenNewestToSend()
}

// ReceiveSnapshot starts to receive a peer's snapshot. When the transfer is complete, the driver calls
// Finish on the receiver and sends the core a [SnapshotArrivedEvent].
func (r *Replica) ReceiveSnapshot(in snapshot.Incoming) (*snapshot.Receiver, error) {
	return r.dir.Receive(in)
}

// VerifySnapshot reads and verifies a received snapshot before it is installed.
func (r *Replica) VerifySnapshot(last raft.EntryID) error {
	file, err := r.dir.Open(last)
	if err != nil {
		return err
	}
	return errors.Join(file.Verify(r.loadRunner), file.Close())
}
