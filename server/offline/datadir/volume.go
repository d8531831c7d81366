package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
)

// mountTable is the file that lists this process's mounts on Linux; see proc_pid_mountinfo(5).
var mountTable = "/proc/self/mountinfo"

// FolderElsewhere reports whether the member folder is a mount point, or a symbolic link that leaves
// the data directory. A volume there holds all of etcd's data, but none of Holdfast's.
func (d Dirs) FolderElsewhere() bool {
	if _, err := os.Lstat(d.Folder()); err != nil {
		return false
	}
	data, err := realPath(d.Data)
	if err != nil {
		return false
	}
	folder, err := realPath(d.Folder())
	if err != nil {
		return os.IsNotExist(err) // a link to a volume that is not mounted
	}
	inside, err := filepath.Rel(data, folder)
	return err != nil || !filepath.IsLocal(inside) || isMountPoint(folder)
}

// WALInFolder reports whether the WAL's directory is in the member folder, as with --wal-dir=DIR/member/wal.
func (d Dirs) WALInFolder() bool {
	for _, resolve := range []func(string) (string, error){filepath.Abs, realPath} {
		folder, folderErr := resolve(d.Folder())
		wal, walErr := resolve(d.WAL)
		inside, err := filepath.Rel(folder, wal)
		if errors.Join(folderErr, walErr, err) == nil && filepath.IsLocal(inside) {
			return true
		}
	}
	return false
}

func realPath(name string) (string, error) {
	absolute, err := filepath.Abs(name)
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(absolute)
}

var mountEscaper = strings.NewReplacer(" ", `\040`, "\t", `\011`, "\n", `\012`, `\`, `\134`)

// isMountPoint reads the mount table, because a bind mount may have the device number of its parent.
func isMountPoint(dir string) bool {
	const mountPointField = 4
	table, _ := os.ReadFile(mountTable) // other systems have no such file
	for line := range strings.Lines(string(table)) {
		if fields := strings.Split(line, " "); len(fields) > mountPointField && fields[mountPointField] == mountEscaper.Replace(dir) {
			return true
		}
	}
	return false
}
