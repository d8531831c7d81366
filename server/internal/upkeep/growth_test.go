package upkeep

import (
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/health/reason"
)

func minute(n int) time.Time { return time.Unix(0, 0).Add(time.Duration(n) * time.Minute) }

func TestGrowth(t *testing.T) {
	var g growthMeter
	for _, tt := range []struct {
		name             string
		minute           int
		bytes, compacted int64
		current          bool
		perHour          int64
	}{
		{"the data at the start is no growth", 0, 5000, 0, true, 0},
		{"steady", 1, 5010, 0, true, 600},
		{"steady for a window", 5, 5050, 0, true, 600},
		{"idle for a window", 10, 5050, 0, true, 0},
		{"a burst", 11, 5650, 0, true, 6000},
		{"a compaction", 12, 1000, 7, true, 0},
		{"after the compaction", 13, 1020, 7, true, 1200},
		{"catching up", 14, 9000, 7, false, 0},
		{"caught up", 15, 9010, 7, true, 600},
		{"leases have ended", 16, 8000, 7, true, 0},
	} {
		if got := g.measure(sizeSample{minute(tt.minute), tt.bytes, tt.compacted}, tt.current); got != tt.perHour {
			t.Errorf("%s: %d bytes per hour, want %d", tt.name, got, tt.perHour)
		}
	}
}

func TestQuotaWarnings(t *testing.T) {
	var w quotaWarner
	for _, tt := range []struct {
		minute  int
		percent int64
		warns   bool
	}{
		{0, 79, false}, {1, 80, true}, {2, 79, false}, {3, 80, false}, {4, 84, false},
		{5, 85, true}, {64, 85, false}, {65, 85, true}, {66, 99, true},
		{67, 10, false}, {68, 80, true}, {200, 79, false},
	} {
		if got := w.shouldWarn(minute(tt.minute), reason.Space{Quota: 100, Used: tt.percent}); got != tt.warns {
			t.Errorf("minute %d at %d%%: warns is %t", tt.minute, tt.percent, got)
		}
	}
}
