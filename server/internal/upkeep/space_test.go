package upkeep

import (
	"testing"

	"github.com/holdfast-db/holdfast/server/settings"
)

// A raised alarm is disarmed after two checks in a row below the limit.
func TestNoSpaceIsDisarmedBelowLimit(t *testing.T) {
	s := &settings.Settings{Config: settings.Config{QuotaBytes: 1000, NoSpaceDisarmPercent: 80}}
	d := &disarmer{below: s.DisarmBelow()}
	for i, tt := range []struct {
		raised bool
		bytes  int64
		disarm bool
	}{
		{false, 0, false}, {false, 0, false}, // no alarm
		{true, 999, false}, {true, 800, false}, {true, 799, false}, {true, 800, false}, // full again
		{true, 799, false}, {true, 0, true}, {true, 0, true}, // it wasn't possible: again
		{false, 0, false}, {true, 0, false}, {true, 0, true}, // a new one
	} {
		if got := d.shouldDisarm(tt.raised, tt.bytes); got != tt.disarm {
			t.Errorf("check %d: %t", i, got)
		}
	}
	for _, s := range []*settings.Settings{{Config: settings.Config{QuotaBytes: 1000}}, {Config: settings.Config{QuotaBytes: -1, NoSpaceDisarmPercent: 80}}} {
		if s.DisarmBelow() != 0 {
			t.Errorf("%+v", s.Config)
		}
	}
	huge := &settings.Settings{Config: settings.Config{QuotaBytes: 1<<63 - 1, NoSpaceDisarmPercent: 95}}
	if huge.DisarmBelow() <= 0 {
		t.Errorf("overflow: %d", huge.DisarmBelow())
	}
}
