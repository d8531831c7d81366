package backup

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"syscall"

	"github.com/holdfast-db/holdfast/internal/disk/durable"
)

// keepOwner transfers the files that root has created in a member's directories to the directories' owner, who couldn't
// start the member otherwise. Files of other users, and files with another hard link, keep their owners.
func keepOwner(dirs ...string) (err error) {
	if os.Geteuid() != 0 {
		return nil
	}
	for _, dir := range dirs {
		if dir != "" {
			err = errors.Join(err, giveToOwner(dir))
		}
	}
	return err
}

func giveToOwner(dir string) error {
	root, err := os.OpenRoot(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // the command has made nothing
	}
	if err != nil {
		return err
	}
	defer root.Close()
	top, err := root.Stat(".")
	if err != nil {
		return err
	}
	owner := top.Sys().(*syscall.Stat_t)
	if owner.Uid == 0 {
		return nil
	}
	return fs.WalkDir(root.FS(), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if name == "lost+found" { // the file system's
			return fs.SkipDir
		}
		info, err := root.Lstat(name)
		if err != nil {
			return err
		}
		if own := info.Sys().(*syscall.Stat_t); own.Uid != 0 || !entry.IsDir() && own.Nlink != 1 {
			return nil
		}
		if err := root.Lchown(name, int(owner.Uid), int(owner.Gid)); err != nil {
			return err
		}
		if !entry.IsDir() && !entry.Type().IsRegular() {
			name = path.Dir(name) // a symbolic link or a socket can't be opened
		}
		return syncIn(root, name)
	})
}

func syncIn(root *os.Root, name string) error {
	f, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	return errors.Join(durable.Sync(f), f.Close())
}
