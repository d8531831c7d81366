package calibrate

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/policybench"
)

// TestSimulatorMatchesArithmetic uses cases whose result follows from the delays alone.
func TestSimulatorMatchesArithmetic(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		policy    string
		rtt       time.Duration
		proposers int
		least     Figures
		most      Figures
	}{
		// One command per sync of 10 ms, and a mark at most once per round of 16 commands.
		{"always", 0, 16, Figures{88, 150 * ms, 0}, Figures{104, 185 * ms, 0}},
		// A command waits for the sync in progress and for its own.
		{"at-once", 0, 16, Figures{750, 10 * ms, 0}, Figures{1600, 21 * ms, 0}},
		// One round trip and one sync.
		{"group", 60 * ms, 1, Figures{13, 70 * ms, 0}, Figures{15, 72 * ms, 0}},
	} {
		got, err := Simulate(c.policy, Condition{Sync: 10 * ms, RTT: c.rtt, Load: policybench.Load{Proposers: c.proposers}}, 0, time.Second)
		if err != nil || got.PerSecond < c.least.PerSecond || got.PerSecond > c.most.PerSecond || got.P50 < c.least.P50 || got.P50 > c.most.P50 {
			t.Errorf("%s: %v (%v), want %v to %v", c.policy, got, err, c.least, c.most)
		}
	}
}

func TestMisses(t *testing.T) {
	server := Figures{100, 100, 0}
	rows := []Row{
		{Policy: "a", Condition: "disk", Server: server, Simulator: Figures{119, 81, 0}},
		{Policy: "b", Condition: "disk", Server: server, Simulator: Figures{121, 100, 0}},
		{Policy: "c", Condition: "disk", Server: server, Simulator: Figures{100, 79, 0}},
		{Policy: "d", Condition: "disk", Server: server, Simulator: Figures{math.NaN(), 100, 0}},
	}
	if got := Misses(rows); !slices.Equal(got, []string{"b (disk)", "c (disk)", "d (disk)"}) {
		t.Errorf("misses: %q", got)
	}
}

// TestJitterKeepsClientsTogether: clients that start together share one write of up to eight syncs under
// "always", as on real servers. Clients that start apart pay one sync each.
func TestJitterKeepsClientsTogether(t *testing.T) {
	const ms = time.Millisecond
	c := Condition{Sync: 10 * ms, RTT: 100 * ms, Load: policybench.Load{Proposers: 8}}
	together, err := Simulate("always", c, 800*time.Microsecond, 2*time.Second)
	c.Load.Stagger = 14 * ms
	apart, otherErr := Simulate("always", c, 800*time.Microsecond, 2*time.Second)
	if err != nil || otherErr != nil || together.P50 < 135*ms || apart.P50 > 120*ms {
		t.Errorf("together %v (%v), apart %v (%v)", together, err, apart, otherErr)
	}
}

func TestDraw(t *testing.T) {
	list := Draw(7, 60)
	if !slices.Equal(list[:3], Draw(7, 3)) || slices.Equal(list[:3], Draw(8, 3)) {
		t.Error("the conditions don't follow from the seed alone")
	}
	names := map[string]bool{}
	for _, c := range list {
		if names[c.Name] || (c.Load.Rate > 0) == (c.Load.Proposers > 0) || time.Duration(c.Load.Rate)*c.Sync > 800*time.Millisecond {
			t.Errorf("invalid condition %v", c)
		}
		names[c.Name] = true
	}
}

func TestFailedPutsAreShown(t *testing.T) {
	rows := []Row{{Policy: "a", Condition: "disk", Server: Figures{100, 1e6, 0.5}, Simulator: Figures{100, 1e6, 0}}}
	if text := Table([]Condition{{Name: "disk"}}, rows).Text(); !strings.Contains(text, "1.00 ms (50% failed)") || len(Misses(rows)) != 1 {
		t.Errorf("misses %q in\n%s", Misses(rows), text)
	}
}
