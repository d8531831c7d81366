package replica

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"

	"github.com/holdfast-db/holdfast/member/internal/asidedir"
	"github.com/holdfast-db/holdfast/member/internal/fork"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/vfs"
	"github.com/holdfast-db/holdfast/wal"
)

// A start may find a snapshot that is ahead of the WAL. Usually a crash has interrupted its installation, and the log
// will catch up with the snapshot. But if the WAL was put back from an older copy, the log may continue differently
// (package fork). The member can tell only when it has committed further entries. It then sets the snapshot aside,
// because the file may be the only copy of the abandoned writes, and would otherwise be deleted as an old snapshot.

// checkAgainstLog returns an error that wraps fork.ErrAbandoned if a snapshot belongs to another history than the open
// WAL, or the error that prevents the comparison.
func checkAgainstLog(log *wal.Log, rec *wal.Recovered, dir *snapshot.Dir, meta raft.SnapshotMeta) error {
	var failed error
	evidence := fork.Log{Recovered: rec, Entry: func(i raft.Index) *raft.Entry {
		entries, err := log.Read(i, i, 1)
		if err != nil {
			failed = err
			return nil
		}
		return &entries[0]
	}}
	if err := evidence.Check(dir, meta); err != nil {
		return err
	}
	return failed
}

// unconfirmedSnapshots returns the metadata of the readable snapshots that the start has not compared with the WAL, or
// has rejected.
func unconfirmedSnapshots(dir *snapshot.Dir, infos []snapshot.Info, loaded raft.EntryID) (list []raft.SnapshotMeta) {
	for _, info := range infos {
		if info.Last == loaded {
			continue
		}
		if meta, ok := fork.ReadMeta(dir, info.Last); ok {
			list = append(list, meta)
		}
	}
	return list
}

// abandonedEvent (core → log) orders that a snapshot of another history be set aside.
type abandonedEvent struct{ Meta raft.SnapshotMeta }

func (abandonedEvent) actor() ActorID { return ToLog }

// confirmSnapshots compares the unconfirmed snapshots with the committed log. It must be called before any order that
// deletes snapshots on the strength of the current commit index.
func (c *Core) confirmSnapshots(out *Output) {
	if len(c.unconfirmed) == 0 {
		return
	}
	status := c.node.Status()
	c.unconfirmed = slices.DeleteFunc(c.unconfirmed, func(meta raft.SnapshotMeta) bool {
		abandoned := status.Stamps.Differ(meta.Stamps, min(status.Commit, meta.Last.Index))
		if abandoned {
			out.Events = append(out.Events, abandonedEvent{Meta: meta})
		}
		return abandoned || status.Commit >= meta.Last.Index
	})
}

// abandonedFiles holds the snapshots that the log actor has yet to set aside, because the move has failed.
type abandonedFiles struct {
	list     []raft.SnapshotMeta
	to       string // the directory that receives the files; "" until it is chosen
	reported bool   // the driver knows of the failure
}

// setAbandonedAside moves the abandoned snapshots out of the snapshot directory. No reader uses those files, so a failure
// stops the member only if a sync may have failed. Otherwise the log actor tries again every second.
func (l *Log) setAbandonedAside(out *Output) error {
	for a := &l.abandoned; len(a.list) > 0; a.list = a.list[1:] {
		err := l.moveAside(a.list[0], out)
		if errors.Is(err, vfs.ErrNoSpace) || errors.Is(err, asidedir.ErrNotMoved) {
			if !a.reported {
				out.SetAsideError = fmt.Errorf("%s: %w", snapshot.FileName(a.list[0].Last), err)
			}
			a.reported = true
			return nil
		}
		if err != nil {
			return fmt.Errorf("%w: set a snapshot of another history aside: %w", wal.ErrFailed, err)
		}
	}
	return nil
}

func (l *Log) moveAside(meta raft.SnapshotMeta, out *Output) error {
	// A snapshot of this history may have replaced the file under the same name.
	if present, ok := fork.ReadMeta(l.scrub.dir, meta.Last); !ok || !slices.Equal(present.Stamps, meta.Stamps) {
		return nil
	}
	if l.abandoned.to == "" {
		number, err := asidedir.NextNumber(l.cfg.FS, asidedir.Name, []string{l.cfg.Dir, l.cfg.logDir()})
		if err != nil {
			return fmt.Errorf("%w: %w", asidedir.ErrNotMoved, err)
		}
		l.abandoned.to = path.Join(l.cfg.Dir, asidedir.Name, strconv.Itoa(number), SnapshotDir)
	}
	name := snapshot.FileName(meta.Last)
	if err := asidedir.Move(l.cfg.FS, name, path.Join(l.cfg.Dir, SnapshotDir), l.abandoned.to); err != nil {
		return err
	}
	out.SetAside = append(out.SetAside, path.Join(l.abandoned.to, name))
	return nil
}

// has reports whether the snapshot with the given last entry waits to be set aside, and so must not be deleted.
func (a *abandonedFiles) has(last raft.EntryID) bool {
	return slices.ContainsFunc(a.list, func(meta raft.SnapshotMeta) bool { return meta.Last == last })
}

// retireOlder deletes the snapshots before `newest`, except `oldest` and the abandoned snapshots.
func (l *Log) retireOlder(oldest, newest raft.EntryID) error {
	if len(l.abandoned.list) == 0 {
		return l.retire(oldest, newest)
	}
	infos, _ := l.scrub.dir.List() // after an error, the next compaction deletes the files
	if !slices.ContainsFunc(infos, func(info snapshot.Info) bool { return info.Last == newest }) {
		return nil
	}
	for _, info := range infos {
		if info.Last.Index < newest.Index && info.Last != oldest && !l.abandoned.has(info.Last) {
			_ = l.scrub.dir.Remove(info.Last) // likewise
		}
	}
	return nil
}
