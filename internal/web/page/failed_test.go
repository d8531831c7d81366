package page

import (
	"math"
	"testing"
)

func TestShareNeverRoundsToNoneOrAll(t *testing.T) {
	for share, want := range map[float64]string{0: "0%", 1e-6: "<0.1%", 0.125: "12.5%", 500.0 / 501: "99.8%", 1 - 1e-6: ">99.9%", 1: "100%"} {
		if got := Share(share); got != want {
			t.Errorf("Share(%v) = %s, want %s", share, got, want)
		}
	}
}

// TestNotes: points without a value keep their notes, and notes at the same place don't cover each other.
func TestNotes(t *testing.T) {
	curve := Series{Points: []Point{{X: 1, Y: 1}, {X: 2, Y: math.NaN(), Note: "100% failed"}}}
	notes := (&Lines{Series: []Series{curve, curve}}).draw().Notes
	if len(notes) != 2 || notes[1].Y-notes[0].Y < 12 || notes[0].Anchor != "end" {
		t.Errorf("%+v", notes)
	}
}
