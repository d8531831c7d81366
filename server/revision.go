package server

import "time"

// A restored cluster must continue above every revision that clients have seen, or their watches
// would silently miss writes. The backup doesn't show earlier restores of itself, so the first
// leader raises the revision to a reading of its clock, through the log.

// revisionEpoch keeps revisions below 2^53, which JSON clients need, for 285 years.
var revisionEpoch = time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)

// revisionFloor counts microseconds: no cluster sustains a million revisions per second.
func revisionFloor(now time.Time) int64 { return max(now.UnixMicro()-revisionEpoch.UnixMicro(), 1) }

// recoveryRaise is the number of revisions that restore and recover skip on the disk, before any
// leader runs. A revision that is a clock reading already must not get ahead of the clock.
func recoveryRaise(revision int64) int64 {
	if clockReadingMin := int64(1e12); revision >= clockReadingMin {
		return 1
	}
	return 1e9
}
