package snapshotpolicy

// Config holds the settings of a [Policy]. The values in parentheses are the server's defaults.
type Config struct {
	// SnapshotLogBytesMin is the shortest usual interval between snapshots, in bytes of WAL (256 MiB).
	SnapshotLogBytesMin int64
	// SnapshotLogBytes is the interval that the operator has set, or 0.
	SnapshotLogBytes int64
	// CatchUpEntries is the number of entries before a snapshot that stay for slow followers (5,000).
	CatchUpEntries int

	// SegmentBytes is the size of a WAL file (16 MiB), and QuotaBytes the largest size of the state (2 GiB).
	SegmentBytes, QuotaBytes int64
	// A longer interval must fit into DiskBudgetBytes together with the snapshots (four times the quota, plus 1 GiB), and
	// into SegmentFilesMax open files (a share of the process's descriptors). 0 means no limit.
	DiskBudgetBytes int64
	SegmentFilesMax int
	// LogHasOwnVolume is true if the WAL and the snapshots are on different file systems.
	LogHasOwnVolume bool

	// TicksPerSecond (100) and ElectionTicks (100) convert times to ticks.
	TicksPerSecond, ElectionTicks uint64
}

// IntervalMin returns how many bytes of WAL, or of changes to the state, make the next snapshot due, given the
// size of the last snapshot or of the state. Spare disk space can lengthen the interval (see Policy.deferral).
func (c *Config) IntervalMin(size int64) int64 {
	interval := max(c.SnapshotLogBytesMin, size/4)
	if c.SnapshotLogBytes > 0 {
		return min(interval, c.SnapshotLogBytes)
	}
	return interval
}

// quietLogBytes returns the amount of log that triggers a snapshot under light load, unless the last
// snapshot is large (see Policy.quietLog).
func (c *Config) quietLogBytes() int64 { return min(8<<20, c.SnapshotLogBytesMin/8) }

// lightLoad returns the highest rate of WAL growth that counts as light load, as a number of bytes per number of
// ticks. The default is 1 MiB per 10 s.
func (c *Config) lightLoad() (bytes, ticks uint64) {
	return uint64(c.quietLogBytes() / 8), 10 * c.ElectionTicks
}

// retryTicks returns the delay before a snapshot that failed for lack of space is retried.
func (c *Config) retryTicks() uint64 { return 5 * c.ElectionTicks }
