package main

import (
	"fmt"
	"hash/fnv"
	"math"
)

// A commit's hash selects one of the blocks of seeds, and each check runs the start of that block. The seeds are consecutive,
// because the simulator assigns its special settings by remainder. All seeds fit in 31 bits.
const (
	blockSeeds = 10_000
	blockCount = 100_000
	// blockFirst excludes the low seeds, which the shorter tests run, and to which checks and mutants are tuned.
	blockFirst = 100

	// openEnded is the number of seeds of a check that decides itself when to stop.
	openEnded = math.MaxUint64
)

// seedRange is the seeds of one run of a check. The count is 0 for a check that takes no seeds.
type seedRange struct{ first, count uint64 }

func (c check) seedsAt(commit string) seedRange {
	h := fnv.New64a()
	h.Write([]byte(commit))
	return seedRange{first: (blockFirst+h.Sum64()%blockCount)*blockSeeds + 1, count: c.seeds}
}

// commitFor returns the commit that gives a check's next run its seeds, and that the result names. That commit is head,
// unless the check has failed with the same files. Otherwise committing the table would replace the failure by a pass with other seeds.
func (s *session) commitFor(c check, head string) string {
	if failed := s.table[c.name].failedAt(); s.current(failed) {
		return failed
	}
	return head
}

// String returns the range as the table shows it.
func (r seedRange) String() string {
	switch r.count {
	case 0:
		return ""
	case openEnded:
		return fmt.Sprintf("from %d", r.first)
	}
	return fmt.Sprintf("%d..%d", r.first, r.first+r.count-1)
}

// variables returns the Makefile's parameters for the range.
func (r seedRange) variables() []string {
	first := fmt.Sprintf("SEED=%d", r.first)
	switch r.count {
	case 0:
		return nil
	case openEnded:
		return []string{first}
	}
	return []string{first, "SEEDS=" + r.String(), fmt.Sprintf("CASES=%d", r.count)}
}
