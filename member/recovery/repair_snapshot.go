package recovery

import (
	"errors"
	"fmt"
	"iter"
	"path"
	"slices"
	"strconv"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/internal/asidedir"
	"github.com/holdfast-db/holdfast/member/internal/fork"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/wal"
)

// incomingDir is the subdirectory that holds a peer's snapshot until the snapshot is complete and verified. A
// separate directory is needed because the snapshot may have the same name as a damaged file, which must not be
// overwritten.
const incomingDir = "snap.incoming"

// hasState reports whether the member can rebuild its state machine: either the WAL starts at index 1, or the
// WAL continues from an intact snapshot.
func (r *repair) hasState() bool {
	usable := func(file replica.CheckedSnapshot) bool { return file.Err == nil && r.log.Continues(file.Last) }
	return r.log.Start().Index == 0 || slices.ContainsFunc(r.disk.snapshots, usable)
}

// useful reports whether a peer's snapshot that ends at the given entry is worth fetching. A snapshot is useful if it
// would replace damaged WAL entries or raise the commit index. If this member has no usable snapshot, two more kinds
// are useful: a snapshot from which the WAL continues, and one that ends between r.base and the start of the WAL.
func (r *repair) useful(last raft.EntryID) bool {
	closer := r.base.Index < last.Index && last.Index < r.log.Start().Index
	return r.log.Advances(last) || !r.hasState() && (r.log.Continues(last) || closer)
}

// fetchSnapshot fetches and installs a peer's newest snapshot, if that snapshot would advance the repair. A snapshot
// that ends before the start of the WAL can't be installed. It is kept as r.base, for rebuildSnapshot to extend.
func (r *repair) fetchSnapshot(peer source) error {
	if r.missingData() == nil {
		return nil
	}
	if peer.unproven {
		return errUnproven
	}
	incoming, err := r.openSnapshots(incomingDir, r.disk.cluster)
	if err != nil {
		return err
	}
	meta, err := r.host.Snapshot(peer.url, wal.Wanted{First: 1, Last: 1}, incoming, func(last raft.EntryID) bool {
		return r.useful(last) && !r.conflicts(peer.fork, last)
	})
	switch last := meta.Last; {
	case err != nil:
		return err
	case r.isForeignSnapshot(peer, meta):
		return errors.Join(errOtherHistory, incoming.Remove(last))
	case last.Index < r.log.Start().Index:
		r.base = last
		return nil
	}
	return r.install(meta, peer.url)
}

// rebuildSnapshot builds and installs a snapshot that ends where the WAL starts. It applies the peers' entries
// to the snapshot r.base, or to an empty state if there is no such snapshot.
func (r *repair) rebuildSnapshot(sources []source) error {
	incoming, err := r.openSnapshots(incomingDir, r.disk.cluster)
	if err != nil {
		return err
	}
	start := r.log.Start()
	gap := wal.Wanted{First: r.base.Index + 1, Last: start.Index, End: start}
	meta, err := replica.RebuildSnapshot(incoming, r.base, start, r.stream(sources, gap))
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(sources, func(peer source) bool { return !r.isForeignSnapshot(peer, meta) }) {
		return errOtherHistory
	}
	return r.install(meta, "the peers' entries")
}

// stream fetches the wanted entries from the peers in sources, and yields them in index order. It stops early if no
// peer has the next entry.
func (r *repair) stream(sources []source, wanted wal.Wanted) iter.Seq[raft.Entry] {
	return func(yield func(raft.Entry) bool) {
		for turn, misses := 0, 0; wanted.First <= wanted.Last && misses < len(sources); {
			peer := sources[turn%len(sources)]
			entries, _ := r.entries(peer, wanted) // on an error, try the next source; the caller detects a gap
			if len(entries) == 0 || entries[0].Index != wanted.First {
				turn, misses = turn+1, misses+1
				continue
			}
			for misses = 0; len(entries) > 0 && entries[0].Index == wanted.First; entries = entries[1:] {
				if !yield(entries[0]) {
					return
				}
				wanted.First++
				r.from[peer.url]++
			}
		}
	}
}

// install moves the snapshot that meta describes from incomingDir into this member's snapshot directory. It first
// moves the damaged snapshots out of the way. origin names the snapshot's source in the log message.
func (r *repair) install(meta raft.SnapshotMeta, origin string) error {
	if r.failed = r.confirmDamage(); r.failed != nil {
		return r.failed
	}
	r.noteNamesake(meta)
	err := r.setDamagedAside()
	if err == nil {
		err = replica.MarkCopied(r.fs, r.cfg.Dir, meta.Last.Index)
	}
	if err == nil {
		err = r.moveSnapshot(meta.Last, incomingDir, replica.SnapshotDir)
	}
	if err != nil {
		// Only a full disk allows another attempt. Any other error may come from a failed sync, which is never
		// retried.
		if !errors.Is(err, disk.ErrNoSpace) {
			r.failed = fmt.Errorf("%w: install a peer's snapshot: %w", wal.ErrFailed, err)
		}
		return err
	}
	r.disk.snapshots = append(r.disk.snapshots, replica.CheckedSnapshot{Info: snapshot.Info{Last: meta.Last}})
	r.log.Install(meta) // does nothing if the WAL already continues from the snapshot
	r.host.Warn("installed a snapshot to repair this member's data", "index", uint64(meta.Last.Index), "from", origin)
	return nil
}

// noteNamesake marks a snapshot of another history as damaged if it has the name of the snapshot that meta describes.
// The installation would otherwise replace that file, which may be the last copy of its writes.
func (r *repair) noteNamesake(meta raft.SnapshotMeta) {
	for i, file := range r.disk.snapshots {
		if file.Err != nil || file.Last != meta.Last {
			continue
		}
		if own, ok := fork.ReadMeta(r.disk.dir, file.Last); ok && own.Stamps.Differ(meta.Stamps, meta.Last.Index) {
			r.disk.snapshots[i].Err = fork.ErrAbandoned
		}
	}
}

// confirmDamage reads the disk again before damaged snapshots are moved away. It returns errReadAgain if a snapshot
// that was unreadable is intact now.
func (r *repair) confirmDamage() error {
	if slices.ContainsFunc(r.disk.snapshots, damaged) && r.readAgain(r.disk.why).showsRestored(r.disk.snapshots) {
		return errReadAgain
	}
	return nil
}

// setDamagedAside moves the damaged snapshots to a new numbered directory under asidedir.Name. They are not deleted,
// because an unreadable file may hold data that exists nowhere else.
func (r *repair) setDamagedAside() error {
	number, err := asidedir.NextNumber(r.fs, asidedir.Name, r.dirs())
	if err != nil {
		return err
	}
	to := path.Join(asidedir.Name, strconv.Itoa(number), replica.SnapshotDir)
	for i, file := range slices.Backward(r.disk.snapshots) {
		if file.Err == nil {
			continue
		}
		err := r.moveSnapshot(file.Last, replica.SnapshotDir, to)
		moved := err == nil
		if errors.Is(err, disk.ErrNoSpace) { // perhaps only a directory's sync has failed, and the next attempt must skip the file
			moved, _ = hasFile(r.fs, path.Join(r.cfg.Dir, to), file.Name())
		}
		if moved {
			r.disk.snapshots = slices.Delete(r.disk.snapshots, i, i+1)
			r.host.Warn("set a damaged snapshot aside; check the disk's health", "file", path.Join(r.cfg.Dir, to, file.Name()))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// moveSnapshot durably moves a snapshot between two folders of the data directory.
func (r *repair) moveSnapshot(last raft.EntryID, from, to string) error {
	return asidedir.Move(r.fs, snapshot.FileName(last), path.Join(r.cfg.Dir, from), path.Join(r.cfg.Dir, to))
}
