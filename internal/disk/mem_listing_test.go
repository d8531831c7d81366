package disk

import (
	"math/rand/v2"
	"path"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// A clone has no cached listings, so it is the oracle for the cache.
func TestListingsStayCurrent(t *testing.T) {
	names := rapid.SampledFrom([]string{"a", "b", "d", "d/a", "d/b", "d/e", "d/e/a"})
	rapid.Check(t, func(t *rapid.T) {
		m, rng := NewMem(), rand.New(rand.NewPCG(1, 2))
		t.Repeat(map[string]func(*rapid.T){ // many of the operations fail, which must change no listing
			"create":     func(t *rapid.T) { m.Create(names.Draw(t, "name")) },
			"lock":       func(t *rapid.T) { m.Lock(names.Draw(t, "name")) },
			"mkdir":      func(t *rapid.T) { m.MkdirAll(names.Draw(t, "name")) },
			"remove":     func(t *rapid.T) { m.Remove(names.Draw(t, "name")) },
			"delete":     func(t *rapid.T) { m.Delete(names.Draw(t, "name")) },
			"rename":     func(t *rapid.T) { m.Rename(names.Draw(t, "from"), names.Draw(t, "to")) },
			"power loss": func(*rapid.T) { m.PowerLoss(rng, CrashOptions{}) },
			"": func(t *rapid.T) {
				for _, dir := range []string{".", "d", "d/e"} {
					got, _ := m.List(dir)
					if want, _ := m.Clone().List(dir); !slices.Equal(got, want) {
						t.Fatalf("%s lists %q, want %q", dir, got, want)
					}
					clear(got) // the caller owns the result
				}
			},
		})
	})
}

func TestCleanMatchesPathClean(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		name := rapid.StringMatching(`[a./]{0,7}`).Draw(t, "name")
		if got, want := clean(name), path.Clean(name); got != want {
			t.Fatalf("clean(%q) = %q, want %q", name, got, want)
		}
	})
}
