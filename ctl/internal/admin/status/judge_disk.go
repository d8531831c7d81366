package status

import (
	"fmt"

	"github.com/holdfast-db/holdfast/internal/health/reason"
)

const slowDiskAdvice = "every write waits for the syncs of a majority: keep other programs off the disk, or move the member to a faster disk" +
	"\nto measure the disk, on the member's machine: holdfast bench fsync DIR, where DIR is its --wal-dir or --data-dir"

// noticeSlowDisks gives a notice to the members whose disks are slow. Such a member serves, so its state stays ok. All
// notices have the latency of the slowest disk, and are printed as one.
func noticeSlowDisks(rows []Row) {
	var slow []*Row
	var slowest reason.Latency
	for i := range rows {
		if r := &rows[i]; r.Sync.DiskIsSlow() {
			slow = append(slow, r)
			if r.Sync.P99Seconds > slowest.P99Seconds {
				slowest = r.Sync
			}
		}
	}
	figure := slowest.P99()
	if len(slow) > 1 {
		figure = "up to " + figure
	}
	text := fmt.Sprintf("slow disk: the p99 latency of WAL fsyncs in the last %.0f minutes is %s; the limit is %v",
		reason.LatencyWindow.Minutes(), figure, reason.SlowSync)
	for _, r := range slow {
		r.Notices = append(r.Notices, Notice{reason.Condition{Code: reason.DiskSlow, Text: text}, slowDiskAdvice})
	}
}
