package memguard

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/holdfast-db/holdfast/internal/health/capacity"
	"github.com/holdfast-db/holdfast/raft"
)

// A capacity is the size of the store, as the quota counts it, from which on memory allows no further growth.
// These two values are not sizes.
const (
	Unbounded = 0
	Exhausted = -1 // no growth at any size
)

// The process is under pressure from pressureBegins percent of its limit on, until it falls below pressureEnds.
const (
	pressureBegins = 90
	pressureEnds   = 85
)

// State is the result of one check.
type State struct {
	Limit capacity.Limit
	// Own is this member's capacity.
	Own int64
	// Quorum is the largest capacity that a quorum of connected voters has.
	Quorum int64
	// Limiting names the peers whose capacity is at most Quorum.
	Limiting string
}

// Capacity returns the capacity that applies to this member's clients.
func (s *State) Capacity() int64 { return capacity.Smaller(s.Own, s.Quorum) }

// Problem explains why a store of this size may not grow; "" if it may.
func (s *State) Problem(bytes int64) string {
	const refuses = "writes that add data are refused: "
	switch {
	case s.Own == Exhausted:
		return fmt.Sprintf(refuses+"the process uses more than %d %% of its memory limit of %s (%s)", pressureEnds, mib(s.Limit.Bytes), s.Limit.Source)
	case reached(s.Own, bytes):
		return fmt.Sprintf(refuses+"the data has reached the %s that a memory limit of %s (%s) allows", mib(s.Own), mib(s.Limit.Bytes), s.Limit.Source)
	case reached(s.Quorum, bytes):
		return refuses + "no quorum of connected members has memory for more data; memory is full on " + s.Limiting
	}
	return ""
}

func reached(limit, bytes int64) bool { return limit != Unbounded && bytes >= limit }

func mib(bytes int64) string { return fmt.Sprintf("%d MiB", bytes>>20) }

// underPressure reports whether the memory that no collection can free is near the limit.
func underPressure(u capacity.Usage, limit int64, before bool) bool {
	percent := int64(pressureBegins)
	if before {
		percent = pressureEnds
	}
	return limit > 0 && u.Live+u.Overhead+u.OffHeap >= limit/100*percent
}

// quorumCapacity returns the largest capacity that a quorum of the listed members has. Without a quorum the result is
// Unbounded: writes then fail for lack of a leader, and that error names the real cause.
func quorumCapacity(config *raft.Configuration, capacities map[uint64]int64) int64 {
	largestFirst := func(a, b int64) int { return cmp.Compare(ordered(b), ordered(a)) }
	for _, least := range slices.SortedFunc(maps.Values(capacities), largestFirst) {
		if config.Quorum(func(id raft.NodeID) bool {
			c, listed := capacities[uint64(id)]
			return listed && ordered(c) >= ordered(least)
		}) {
			return least
		}
	}
	return Unbounded
}

// ordered maps a capacity to a number that can be compared.
func ordered(c int64) int64 {
	if c == Unbounded {
		return math.MaxInt64
	}
	return c
}
