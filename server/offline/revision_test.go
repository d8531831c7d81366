package offline

import (
	"testing"
	"time"
)

func TestRevisionFloorHasAtMost14Digits(t *testing.T) {
	year := func(y int) time.Time { return time.Date(y, time.June, 1, 0, 0, 0, 0, time.UTC) }
	for y := 2027; y <= 2139; y++ {
		if before, now := RevisionFloor(year(y-1)), RevisionFloor(year(y)); now <= before || now >= 1e14 {
			t.Fatalf("year %d: %d after %d", y, now, before)
		}
	}
	for _, y := range []int{1, 1970, 2026, 2100, 2141, 2400, 9999} {
		for _, earlier := range []int64{0, 5, 3e13, 9e13} {
			if floor := floorAbove(earlier, year(y)); floor <= earlier || floor >= 1e14 {
				t.Errorf("year %d, earlier revision %d: floor %d", y, earlier, floor)
			}
		}
	}
}
