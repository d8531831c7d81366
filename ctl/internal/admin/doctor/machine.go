package doctor

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/health/latency"
	"github.com/holdfast-db/holdfast/internal/health/reason"
)

const (
	diskWrites   = 100
	diskPatience = 3 * time.Second
	freeMin      = 1 << 30 // a few segments of the log and a snapshot
)

// forbidden names a file in one of the directories that this user may not open, "" if there is none.
func forbidden(dirs ...string) string {
	for _, dir := range dirs {
		entries, _ := os.ReadDir(dir) // timeWrites has the reason, if there are none
		for _, e := range entries {
			f, err := os.Open(filepath.Join(dir, e.Name()))
			if errors.Is(err, os.ErrPermission) {
				return filepath.Join(dir, e.Name())
			}
			if err == nil {
				f.Close()
			}
		}
	}
	return ""
}

// volume returns one of the member's directories, which may be a mount point, or the data directory before the first start.
func (d *doctor) volume(dir string) string {
	if _, err := os.Stat(dir); err != nil {
		return d.dataDir()
	}
	return dir
}

func (d *doctor) checkDisk() {
	dir := cmp.Or(d.config.WALDir, d.dataDir())
	info, err := os.Stat(dir)
	if errors.Is(err, os.ErrNotExist) {
		d.add(levelWarning, "disk", dir+" doesn't exist yet", "the first start creates the directory; run doctor again afterwards. If the member already has data, pass its --data-dir or --config-file")
		return
	}
	if err != nil {
		d.add(levelProblem, "disk", err.Error(), "run doctor as the member's user")
		return
	}
	if disk.OpenToOthers(info) {
		d.add(levelWarning, "disk", "other users can access "+dir, "chmod 700 "+cli.Quoted(dir))
	}
	volume := d.volume(d.walDir())
	if free, ok := platform.FreeBytes(volume); ok && free < freeMin && free > 0 {
		d.add(levelWarning, "disk", fmt.Sprintf("%s free in %s", cli.BytesText(free), volume), "free some space: on a full disk the member refuses writes")
	}
	if file := forbidden(append(d.dirs().Place().List(), dir)...); file != "" {
		d.add(levelProblem, "disk", "this user cannot read "+file, "run doctor as the member's user. If you already do, the member can't start: chown -R USER "+cli.Quoted(dir))
	}
	switch syncs, err := timeWrites(volume); {
	case errors.Is(err, os.ErrPermission):
		d.add(levelProblem, "disk", err.Error(), "run doctor as the member's user. If you already do, the member can't write either")
	case errors.Is(err, disk.ErrNoSpace):
		d.add(levelProblem, "disk", "no space is left in "+dir, "free some space: until then the member refuses writes and can't start")
	case err != nil:
		d.add(levelProblem, "disk", err.Error(), "check the disk and the kernel log")
	case syncs.DiskIsSlow():
		d.add(levelWarning, "disk", fmt.Sprintf("slow disk: the p99 fsync latency is %s; the limit is %v", syncs.P99(), reason.SlowSync),
			"every client write waits for an fsync: move the WAL to a faster disk (--wal-dir), or keep other programs off this disk. holdfast bench fsync "+cli.Quoted(dir)+" gives details")
	default:
		d.add(levelOK, "disk", "the p99 fsync latency is "+syncs.P99(), "")
	}
}

// timeWrites writes and syncs blocks as the log does, and returns their latency.
func timeWrites(dir string) (syncs reason.Latency, err error) {
	name := filepath.Join(dir, fmt.Sprintf("doctor-%d.tmp", os.Getpid()))
	file, err := disk.OS{}.Create(name)
	if err != nil {
		return syncs, err
	}
	defer func() { err = errors.Join(err, file.Close(), os.Remove(name)) }()
	const block = 4096
	if err := errors.Join(file.Allocate(diskWrites*block), file.SyncData()); err != nil {
		return syncs, err
	}
	var times latency.Window
	content := make([]byte, block)
	began := time.Now()
	for n := int64(0); n < diskWrites && (n < reason.SlowSyncsMin || time.Since(began) < diskPatience); n++ {
		start := time.Now()
		_, err := file.WriteAt(content, n*block)
		if err = errors.Join(err, file.SyncData()); err != nil {
			return syncs, err
		}
		times.Add(time.Since(start))
	}
	return times.Summary(), nil
}
