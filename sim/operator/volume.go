package operator

import (
	"math"
	"path"
	"slices"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/wal"
)

// volume is a disk, with the oracle's record of that disk.
type volume struct {
	fs *disk.Mem
	// content describes the data directory. It follows the events of a running process.
	content
	unread bool // content must be read from the disk again

	damaged     bool     // a bit was flipped, and no start has succeeded since
	reverted    bool     // the disk, or a part of the disk, was put back from a copy
	interrupted bool     // power failed during a start, so files may be halfway through a move
	sawForce    bool     // the last start had --force-new-cluster
	lastMachine *machine // of that start
	// horizon bounds what the disk can know about other disks: the most advanced log position of
	// any process that ran together with the disk's process.
	horizon raft.EntryID
}

// content is the data of one member. Its entries are nil if there is none.
type content struct {
	wal.Identity
	last  *entry
	known *entry // the last entry that the member knows to be committed
	base  *entry // the snapshot or root from which the log was read
}

func newVolume() *volume { return &volume{fs: disk.NewMem()} }

func (v *volume) clone() *volume {
	c := *v
	c.fs, c.unread = v.fs.Clone(), true
	return &c
}

// contentOf returns the current content of a volume's data directory.
func (w *world) contentOf(v *volume) content {
	if v.unread && !v.interrupted {
		v.content, v.unread = w.read(v, ""), false
	}
	return v.content
}

// read places the readable data of one directory in the tree. dir is relative to the data and WAL directories.
func (w *world) read(v *volume, dir string) (c content) {
	log, err := wal.OpenSalvage(v.fs, path.Join(w.logDir(), dir))
	if err != nil {
		return c
	}
	defer log.Close()
	c.Identity = log.Super.Identity
	prev := log.Recovered().Prev
	if prev.Index == 0 {
		c.base = w.root
	}
	w.eachSnapshot(v, path.Join(dataDir, dir), func(r *snapshot.Reader) {
		id, covered := r.Meta().Last, w.snapshots[r.Digest()]
		if (id == log.Last || id == prev || log.End(id) != id) && !w.contradicts(log, covered) {
			c.base = covered
		}
	})
	c.last = c.base
	if c.base == nil {
		return c
	}
	w.must(log.Each(c.base.EntryID, func(next raft.Entry) error {
		var isNew bool
		if c.last, isNew = w.extend(c.last, next); isNew && next.Type == raft.EntryConfig {
			w.markUnproposed(c.last)
		}
		return nil
	}))
	c.known = c.last.upTo(max(log.HardState.Commit, c.base.Index))
	return c
}

// contradicts reports whether a WAL's entries belong to another history than the log that ends at e. A term and an
// index don't suffice to tell, because a reverted disk can repeat both.
func (w *world) contradicts(log *wal.Salvage, e *entry) bool {
	if e == nil {
		return false
	}
	entries := log.Intact(wal.Wanted{First: 1, Last: e.Index + 1}, math.MaxInt)
	for _, held := range slices.Backward(entries) {
		if held.Index <= e.Index {
			e = e.upTo(held.Index)
		}
		written := w.written[checksumOf(held)]
		if held.Index == e.Index && e.crc != held.CRC || held.Index > e.Index && written && e.child(held) == nil {
			return true
		}
	}
	return false
}

// readAll returns the end of every log and snapshot in a directory and below it, wherever data was set aside.
func (w *world) readAll(v *volume, dir string) (ends []*entry) {
	names, _ := v.fs.List(path.Join(w.logDir(), dir)) // a file has no names
	if slices.Contains(names, "super") {
		ends = append(ends, w.read(v, dir).last)
	}
	w.eachSnapshot(v, path.Join(dataDir, dir), func(r *snapshot.Reader) { ends = append(ends, w.snapshots[r.Digest()]) })
	beside, _ := v.fs.List(path.Join(dataDir, dir))
	names = append(names, beside...)
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if path.Ext(name) == "" {
			ends = append(ends, w.readAll(v, path.Join(dir, name))...)
		}
	}
	return ends
}

// readOnly keeps snapshot.OpenDir from tidying a directory.
type readOnly struct{ disk.FS }

func (readOnly) MkdirAll(string) error { return nil }
func (readOnly) Remove(string) error   { return nil }
func (readOnly) SyncDir(string) error  { return nil }

// eachSnapshot visits the intact snapshots of a data directory, oldest first.
func (w *world) eachSnapshot(v *volume, dir string, visit func(*snapshot.Reader)) {
	snapshots, err := snapshot.OpenDir(snapshot.Options{FS: readOnly{v.fs}, Path: path.Join(dir, replica.SnapshotDir), AnyCluster: true})
	if err != nil {
		return
	}
	infos, _ := snapshots.List() // a missing directory has no snapshots
	for _, info := range infos {
		if r, err := snapshots.Open(info.Last); err == nil {
			if !w.bitRot || r.Verify(nil) == nil {
				visit(r)
			}
			w.must(r.Close())
		}
	}
}

// noteSnapshots records that a volume's new snapshots were taken of the log that ends at e.
func (w *world) noteSnapshots(v *volume, e *entry) {
	w.eachSnapshot(v, dataDir, func(r *snapshot.Reader) {
		if w.snapshots[r.Digest()] == nil {
			w.snapshots[r.Digest()] = e.upTo(r.Meta().Last.Index)
		}
	})
}

// noteRebuilt records the snapshot that a repair has built from its peers' entries. Reads check that snapshot's content.
func (w *world) noteRebuilt(v *volume) {
	w.eachSnapshot(v, dataDir, func(r *snapshot.Reader) {
		for _, head := range slices.Backward(w.heads) {
			e := head.upTo(r.Meta().Last.Index)
			if w.snapshots[r.Digest()] == nil && e.EntryID == r.Meta().Last {
				w.snapshots[r.Digest()] = e
			}
		}
	})
}

// snapshotAt returns the log that one of a volume's snapshots covers.
func (w *world) snapshotAt(v *volume, last raft.EntryID) (e *entry) {
	w.eachSnapshot(v, dataDir, func(r *snapshot.Reader) {
		if r.Meta().Last == last {
			e = w.snapshots[r.Digest()]
		}
	})
	if e == nil {
		w.fail(crashed, "snapshot %v is in use, but not on the disk", last)
	}
	return e
}
