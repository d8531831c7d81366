package wal

import (
	"errors"
	"fmt"
	"io"
	"path"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/vfs"
)

const lockName = "LOCK"

// Exists reports whether dir contains a log, even a damaged one: a superblock, or a segment with at
// least one batch. Create fails if a log exists.
func Exists(fs vfs.FS, dir string) (bool, error) {
	fs = orOS(fs)
	names, err := fs.List(dir)
	if errors.Is(err, vfs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("wal: %w", err)
	}
	if slices.Contains(names, superName) {
		return true, nil
	}
	s := &layout{fs: fs, dir: dir}
	err = s.noSuperError(names, true)
	switch {
	case errors.Is(err, ErrNew):
		return false, nil
	case errors.Is(err, ErrHardStateLost):
		return true, nil
	}
	return false, err
}

// Create durably initializes a new log in o.Dir, and creates the directory if necessary. It returns
// [ErrExists] if the directory already contains a log. Call [Open] next, which creates the first segment.
//
// The log starts after initial.Last, which is zero unless the member is restored from a backup.
// initial.Config is the configuration that all members start with. Without Raft, pass zero values for
// id and initial. Create returns [ErrInvalid] if the configuration is malformed, exceeds [ConfigurationBytesMax], or is
// from an entry after initial.Last.
func Create(o Options, id Identity, initial raft.SnapshotMeta) (err error) {
	o, err = o.withDefaults()
	if err != nil {
		return err
	}
	if err := o.FS.MkdirAll(o.Dir); err != nil {
		return fmt.Errorf("wal: %w", err)
	}
	lock, err := Lock(o.FS, o.Dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	if exists, err := Exists(o.FS, o.Dir); err != nil || exists {
		if err == nil {
			err = fmt.Errorf("%w: %s", ErrExists, o.Dir)
		}
		return err
	}
	if err := verifySnapshot(initial); err != nil {
		return err
	}
	s := superblock{version: 1, id: id, start: 1, snapshot: initial, active: initial.Config}
	if err := createSuper(o.FS, o.Dir, s); err != nil {
		return fmt.Errorf("wal: create superblock: %w", err)
	}
	return nil
}

// Lock prevents the log in dir from being opened until the returned Closer is closed. Lock fails with
// [vfs.ErrLocked] if the log is already open or locked.
func Lock(fs vfs.FS, dir string) (io.Closer, error) {
	fs = orOS(fs)
	lock, err := fs.Lock(path.Join(dir, lockName))
	if err != nil {
		return nil, fmt.Errorf("wal: lock %s: %w", dir, err)
	}
	return lock, nil
}

// IsName reports whether name is the name of one of a log's files, other than LOCK.
func IsName(name string) bool {
	for _, suffix := range [...]string{segmentSuffix, spareSuffix, newSuffix} {
		if _, ok := parseName(name, suffix); ok {
			return true
		}
	}
	return name == superName || name == superTmpName
}

// Open locks the directory, recovers the log, and prepares it for appending. All state that Open
// returns is durable, including any data that it found only in the page cache.
//
// Open returns [ErrNew] if the directory contains no log, and [vfs.ErrLocked] if the log is already
// open. It can also return [ErrCorrupt] (as a *[CorruptError]), [ErrHardStateLost], [ErrVersion],
// [ErrNoSpace] or an I/O error. A failed Open doesn't change what a later Open recovers, except that it
// may have erased a superblock version of which it could read no intact copy.
func Open(o Options) (*Log, *Recovered, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, nil, err
	}
	lock, err := Lock(o.FS, o.Dir)
	if errors.Is(err, vfs.ErrNotExist) {
		return nil, nil, fmt.Errorf("%w: %s", ErrNew, o.Dir)
	}
	if err != nil {
		return nil, nil, err
	}
	l, rec, err := open(o)
	if err != nil {
		if l != nil {
			l.release()
		}
		return nil, nil, errors.Join(err, lock.Close())
	}
	l.lock = lock
	return l, rec, nil
}

// replayLog reads and replays the log in dir without modifying any file. If the error is a
// *[CorruptError], the returned replay is still valid, and describes the surviving entries.
func replayLog(fs vfs.FS, dir string, segmentBytes int64) (*replay, error) {
	return replayWith(Options{FS: fs, Dir: dir, SegmentBytes: segmentBytes})
}

func replayWith(o Options) (*replay, error) {
	s, err := readLayout(o.FS, o.Dir)
	if err != nil {
		return nil, err
	}
	r := &replay{layout: s, segmentBlocks: uint32(o.SegmentBytes / blockBytes), runTask: o.Run}
	return r, r.run()
}

func open(o Options) (*Log, *Recovered, error) {
	r, err := replayWith(o)
	if err != nil {
		return nil, nil, err
	}
	l := newLog(o, r)
	if err := l.openFiles(r); err != nil {
		return l, nil, err
	}
	tail, err := l.readTail(o.TailBytes)
	if err != nil {
		return l, nil, err
	}
	if err := l.startAfterRecovery(r, l.readAll); err != nil {
		return l, nil, err
	}
	st := &l.state
	return l, &Recovered{
		Identity: l.super.id, Boot: l.super.boot, HardState: st.hard, Snapshot: st.snapshot,
		First: st.first(), Last: st.last.Index, Prev: st.prev,
		Terms: append([]raft.EntryID(nil), st.terms...), Configs: append([]raft.ConfigAt(nil), st.configs...),
		Tail: tail, Peers: l.super.peers, Active: r.super.active, Torn: r.torn, Damage: r.damage,
	}, nil
}

func newLog(o Options, r *replay) *Log {
	return &Log{
		o:      o,
		dir:    segmentDir{fs: o.FS, path: o.Dir, owner: r.super.id},
		state:  r.state,
		super:  *r.super,
		seqMax: r.seqMax,
		spares: r.spares,
		chain:  r.tail.chain,
	}
}

// openFiles opens the superblock file, rewrites any damaged or outdated copy of the newest superblock,
// erases any torn copy of a later version, and opens the log's segments.
func (l *Log) openFiles(r *replay) (err error) {
	if l.superFile, err = l.o.FS.Open(path.Join(l.o.Dir, superName)); err != nil {
		return fmt.Errorf("wal: %w", err)
	}
	if err := repairSuper(l.superFile, &l.super, append(r.badSuperBlocks, r.staleSuperBlocks...)...); err != nil {
		return fmt.Errorf("wal: repair superblock: %w", err)
	}
	if err := eraseTornSuper(l.superFile, &l.super, r.badSuperBlocks); err != nil {
		return fmt.Errorf("wal: erase torn superblock: %w", err)
	}
	return l.openSegments(r)
}

// openSegments opens the log's segment files, except missing ones.
func (l *Log) openSegments(r *replay) error {
	for _, seg := range r.segments {
		if seg.missing {
			continue // replay has already recorded any needed entries as lost
		}
		f, err := l.o.FS.Open(r.path(seg.seq))
		if err != nil {
			return fmt.Errorf("wal: %w", err)
		}
		s := segment{seq: seg.seq, salt: seg.salt, file: f, base: unknownBase, end: max(seg.end, seg.intactEnd)}
		if seg.open != nil {
			s.base = seg.open.prev.Index
		}
		l.segments = append(l.segments, s)
	}
	return nil
}

// startAfterRecovery makes the recovered state durable (docs/reference/log-format.md, recovery step 8). The newest
// recovered batches may exist only in the page cache, so they are rewritten as the first batch of a new segment
// (see [unprovenTail]). Once that batch is synced, the superblock is written with the next boot number. The
// read callback returns the log's entries in [from, to].
func (l *Log) startAfterRecovery(r *replay, read func(from, to raft.Index) ([]raft.Entry, error)) error {
	b := r.buildOpenBatch()
	if b.kind != KindMark {
		entries, err := read(b.prev.Index+1, l.state.last.Index)
		if err != nil {
			return err
		}
		b.entries = entries
	}
	l.durable.At = r.base
	if err := l.reusePreallocated(r); err != nil {
		return err
	}
	if err := l.startSegment(b, 0); err != nil {
		return err
	}
	l.super.boot++
	l.boot = l.super.boot
	s := l.nextSuper()
	if err := writeSuper(l.superFile, s); err != nil {
		return fmt.Errorf("wal: write superblock: %w", err)
	}
	l.retireUnlinked(r)
	l.superWritten(s)
	return nil
}

// reusePreallocated renames the newest preallocated but unused segment file to a spare, unless a spare already
// exists. Open can then create its new segment from that file, even if the disk is full.
//
// Recovery has ignored the file, so its contents don't matter. The spare's name keeps the segment number, so
// that the number is not reused. The rename needs no sync, because a later recovery has the same result with
// either name.
func (l *Log) reusePreallocated(r *replay) error {
	if len(l.spares) > 0 || len(r.segments) == 0 || len(r.unlinked) == 0 {
		return nil
	}
	last := len(r.unlinked) - 1
	seq := r.unlinked[last]
	if seq < r.segments[len(r.segments)-1].seq {
		return nil // an older segment, on which the log on disk may still depend
	}
	if err := l.o.FS.Rename(r.path(seq), path.Join(l.o.Dir, spareName(seq))); err != nil {
		return fmt.Errorf("wal: recycle segment %d: %w", seq, err)
	}
	l.spares = append(l.spares, spareName(seq))
	r.unlinked = r.unlinked[:last]
	return nil
}

// retireUnlinked queues for recycling the segment files that are not part of the log after recovery:
// those that recovery ignored, and those whose contents it rewrote in the new segment.
func (l *Log) retireUnlinked(r *replay) {
	reach := r.base.Seq
	l.retired = append(l.retired, r.unlinked...)
	for len(l.segments) > 1 {
		i := len(l.segments) - 2
		if l.segments[i].seq <= reach {
			break
		}
		l.retire(i, i+1)
	}
}
