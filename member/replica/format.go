package replica

import (
	"errors"
	"fmt"

	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// The cluster formats. A member writes only the data that its cluster's format allows, so an upgraded cluster can return
// to the earlier release until an operator raises the format ([RaiseFormat]). A new cluster starts at FormatMax.
const (
	// FormatFirst is the format of release 0.11 and earlier.
	FormatFirst raft.Format = 1
	// FormatTimes records the time and the author of each revision.
	FormatTimes raft.Format = 2
	// FormatMax is the highest format that this release reads.
	FormatMax = FormatTimes
)

// ErrFormatUnread refuses a [RaiseFormat] change. The format is unchanged.
var ErrFormatUnread = errors.New("replica: a member has not reported that it reads the format")

// FormatOf returns the format of a cluster with the given configuration.
func FormatOf(config *raft.Configuration) raft.Format { return max(config.Format, FormatFirst) }

// recordedFormat returns a format as a configuration records it. FormatFirst is implicit, because its releases have no field.
func recordedFormat(format raft.Format) raft.Format {
	if format == FormatFirst {
		return 0
	}
	return format
}

// checkFormat refuses a log that may hold data of a later release.
func checkFormat(cfg *Config, rec *wal.Recovered) error {
	format := rec.Snapshot.Config.Config.Format
	for _, c := range rec.Configs {
		format = max(format, c.Config.Format)
	}
	if format > cfg.Format {
		return fmt.Errorf("the cluster has format %d, but this release reads at most format %d: %w", format, cfg.Format, wal.ErrVersion)
	}
	return nil
}

// entryTime returns the time for the entries that this leader proposes now, or 0 if the entries can't have a time.
func (c *Core) entryTime() int64 {
	if c.format < FormatTimes || c.cfg.WallClock == nil {
		return 0
	}
	return min(max(c.cfg.WallClock(), 1), mvcc.TimeMax)
}
