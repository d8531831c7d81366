// Package capacity holds the formulas for the memory and the disk space that a member needs, and reads how much
// memory the process may use. The soft limit of serve, doctor, the alert rules, the deployment files and the manual
// all follow these formulas.
package capacity

import "math"

// The terms of the formulas. Each bound is a multiple of the quota (--quota-backend-bytes) plus a base.
const (
	MemoryPerQuota = 1.75
	MemoryBase     = 256 << 20
	DiskPerQuota   = 4
	DiskBase       = 1 << 30
)

// Memory returns the resident memory, in bytes, that a member with this quota needs at its peak.
// A quota of 0 or less means no quota, and the result is 0: no bound.
func Memory(quota int64) int64 { return linear(quota, MemoryPerQuota, MemoryBase) }

// Disk returns the disk space, in bytes, that the WAL and the snapshots of a member with this quota need at their peak.
// A quota of 0 or less means no quota, and the result is 0: no bound.
func Disk(quota int64) int64 { return linear(quota, DiskPerQuota, DiskBase) }

// SegmentDescriptors returns how many of a process's file descriptors are set aside for the WAL segments that a member
// keeps open because it defers snapshots. limit is the process's limit. If limit is 0, so is the result: no bound.
func SegmentDescriptors(limit uint64) uint64 { return min(limit/8, 1024) }

// DataFor is the inverse of Memory: the size of the store, as the quota counts it, that so much memory allows.
// MemoryBase covers a member under heavy load. So that a small container can hold data at all, at most half of the
// memory is reserved for that. A memory of 0 means no limit, and the result is 0: no bound.
func DataFor(memory int64) int64 {
	return int64(math.Ceil(float64(memory-min(MemoryBase, memory/2)) / MemoryPerQuota))
}

// Smaller returns the smaller of two bounds, where 0 means no bound.
func Smaller(a, b int64) int64 {
	if a == 0 || b == 0 {
		return a + b
	}
	return min(a, b)
}

func linear(quota int64, factor, base float64) int64 {
	if quota <= 0 {
		return 0
	}
	if bytes := float64(quota)*factor + base; bytes < math.MaxInt64 {
		return int64(bytes)
	}
	return math.MaxInt64
}
