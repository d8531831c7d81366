//go:build !js

package explore

import (
	"context"
	"testing"
)

func TestHuntSkipsMutantsThatNoSeedFinds(t *testing.T) {
	search := func(_ context.Context, q quarry) (uint64, error) {
		return map[string]uint64{"2": 7, "3": 1}[q.Bug], nil
	}
	q, seed, err := firstCaught(t.Context(), []quarry{{Bug: "1"}, {Bug: "2"}, {Bug: "3"}}, search)
	if q.Bug != "2" || seed != 7 || err != nil {
		t.Errorf("got mutant %q, seed %d, error %v; want mutant 2, seed 7", q.Bug, seed, err)
	}
	if _, _, err := firstCaught(t.Context(), []quarry{{Bug: "1"}}, search); err == nil {
		t.Error("no error although no seed fails")
	}
}
