package replica

import (
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/fuzz"
	"github.com/holdfast-db/holdfast/member/state"
	"pgregory.net/rapid"
)

// The ring behaves like a map with an ordered lower bound.
func TestPendingMatchesMap(t *testing.T) { rapid.Check(t, pendingModel) }

func FuzzPending(f *testing.F) { fuzz.Model(f, pendingModel) }

func pendingModel(t *rapid.T) {
	p := newPending()
	model := map[uint64]*Request{}
	const first = 2 * pendingSlotsFirst
	seq, now := uint64(first), uint64(0)
	t.Repeat(map[string]func(*rapid.T){
		"add": func(t *rapid.T) {
			seq += uint64(rapid.IntRange(1, 3).Draw(t, "gap"))
			r := &Request{id: state.RequestID{Seq: seq}, deadline: now + rapid.Uint64Range(1, 10).Draw(t, "timeout")}
			p.add(r)
			model[seq] = r
		},
		"take": func(t *rapid.T) {
			// A number from another lap of the ring shares its slot with a waiting request.
			laps := rapid.Uint64Range(0, 2).Draw(t, "laps")
			s := rapid.Uint64Range(first-1, seq+2).Draw(t, "seq") - pendingSlotsFirst + laps*pendingSlotsFirst
			if got := p.take(s); got != model[s] {
				t.Fatalf("take(%d) = %v, want %v", s, got, model[s])
			}
			delete(model, s)
		},
		"tick": func(t *rapid.T) {
			now += uint64(rapid.IntRange(0, 12).Draw(t, "ticks"))
			for _, r := range p.expired(now) {
				if model[r.id.Seq] != r || r.deadline > now {
					t.Fatalf("expired %d wrongly", r.id.Seq)
				}
				delete(model, r.id.Seq)
			}
			for s, r := range model {
				if r.deadline <= now {
					t.Fatalf("%d should have expired", s)
				}
			}
		},
		"": func(t *rapid.T) {
			lowest := p.high
			for s := range model {
				lowest = min(lowest, s)
			}
			if p.low != lowest {
				t.Fatalf("low = %d, want %d", p.low, lowest)
			}
		},
	})
}
