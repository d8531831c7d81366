package serve

import "testing"

func TestGCPercent(t *testing.T) {
	for live, want := range map[uint64]int{
		0: gcPercentMax, 1 << 20: gcPercentMax, 64 << 20: 100, 320 << 20: 20, 64 << 30: gcPercentMin,
	} {
		if got := gcPercent(live); got != want {
			t.Errorf("%d MiB live: %d, want %d", live>>20, got, want)
		}
	}
}

// A member gives memory back once after each load, when that is over.
func TestIdle(t *testing.T) {
	var c collector
	var allocated uint64
	for i, load := range []uint64{100 << 20, 0, 1 << 20, 0, 0, 50 << 20, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 5 << 20, 0} {
		allocated += load
		if got, want := c.idle(allocated), i == 10; got != want {
			t.Errorf("period %d: %v, want %v", i, got, want)
		}
	}
}

// A snapshot's buffers were live at the last collection, and still count as waste.
func TestWasteful(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		live, needed, used uint64
		want               bool
	}{{400, 0, 420, true}, {400, 400, 410, false}, {470, 400, 480, true}, {200, 400, 300, true}} {
		if got := (&collector{live: c.live * mib, needed: c.needed * mib}).wasteful(c.used * mib); got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
