package schedule

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// TestScheduleOrder: events come in the order of time, and of their making at one
// instant.
func TestScheduleOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		type event struct {
			at  int64
			seq uint64
		}
		var s Queue[event]
		var want []event
		for i, at := range rapid.SliceOfN(rapid.Int64Range(0, 9), 0, 60).Draw(t, "times") {
			*s.Push(at, uint64(i)) = event{at, uint64(i)}
			want = append(want, event{at: at, seq: uint64(i)})
		}
		slices.SortStableFunc(want, func(a, b event) int { return int(a.at - b.at) })
		for i := range want {
			if got := s.Pop(); got.at != want[i].at || got.seq != want[i].seq {
				t.Fatalf("event %d is %d/%d, want %d/%d", i, got.at, got.seq, want[i].at, want[i].seq)
			}
		}
	})
}
