package doctor

import (
	"cmp"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/health/capacity"
	"github.com/holdfast-db/holdfast/server"
)

var (
	memoryLimitLine = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?m)^holdfast_memory_limit_bytes (\S+)$`) })
	quotaLine       = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?m)^etcd_server_quota_backend_bytes (\S+)$`) })
)

// ownGauge returns a value from the metrics of the member whose settings are examined, or 0.
func (d *doctor) ownGauge(line *regexp.Regexp) int64 {
	for _, page := range d.pages {
		m := line.FindSubmatch(page.Text)
		if m == nil || page.Member != cli.Visible(d.config.Name) {
			continue
		}
		if value, err := strconv.ParseFloat(string(m[1]), 64); err == nil && math.Abs(value) < math.MaxInt64 {
			return int64(value)
		}
	}
	return 0
}

// checkMemory compares the memory limit with the memory that the quota needs.
func (d *doctor) checkMemory() {
	if d.workstation && d.ownGauge(memoryLimitLine()) == 0 {
		return
	}
	limit, err := capacity.LimitFor(d.config.MemoryLimitBytes)
	quota := cmp.Or(d.config.QuotaBytes, server.DefaultQuotaBytes)
	level := levelWarning
	// The member can be in another control group than this command, as under systemd's MemoryMax.
	if running := d.ownGauge(memoryLimitLine()); running > 0 && running != limit.Bytes && d.config.MemoryLimitBytes == 0 {
		if limit.Bytes == 0 || limit.Bytes >= capacity.Memory(quota) {
			level = levelNotice // this command's own limit is enough, so the exit code stays 0
		}
		limit = capacity.Limit{Bytes: running, Source: "the running member's limit"}
		quota = cmp.Or(d.config.QuotaBytes, d.ownGauge(quotaLine()), quota)
	} else if err != nil {
		d.add(levelNotice, "memory", "cannot read the container's limit: "+err.Error(), "if there is a limit, set --memory-limit-bytes")
	}
	need := capacity.Memory(quota)
	if limit.Bytes == 0 || need == 0 {
		return
	}
	found := fmt.Sprintf("%s (%s); a quota of %s needs %s", cli.BytesText(limit.Bytes), limit.Source, cli.BytesText(quota), cli.BytesText(need))
	if limit.Bytes >= need {
		d.add(levelOK, "memory", found, "")
		return
	}
	d.add(level, "memory", found,
		fmt.Sprintf("the member refuses writes once it holds %s of data: add memory, or lower --quota-backend-bytes", cli.BytesText(capacity.DataFor(limit.Bytes))))
}

// checkDiskSize compares the space for the data directory with the space that the quota needs. The formula is for the
// WAL and the snapshots together, so a member with --wal-dir isn't checked.
func (d *doctor) checkDiskSize() {
	if free, ok := platform.FreeBytes(d.volume(d.dirs().Place().Files)); ok && d.config.WALDir == "" {
		d.compareDiskSize(free + dirBytes(d.dataDir()))
	}
}

func (d *doctor) compareDiskSize(space int64) {
	quota := cmp.Or(d.config.QuotaBytes, server.DefaultQuotaBytes)
	if need := capacity.Disk(quota); space < need {
		d.add(levelNotice, "disk", fmt.Sprintf("%s of space for %s; a quota of %s needs %s", cli.BytesText(space), d.dataDir(), cli.BytesText(quota), cli.BytesText(need)),
			"the disk can fill up before the quota is reached: enlarge it, or lower --quota-backend-bytes")
	}
}

// dirBytes is the size of the files in a directory that this user can see.
func dirBytes(dir string) (bytes int64) {
	_ = filepath.WalkDir(dir+string(filepath.Separator), func(_ string, entry fs.DirEntry, err error) error { // never fails
		if err == nil && entry.Type().IsRegular() {
			if info, err := entry.Info(); err == nil {
				bytes += info.Size()
			}
		}
		return nil
	})
	return bytes
}
