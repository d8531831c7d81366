package driver

import (
	"os"
	"path/filepath"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/periodic"
	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/wal"
)

// diskSpaceInterval is how often a member measures the disk space that it can use.
const diskSpaceInterval = 5 * time.Second

// watchDiskSpace calls reportDiskSpace periodically, until the member halts.
func (m *Member) watchDiskSpace() {
	for {
		select {
		case <-m.driver.stop:
			return
		case <-periodic.Next(diskSpaceInterval):
			m.reportDiskSpace()
		}
	}
}

// reportDiskSpace tells the replica how much disk space it can use. The replica fits its WAL and snapshots into
// that space.
func (m *Member) reportDiskSpace() {
	if m.set.Seams.FS == nil {
		m.driver.post(replica.DiskSpaceEvent{Bytes: diskSpace(m.set.MemberDir, m.set.WALDir, m.freeSpace.bytes)})
	}
}

// freeSpace filters the free space that a file system reports. Some file systems always report none, or an impossible
// amount.
type freeSpace struct {
	measure func(dir string) (int64, bool) // nil means platform.FreeBytes
	seen    bool                           // the file system has reported some free space
}

// freeBytesMax is an exbibyte.
const freeBytesMax = 1 << 60

func (f *freeSpace) bytes(dir string) (free int64, known bool) {
	if f.measure == nil {
		f.measure = platform.FreeBytes
	}
	free, known = f.measure(dir)
	if !known || free < 0 {
		return 0, false
	}
	f.seen = f.seen || free > 0
	return min(free, freeBytesMax), f.seen
}

// diskSpace returns the bytes that the member's WAL and snapshots can occupy: their current size plus the free space
// of the WAL's file system. It returns 0 if the free space is unknown. Space taken by other files, including old data
// that a recovery has set aside, is not available to the member.
//
// The sum is usable even if the snapshots are on another file system. The replica subtracts the space for snapshots
// from it, and uses the remainder only to size the WAL.
func diskSpace(dataDir, logDir string, freeBytes func(string) (int64, bool)) int64 {
	free, known := freeBytes(logDir)
	if !known {
		return 0
	}
	anyName := func(string) bool { return true }
	return free + fileBytes(logDir, wal.IsName) + fileBytes(filepath.Join(dataDir, replica.SnapshotDir), anyName)
}

// fileBytes returns the total size of the files in dir whose names match. It skips files that it can't examine, which
// errs on the side of less space.
func fileBytes(dir string, match func(name string) bool) (bytes int64) {
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		if !match(entry.Name()) {
			continue
		}
		if info, err := entry.Info(); err == nil && info.Mode().IsRegular() {
			bytes += info.Size()
		}
	}
	return bytes
}
