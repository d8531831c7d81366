package sorted

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

type pair struct{ key, value int }

// agree compares a set with a map.
func agree(t *testing.T, s *Set[pair], model map[int]int, from int) {
	t.Helper()
	var want, all, rest []pair
	for _, key := range slices.Sorted(maps.Keys(model)) {
		want = append(want, pair{key, model[key]})
	}
	s.Ascend(func(p pair) bool { all = append(all, p); return true })
	if !slices.Equal(all, want) || s.Len() != len(want) {
		t.Fatalf("%d items, Len %d: not the %d of the model", len(all), s.Len(), len(want))
	}
	if first, ok := s.Min(); ok != (len(want) > 0) || ok && first != want[0] {
		t.Fatalf("Min = %v, %v", first, ok)
	}
	want = slices.DeleteFunc(want, func(p pair) bool { return p.key < from })
	s.AscendFrom(pair{key: from}, func(p pair) bool { rest = append(rest, p); return len(rest) < 100 })
	if !slices.Equal(rest, want[:min(len(want), 100)]) {
		t.Fatalf("from %d: %v", from, rest)
	}
}

// The set grows to three levels and shrinks to nothing, in and out of order; clones keep what they had.
func TestSetMatchesMap(t *testing.T) {
	const keys = 12_000
	r := rand.New(rand.NewPCG(1, 2))
	s, model := New(func(a, b pair) int { return cmp.Compare(a.key, b.key) }), map[int]int{}
	clone, cloned := s.Clone(), map[int]int{}
	for _, phase := range []struct {
		puts    int // of 10 changes
		ordered bool
	}{{9, false}, {1, false}, {10, true}, {0, false}, {5, false}, {0, true}, {10, true}} {
		for i := range 2 * keys {
			p := pair{r.IntN(keys), i}
			if phase.ordered {
				p.key = i / 2
			}
			value, had := model[p.key]
			if got, ok := s.Get(p); ok != had || got.value != value {
				t.Fatalf("Get(%d) = %v, %v", p.key, got, ok)
			}
			change := s.Delete
			delete(model, p.key)
			if r.IntN(10) < phase.puts {
				change, model[p.key] = s.Put, p.value
			}
			if old, ok := change(p); ok != had || old.value != value {
				t.Fatalf("change of %d returned %v, %v", p.key, old, ok)
			}
			if i%4000 == 3999 {
				agree(t, clone, cloned, r.IntN(keys))
				agree(t, s, model, r.IntN(keys))
				clone, cloned = s.Clone(), maps.Clone(model)
			}
		}
	}
}
