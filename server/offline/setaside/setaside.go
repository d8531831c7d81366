// Package setaside finds and deletes the old data that recovery keeps in a member's directories.
//
// A rejoin moves old data to set-aside/N, and the recover and restore commands move old data to
// before-recovery/N. The folder "member" and the WAL directory each hold a part under the same
// name. A member never reads these directories again, so they can be deleted while it runs.
package setaside

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/wal"
)

// Names in a data directory. They are part of the stored format.
const (
	rejoinDir  = "set-aside"
	replaceDir = "before-recovery"
	// replaceNote exists while recover or restore moves data.
	replaceNote = "recovery.json"
)

// Copy is the data that was set aside on one occasion.
type Copy struct {
	// Name is relative to the data directory and to the WAL directory, such as "set-aside/1".
	Name string `json:"name"`
	// Paths are the directories that hold the parts of the copy, the WAL's last.
	Paths []string `json:"paths"`
	Bytes int64    `json:"bytes"`
	// Modified is the time of the last write to any file of the copy.
	Modified time.Time `json:"modified"`
}

// List returns the copies in a member's directories, ordered by name. dataDir has the snapshots, and walDir may be empty.
func List(dataDir, walDir string) ([]Copy, error) {
	var copies []Copy
	for _, root := range roots(dataDir, walDir) {
		names, err := namesIn(root)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			i := slices.IndexFunc(copies, func(c Copy) bool { return c.Name == name })
			if i < 0 {
				i, copies = len(copies), append(copies, Copy{Name: name})
			}
			if err := copies[i].addPart(filepath.Join(root, name)); err != nil {
				return nil, err
			}
		}
	}
	slices.SortFunc(copies, func(a, b Copy) int {
		return cmp.Or(cmp.Compare(filepath.Dir(a.Name), filepath.Dir(b.Name)), cmp.Compare(len(a.Name), len(b.Name)), cmp.Compare(a.Name, b.Name))
	})
	return slices.DeleteFunc(copies, func(c Copy) bool { return c.Bytes == 0 }), nil
}

// HasWAL reports whether dir holds a readable WAL. Snapshots of an abandoned history are set aside without a WAL.
func HasWAL(dir string) bool {
	exists, err := wal.Exists(disk.ReadOnly{}, dir)
	return err == nil && exists
}

// TotalBytes adds up the sizes of copies.
func TotalBytes(copies []Copy) (total int64) {
	for _, c := range copies {
		total += c.Bytes
	}
	return total
}

// roots returns the distinct directories of a member. The subdirectory "wal" has parts from starts without --wal-dir.
func roots(dataDir, walDir string) (distinct []string) {
	var seen []os.FileInfo
	for _, dir := range []string{dataDir, filepath.Join(dataDir, "wal"), walDir} {
		info, _ := os.Stat(dir) // the caller's next read reports any error
		if dir != "" && !slices.ContainsFunc(seen, func(other os.FileInfo) bool { return os.SameFile(info, other) }) {
			distinct, seen = append(distinct, dir), append(seen, info)
		}
	}
	return distinct
}

// namesIn lists the copies under root. before-recovery/N may contain an earlier set-aside.
func namesIn(root string) ([]string, error) {
	names, err := numbered(root, replaceDir)
	if err != nil {
		return nil, err
	}
	for _, parent := range append([]string{""}, names...) {
		more, err := numbered(root, filepath.Join(parent, rejoinDir))
		if err != nil {
			return nil, err
		}
		names = append(names, more...)
	}
	return names, nil
}

// numbered lists the numbered directories in root/dir. Symbolic links are not copies.
func numbered(root, dir string) (names []string, err error) {
	entries, err := os.ReadDir(filepath.Join(root, dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if e.IsDir() && isNumber(e.Name()) {
			names = append(names, filepath.Join(dir, e.Name()))
		}
	}
	return names, err
}

func isNumber(name string) bool {
	_, err := strconv.ParseUint(name, 10, 64)
	return err == nil
}

func (c *Copy) addPart(dir string) error {
	c.Paths = append(c.Paths, dir)
	return filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = e.Info()
		}
		switch {
		case errors.Is(err, fs.ErrNotExist): // deleted concurrently
		case err != nil:
			return err
		case e.IsDir() && path == filepath.Join(dir, rejoinDir):
			return filepath.SkipDir
		case !e.IsDir():
			c.Bytes += info.Size()
			if info.ModTime().After(c.Modified) {
				c.Modified = info.ModTime()
			}
		}
		return nil
	})
}

// Split separates the path of a copy into the member's directory and the copy's name. The name
// is empty if path is not that of a copy.
func Split(path string) (root, name string) {
	root = filepath.Clean(path)
	for {
		parent := filepath.Dir(root)
		kind, number := filepath.Base(parent), filepath.Base(root)
		if !isNumber(number) || kind != rejoinDir && kind != replaceDir {
			return root, name
		}
		root, name = filepath.Dir(parent), filepath.Join(kind, number, name)
	}
}

// Delete removes copies that List returned. Delete removes nothing if one of the copies has
// changed since then or is open as a member's data directory.
func Delete(dataDir, walDir string, copies []Copy) error {
	if _, err := os.Stat(filepath.Join(dataDir, replaceNote)); err == nil {
		return fmt.Errorf("a recover or restore command has not finished moving the data in %s: start the member, which completes the move, and try again", dataDir)
	}
	current, err := List(dataDir, walDir)
	if err != nil {
		return err
	}
	var paths []string
	for _, c := range copies {
		if !slices.ContainsFunc(current, c.equal) {
			return fmt.Errorf("%s has changed since it was listed: nothing was deleted; try again", c.Name)
		}
		paths = append(paths, c.Paths...)
	}
	for _, path := range paths {
		lock, err := wal.Lock(disk.ReadOnly{}, path)
		if errors.Is(err, disk.ErrLocked) {
			return fmt.Errorf("a process has %s open as its data directory: stop that process first", path)
		}
		if err != nil {
			return err
		}
		defer lock.Close()
	}
	for _, path := range paths {
		if err := removePart(path); err != nil {
			return err
		}
	}
	return nil
}

func (c Copy) equal(other Copy) bool {
	return slices.Equal(c.Paths, other.Paths) && c.Bytes == other.Bytes && c.Modified.Equal(other.Modified)
}

// removePart deletes the content of dir, except for nested copies. The empty directory stays,
// so that its number is never used again: released members derive the next number from the
// count of directories, and after a gap would move data over another copy.
func removePart(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.IsDir() && e.Name() == rejoinDir {
			continue
		}
		if err := os.RemoveAll(filepath.Join(dir, e.Name())); err != nil {
			return err
		}
	}
	return disk.OS{}.SyncDir(dir)
}
