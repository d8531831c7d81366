package offline

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/server/settings"
)

const (
	// installMarkerFile exists beside the snapshots while an import or a restore is incomplete.
	installMarkerFile = "import-incomplete.json"
	// scratchDir holds the unpacked snapshot file.
	scratchDir = "import-copy.tmp"
)

type installMarker struct {
	Command string `json:"command"` // repeats the installation
}

func hasInstallMarker(fs disk.FS, dir string) (bool, error) {
	names, err := fs.List(dir)
	return slices.Contains(names, installMarkerFile), err
}

// writeInstallMarker needs no temporary file: a torn marker also prevents a start.
func writeInstallMarker(fs disk.FS, dir, command string) error {
	name := filepath.Join(dir, installMarkerFile)
	file, err := fs.Create(name)
	if errors.Is(err, disk.ErrExist) {
		file, err = fs.Open(name)
	}
	if err != nil {
		return err
	}
	if err = errors.Join(fs.SyncDir(dir), file.Truncate(0), json.NewEncoder(io.NewOffsetWriter(file, 0)).Encode(installMarker{command})); err == nil {
		err = file.SyncData()
	}
	return errors.Join(err, file.Close())
}

// markedCommand returns the command in the marker, or "" if the marker is missing or unreadable.
func markedCommand(fs disk.FS, dir string) string {
	file, err := fs.Open(filepath.Join(dir, installMarkerFile))
	if err != nil {
		return ""
	}
	defer file.Close()
	var marker installMarker
	if json.NewDecoder(io.NewSectionReader(file, 0, 1<<20)).Decode(&marker) != nil {
		return ""
	}
	return marker.Command
}

func removeInstallMarker(fs disk.FS, dir string) error {
	err := fs.Remove(filepath.Join(dir, installMarkerFile))
	if errors.Is(err, disk.ErrNotExist) {
		return nil
	}
	return errors.Join(err, fs.SyncDir(dir))
}

// scratchName also matches the numbered scratch directories of releases that wrote no marker.
var scratchName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^import-(copy|\d+)\.tmp$`) })

func removeScratch(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if scratchName().MatchString(e.Name()) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(dir, e.Name())))
		}
	}
	return err
}

// commandLine returns a shell command that performs the installation from any working directory.
func (in *installation) commandLine() string {
	if in.options.CommandLine != "" {
		return in.options.CommandLine
	}
	set, preset := in.set, settings.DefaultConfig()
	words := []string{"holdfast", in.command, shellPath(in.file), "--data-dir=" + shellPath(set.DataDir)}
	add := func(needed bool, flags string) {
		if needed {
			words = append(words, flags)
		}
	}
	if p := in.options.Point; p != nil {
		words = append(words, p.Flags)
	}
	add(set.WALFlag != "" && set.WALFlag != set.DataDir, "--wal-dir="+shellPath(set.WALFlag))
	add(set.Name != preset.Name, "--name="+reason.ShellWord(set.Name))
	add(set.InitialAdvertisePeerURLs != preset.InitialAdvertisePeerURLs, "--initial-advertise-peer-urls="+reason.ShellWord(set.InitialAdvertisePeerURLs))
	add(set.InitialCluster != "", "--initial-cluster="+reason.ShellWord(set.InitialCluster))
	add(set.InitialClusterToken != preset.InitialClusterToken, "--initial-cluster-token="+reason.ShellWord(set.InitialClusterToken))
	add(in.options.Unchecked, "--skip-hash-check")
	add(in.options.AllowFewerMembers, "--allow-fewer-members")
	add(in.options.AllowMissingWrites, "--allow-missing-writes")
	add(in.options.RaiseRevision > 0, fmt.Sprintf("--bump-revision=%d --mark-compacted", in.options.RaiseRevision))
	return strings.Join(words, " ")
}

func shellPath(name string) string {
	if absolute, err := filepath.Abs(name); err == nil {
		name = absolute
	}
	return reason.ShellWord(name)
}
