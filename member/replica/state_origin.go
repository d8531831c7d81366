package replica

import (
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/vfs"
)

// A state that was loaded from a peer's snapshot inherits any errors in that peer's state, and two
// members that share a wrong state would outvote a correct third member. An empty marker file in the
// snapshot directory therefore records, in its name, the index up to which the state was copied. The
// file is deleted once members that computed the state independently have confirmed it (CompareStates).

const copiedPrefix = "copied-"

func copiedName(last raft.Index) string { return fmt.Sprintf("%s%016x", copiedPrefix, uint64(last)) }

// MarkCopied durably records that the state up to the given index is copied from a peer. It must be called before the
// peer's snapshot is used.
func MarkCopied(fs vfs.FS, dir string, last raft.Index) error {
	fs = orOS(fs)
	dir = path.Join(dir, SnapshotDir)
	f, err := fs.Create(path.Join(dir, copiedName(last)))
	if errors.Is(err, vfs.ErrExist) {
		return fs.SyncDir(dir) // an earlier process may have been killed before its sync
	}
	if err != nil {
		return fmt.Errorf("replica: record that the state was copied from a peer: %w", err)
	}
	return errors.Join(f.Close(), fs.SyncDir(dir))
}

// Copied returns the index up to which the state in dir was copied from a peer ([MarkCopied]) and not yet verified
// against other members ([Confirm]). It returns 0 if there is no such index.
func Copied(fs vfs.FS, dir string) (last raft.Index, err error) {
	fs = orOS(fs)
	err = eachCopied(fs, dir, func(_ string, at raft.Index) error { last = max(last, at); return nil })
	return last, err
}

// Confirm records that other members have independently computed the same state as this member, up to the given
// index. It deletes the marker files that [MarkCopied] created for that index or a lower one. The deletion isn't
// synced: if a power loss undoes it, the next call repeats it.
func Confirm(fs vfs.FS, dir string, at raft.Index) error {
	fs = orOS(fs)
	return eachCopied(fs, dir, func(name string, last raft.Index) error {
		if last > at {
			return nil
		}
		return fs.Remove(name)
	})
}

func eachCopied(fs vfs.FS, dir string, do func(name string, last raft.Index) error) error {
	dir = path.Join(dir, SnapshotDir)
	names, err := fs.List(dir)
	if err != nil && !errors.Is(err, vfs.ErrNotExist) {
		return err
	}
	for _, name := range names {
		var last raft.Index
		if number, ours := strings.CutPrefix(name, copiedPrefix); !ours {
			continue
		} else if _, err := fmt.Sscanf(number, "%x", &last); err != nil {
			continue
		}
		if err := do(path.Join(dir, name), last); err != nil {
			return err
		}
	}
	return nil
}
