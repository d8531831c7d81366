package upkeep

import (
	"time"

	"github.com/holdfast-db/holdfast/server/settings"
)

// CompactionMark is the store's revision at one of a member's starts. A compactor's samples end with the process, so
// a member that restarts often never compacts. A stored mark reveals that at a later start. The mark never causes a
// compaction, because a wrong system clock would then destroy history.
type CompactionMark struct {
	Revision int64     `json:"revision"`
	Time     time.Time `json:"time"`
}

// Pending reports whether automatic compaction has yet to reach the mark, given the store's revision and compaction
// revision. A mark ahead of the store or the clock is invalid, and is not pending.
func (m CompactionMark) Pending(keep settings.Compaction, now time.Time, revision, compacted int64) bool {
	return m.Revision-keep.Revisions > max(compacted, 1) && m.Revision <= revision && !m.Time.After(now)
}

// Overdue reports whether a leader that had kept running would have reached the mark by now.
func (m CompactionMark) Overdue(keep settings.Compaction, now time.Time) bool {
	c := newCompactor(keep, now)
	return c != nil && now.Sub(m.Time)-c.period > c.pause+2*c.interval
}
