package operator

import (
	"flag"
	"testing"
)

var networkStride = flag.Int("network-stride", 23, "run every Nth sequence of the network enumerations; 1 runs all")

func TestGraphCounts(t *testing.T) {
	if three, five := len(graphsOf(3)), len(graphsOf(5)); three != 64 || five != 34 {
		t.Errorf("%d graphs of three members and %d of five", three, five)
	}
}

// Every graph runs with its first variation, and with a sample of the others.
func TestEnumeratedNetworks(t *testing.T) {
	t.Parallel()
	var r Runner
	for _, members := range []int{3, 5} {
		i := 0
		for s := range Networks(members) {
			if i++; i%*networkStride == 0 || s.steps[0].verb == "lead" && s.steps[0].targets == only(1) {
				if limits := mustPass(t, &r, mustParse(t, s.String())).Limits; limits != (Limits{}) {
					t.Fatalf("%v: limits %+v", s, limits)
				}
			}
		}
	}
}

func TestRandomNetworks(t *testing.T) {
	t.Parallel()
	var r Runner
	for seed := range *seeds {
		mustPass(t, &r, RandomNetwork(0, seed+1))
	}
}
