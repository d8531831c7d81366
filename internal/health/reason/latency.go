package reason

import (
	"fmt"
	"time"
)

// DiskSlow: a member's syncs are slow. Tools derive this code from the member's [Latency] of syncs.
const DiskSlow Code = "disk-slow"

const (
	// SlowSync is the p99 latency of syncs above which status, doctor and the alert HoldfastDiskSlow call a disk slow.
	// It is about three times etcd's guideline of 10 ms, so that a disk near that guideline doesn't warn. It is also a
	// bound of the buckets of etcd_disk_wal_fsync_duration_seconds, so that the alert needs no interpolation.
	SlowSync = 32 * time.Millisecond
	// SlowSyncsMin is the number of slow syncs that a slow disk needs. The p99 of a few syncs is their maximum, and
	// every disk has a slow sync now and then.
	SlowSyncsMin = 5
	// LatencyWindow is the period that a member's report of its latencies covers. The alert uses the same period.
	LatencyWindow = 5 * time.Minute
)

// Latency summarizes the durations of operations. The zero value means that there was no operation.
type Latency struct {
	Count         uint64  `json:"count"`
	MedianSeconds float64 `json:"median_seconds"`
	P99Seconds    float64 `json:"p99_seconds"`
	// Slow is the number of operations that took longer than SlowSync.
	Slow uint64 `json:"slow_count"`
}

// DiskIsSlow reports whether syncs with this latency come from a slow disk.
func (l Latency) DiskIsSlow() bool { return l.Slow >= SlowSyncsMin && l.Slow*100 > l.Count }

// P99 returns the 99th percentile as one word, or "-" if there was no operation.
func (l Latency) P99() string {
	switch ms := l.P99Seconds * 1000; {
	case l.Count == 0:
		return "-"
	case ms < 10:
		return fmt.Sprintf("%.1fms", ms)
	default:
		return fmt.Sprintf("%.0fms", ms)
	}
}
