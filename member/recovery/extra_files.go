package recovery

import (
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/internal/asidedir"
)

// ExtraFile is a file or subdirectory in a member's directories that is not part of its current data.
type ExtraFile struct {
	Path string `json:"path"`
	What string `json:"what"` // a description for operators, including when the file is removed
}

// ListExtraFiles lists the extra files in a stopped member's directories: old data that was set aside, and
// files that record an operation in progress.
func ListExtraFiles(fs disk.FS, dirs ...string) (list []ExtraFile, err error) {
	for _, dir := range dirs {
		names, err := fs.List(dir)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			found, err := describeExtraFile(fs, dir, name)
			if err != nil {
				return nil, err
			}
			list = append(list, found...)
		}
	}
	return list, nil
}

func describeExtraFile(fs disk.FS, dir, name string) ([]ExtraFile, error) {
	at := path.Join(dir, name)
	switch {
	case name == asidedir.Name:
		return listNumbered(fs, at, "this member's old data; kept until `holdfast set-aside delete` removes it")
	case name == replacedDir:
		return listNumbered(fs, at, "data from before a reset, `holdfast recover` or `restore`; kept until `holdfast set-aside delete` removes it")
	case strings.HasPrefix(name, "etcd-"):
		return []ExtraFile{{at, "etcd's files from before the import; remove the directory once you won't return to etcd"}}, nil
	case name == preparedDir:
		return []ExtraFile{{at, "incomplete data from an interrupted `holdfast recover` or `restore`; the next run of either command removes it"}}, nil
	case name == replacementFile:
		return []ExtraFile{{at, "`holdfast recover` or `restore` was interrupted while replacing the data; the next start completes the replacement"}}, nil
	case name == readmissionFile:
		return describeReadmission(fs, at)
	case name == forcedFile:
		return []ExtraFile{{at, "records the values of --force-failover-id, whether the last start had --force-new-cluster, and whether a forced start was refused; the member ignores a repeated value, and ignores the flag until it has started without the flag"}}, nil
	case name == supersededFile:
		return []ExtraFile{{at, "a cluster with a different history lists this sole voter, which does not serve clients until you run `holdfast recover`"}}, nil
	case name == divergenceFile:
		return []ExtraFile{{at, "counts how often this member's state has diverged from the majority's; removed after a day without divergence"}}, nil
	case (strings.HasPrefix(name, "backup-") || strings.HasPrefix(name, "import-")) && strings.HasSuffix(name, ".tmp"):
		return []ExtraFile{{at, "left by an interrupted backup or import; remove it"}}, nil
	}
	return nil, nil
}

func listNumbered(fs disk.FS, dir, what string) (list []ExtraFile, err error) {
	names, err := fs.List(dir)
	for _, name := range names {
		list = append(list, ExtraFile{path.Join(dir, name), what})
	}
	return list, err
}

func describeReadmission(fs disk.FS, name string) ([]ExtraFile, error) {
	var r readmission
	found, err := LoadNote(fs, name, &r)
	switch {
	case errors.Is(err, ErrDamagedNote):
		return []ExtraFile{{name, err.Error()}}, nil
	case err != nil || !found:
		return nil, err
	case r.Accepted:
		return []ExtraFile{{name, fmt.Sprintf("cluster %s expects this member with a new WAL; the next start sets this data aside and creates that WAL", hex(r.Cluster))}}, nil
	}
	return []ExtraFile{{name, "this member is waiting to rejoin its cluster; the next start resumes the rejoin"}}, nil
}
