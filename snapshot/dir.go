package snapshot

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/vfs"
)

// Options configure a Dir. Only Path is required.
type Options struct {
	// FS is the file system; nil means [vfs.OS].
	FS vfs.FS
	// Path is the directory that holds the snapshots.
	Path string
	// Cluster is a cluster ID that is stored in each snapshot. A snapshot with a different ID is
	// refused with ErrForeign, unless AnyCluster is set.
	Cluster    uint64
	AnyCluster bool
	// FileBytesMax and RawBytesMax limit the size on disk and the decompressed size of a snapshot
	// that is written, received or read; 0 means 1 TiB.
	FileBytesMax int64
	RawBytesMax  int64
	// Benches is a pool of compressors and buffers for Writers; nil gives the Dir its own pool.
	Benches *Benches
}

const defaultBytesMax = 1 << 40

// Dir is a directory of snapshots. A snapshot is identified by the index and term of the last log
// entry that it covers. The directory contains these files, with numbers as 16 hexadecimal digits:
//
//	INDEX-TERM.snap          a complete snapshot
//	INDEX-TERM.snap.tmp      a snapshot being written; OpenDir deletes it
//	INDEX-TERM-DIGEST.part   a snapshot being received; the transfer can be resumed
//
// File names are always built from numbers, never taken from the network. One goroutine may write
// snapshots while other goroutines read them.
type Dir struct {
	options Options
	fs      vfs.FS

	writers *writers // a pointer, so that a Dir stays comparable
	// synced is true once this Dir has synced the directory. Until then, a snapshot's name may not be durable, because
	// an earlier process may have ended between the rename and the sync.
	synced *atomic.Bool
}

// writers tracks a directory's unfinished snapshots. Only the writing goroutine uses it.
type writers struct {
	owners  map[string]uint64 // by the snapshot's path, the number of the Writer that owns the temporary file
	started uint64            // the number of Writers that have started
}

// Info describes a snapshot file.
type Info struct {
	Last raft.EntryID
	Size int64 // file size in bytes
}

// Name returns the name of the file within its directory.
func (i Info) Name() string { return snapName(i.Last) }

const (
	snapSuffix = ".snap"
	tempSuffix = ".tmp"
	partSuffix = ".part"
)

func snapName(last raft.EntryID) string {
	return fmt.Sprintf("%016x-%016x%s", uint64(last.Index), uint64(last.Term), snapSuffix)
}

func partName(last raft.EntryID, digest uint64) string {
	return fmt.Sprintf("%016x-%016x-%016x%s", uint64(last.Index), uint64(last.Term), digest, partSuffix)
}

// FileName returns the name of a snapshot's file in its directory.
func FileName(last raft.EntryID) string { return snapName(last) }

// IsName reports whether name is the file name of a complete snapshot.
func IsName(name string) bool {
	_, ok := parseSnap(name)
	return ok
}

// IsUnfinished reports whether name is the file name of a snapshot that is being written or received.
func IsUnfinished(name string) bool {
	_, received := parsePart(name)
	return received || strings.HasSuffix(name, snapSuffix+tempSuffix)
}

// parseSnap is the inverse of snapName.
func parseSnap(name string) (last raft.EntryID, ok bool) {
	var index, term uint64
	ok = parseName(name, snapSuffix, &index, &term)
	return raft.EntryID{Index: raft.Index(index), Term: raft.Term(term)}, ok
}

// parsePart is the inverse of partName.
func parsePart(name string) (last raft.EntryID, ok bool) {
	var index, term, digest uint64
	ok = parseName(name, partSuffix, &index, &term, &digest)
	return raft.EntryID{Index: raft.Index(index), Term: raft.Term(term)}, ok
}

// parseName parses a file name that consists of dash-separated numbers followed by the given suffix. Each
// number has 16 lower-case hexadecimal digits.
func parseName(name, suffix string, numbers ...*uint64) bool {
	hex, ok := strings.CutSuffix(name, suffix)
	if !ok || strings.ToLower(hex) != hex {
		return false
	}
	for i, n := range numbers {
		part, rest, more := strings.Cut(hex, "-")
		v, err := strconv.ParseUint(part, 16, 64)
		if err != nil || len(part) != 16 || more != (i < len(numbers)-1) {
			return false
		}
		*n, hex = v, rest
	}
	return true
}

// OpenDir opens a snapshot directory, and creates it if necessary. It deletes the temporary files of
// interrupted Writers.
func OpenDir(o Options) (*Dir, error) {
	if o.Path == "" {
		return nil, errors.New("snapshot: Options.Path is empty; set it to the snapshot directory")
	}
	o.FS = orOS(o.FS)
	if o.FileBytesMax == 0 {
		o.FileBytesMax = defaultBytesMax
	}
	if o.RawBytesMax == 0 {
		o.RawBytesMax = defaultBytesMax
	}
	if o.Benches == nil {
		o.Benches = new(Benches)
	}
	d := &Dir{options: o, fs: o.FS, writers: &writers{owners: map[string]uint64{}}, synced: new(atomic.Bool)}
	if err := d.fs.MkdirAll(o.Path); err != nil {
		return nil, fmt.Errorf("snapshot: make directory: %w", err)
	}
	names, err := d.fs.List(o.Path)
	if err != nil {
		return nil, fmt.Errorf("snapshot: list directory: %w", err)
	}
	for _, name := range names {
		if strings.HasSuffix(name, snapSuffix+tempSuffix) {
			if err := d.remove(name); err != nil {
				return nil, err
			}
		}
	}
	return d, nil
}

func (d *Dir) path(name string) string { return path.Join(d.options.Path, name) }

func (d *Dir) remove(name string) error {
	if err := d.fs.Remove(d.path(name)); err != nil && !errors.Is(err, vfs.ErrNotExist) {
		return fmt.Errorf("snapshot: remove: %w", err)
	}
	return nil
}

// checkSize returns [ErrTooLarge] if Open would refuse the file with this footer for its size.
func (d *Dir) checkSize(f *footer) error {
	switch o := &d.options; {
	case int64(f.size) > o.FileBytesMax:
		return fmt.Errorf("%w: the file has %d bytes, and the limit is %d; raise Options.FileBytesMax", ErrTooLarge, f.size, o.FileBytesMax)
	case f.rawExceeds(o.RawBytesMax):
		return fmt.Errorf("%w: the file decompresses to more than %d bytes; raise Options.RawBytesMax", ErrTooLarge, o.RawBytesMax)
	}
	return nil
}

// List returns the snapshots, oldest first. It ignores files with other names.
func (d *Dir) List() ([]Info, error) {
	names, err := d.fs.List(d.options.Path)
	if err != nil {
		return nil, fmt.Errorf("snapshot: list directory: %w", err)
	}
	var list []Info
	for _, name := range names {
		last, ok := parseSnap(name)
		if !ok {
			continue
		}
		size, err := d.size(name)
		if err != nil {
			return nil, err
		}
		list = append(list, Info{Last: last, Size: size})
	}
	slices.SortFunc(list, func(a, b Info) int {
		return cmp.Or(cmp.Compare(a.Last.Index, b.Last.Index), cmp.Compare(a.Last.Term, b.Last.Term))
	})
	return list, nil
}

func (d *Dir) size(name string) (int64, error) {
	f, err := d.fs.Open(d.path(name))
	if err != nil {
		return 0, fmt.Errorf("snapshot: open: %w", err)
	}
	size, err := f.Size()
	closeErr := f.Close()
	if err == nil {
		err = closeErr
	}
	if err != nil {
		return 0, fmt.Errorf("snapshot: size of %s: %w", d.path(name), err)
	}
	return size, nil
}

// Remove deletes a snapshot. It returns nil if the snapshot doesn't exist.
func (d *Dir) Remove(last raft.EntryID) error { return d.remove(snapName(last)) }

// Retain deletes every snapshot with an index below newest.Index, except the one identified by `oldest`, which
// need not exist. To keep no older snapshot, pass oldest == newest. If there is no snapshot for `newest`,
// Retain deletes nothing and returns [ErrMissing]. Index 0 is exempt from this check, because it needs no file.
//
// The snapshot for `newest` is durable before another snapshot is deleted, even if an earlier process wrote it.
//
// Retain also deletes partially received snapshots with an index up to newest.Index. The Receiver of such a
// snapshot fails, in Finish at the latest.
func (d *Dir) Retain(oldest, newest raft.EntryID) error {
	list, err := d.List()
	if err != nil {
		return err
	}
	if newest.Index > 0 && !slices.ContainsFunc(list, func(info Info) bool { return info.Last == newest }) {
		return fmt.Errorf("%w: %s (index %d, term %d); no file was deleted", ErrMissing, d.path(snapName(newest)), newest.Index, newest.Term)
	}
	obsolete := slices.DeleteFunc(list, func(info Info) bool { return info.Last.Index >= newest.Index || info.Last == oldest })
	if err := d.removeSnapshots(obsolete); err != nil {
		return err
	}
	if err := d.removeParts(newest.Index); err != nil {
		return err
	}
	if err := d.fs.SyncDir(d.options.Path); err != nil {
		return fmt.Errorf("snapshot: sync directory: %w", err)
	}
	d.synced.Store(true)
	return nil
}

// removeSnapshots deletes snapshots once the names of the others are durable. Otherwise a power loss could keep the
// deletions and undo an earlier rename, which would leave no snapshot.
func (d *Dir) removeSnapshots(list []Info) error {
	if len(list) > 0 && !d.synced.Load() {
		if err := d.fs.SyncDir(d.options.Path); err != nil {
			return fmt.Errorf("snapshot: sync directory: %w", err)
		}
	}
	for _, info := range list {
		if err := d.Remove(info.Last); err != nil {
			return err
		}
	}
	return nil
}

// removeParts deletes the partially received snapshots whose last index is at most upTo.
func (d *Dir) removeParts(upTo raft.Index) error {
	names, err := d.fs.List(d.options.Path)
	if err != nil {
		return fmt.Errorf("snapshot: list directory: %w", err)
	}
	for _, name := range names {
		if last, ok := parsePart(name); ok && last.Index <= upTo {
			if err := d.remove(name); err != nil {
				return err
			}
		}
	}
	return nil
}
