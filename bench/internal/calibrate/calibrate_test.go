package calibrate

import (
	"context"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/policybench"
)

func simulateRounds(policy string, c Condition, jitter, slice time.Duration) (Figures, error) {
	m := &measurement{run: &Run{Rounds: 5}, policy: policy, condition: c, jitter: jitter, slice: slice}
	err := m.simulate(context.Background())
	return combine(m.simulator), err
}

// TestSimulatorGetsTheProfile expects one put for each I/O that the disk admits.
func TestSimulatorGetsTheProfile(t *testing.T) {
	for text, want := range map[string]float64{"aws-gp2": 100, "aws-gp3; bandwidth 200KiB/s": 50} {
		c := Condition{Load: policybench.Load{Proposers: 4}}
		c.useProfile(text)
		if got, err := simulate("always", c, 1, 0, c.slice()); err != nil || math.Abs(got.PerSecond/want-1) > 0.1 || got.Puts < putsMin {
			t.Errorf("%s: %+v (%v), want %v puts per second", text, got, err, want)
		}
	}
}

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
		{"always", 0, 16, Figures{PerSecond: 88, P50: 150 * ms}, Figures{PerSecond: 104, P50: 185 * ms}},
		// A command waits for the sync in progress and for its own.
		{"at-once", 0, 16, Figures{PerSecond: 750, P50: 10 * ms}, Figures{PerSecond: 1600, P50: 21 * ms}},
		// One round trip and one sync.
		{"group", 60 * ms, 1, Figures{PerSecond: 13, P50: 70 * ms}, Figures{PerSecond: 15, P50: 72 * ms}},
	} {
		got, err := simulateRounds(c.policy, Condition{Sync: 10 * ms, RTT: c.rtt, Load: policybench.Load{Proposers: c.proposers}}, 0, time.Second)
		if err != nil || got.PerSecond < c.least.PerSecond || got.PerSecond > c.most.PerSecond || got.P50 < c.least.P50 || got.P50 > c.most.P50 {
			t.Errorf("%s: %v (%v), want %v to %v", c.policy, got, err, c.least, c.most)
		}
	}
}

func rounds(perSecond float64, p50 time.Duration, failed float64) []Figures {
	return slices.Repeat([]Figures{{perSecond, p50, failed, 10}}, 3)
}

func TestAgreements(t *testing.T) {
	server, scattered := rounds(100, 100, 0), rounds(100, 100, 0)
	scattered[0].PerSecond, scattered[1].PerSecond = 50, 200
	rows := []Row{
		newRow(server, rounds(119, 81, 0), rounds(100, 50, 0)),
		newRow(server, rounds(121, 100, 0), server),
		newRow(server, rounds(100, 79, 0), scattered),
		newRow(server, rounds(math.NaN(), 100, 0), rounds(100, 100, 0.1)),
	}
	for i, name := range []string{"a", "b", "c", "d"} {
		rows[i].Policy, rows[i].Condition = name, "disk"
	}
	want := []Agreement{{"simulator", []string{"b (disk)", "c (disk)", "d (disk)"}, 1}, {"benchmark", []string{"a (disk)", "d (disk)"}, 1}}
	if got := Agreements(rows); !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
	// With t = 4.303, the scattered rounds have the interval 2^(±4.303/√3).
	text := Table(rows).Text() + Summary(nil, rows)
	for _, want := range []string{"+0% (-82 to +459)", "benchmark's throughput and p50 latency are within 20% of the server's in 2 of 4 rows"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
}

// TestJitterKeepsClientsTogether: clients that start together share one write of up to eight syncs under
// "always", as on real servers. Clients that start apart pay one sync each.
func TestJitterKeepsClientsTogether(t *testing.T) {
	const ms = time.Millisecond
	c := Condition{Sync: 10 * ms, RTT: 100 * ms, Load: policybench.Load{Proposers: 8}}
	together, err := simulateRounds("always", c, 800*time.Microsecond, 2*time.Second)
	c.Load.Stagger = 14 * ms
	apart, otherErr := simulateRounds("always", c, 800*time.Microsecond, 2*time.Second)
	if err != nil || otherErr != nil || together.P50 < 135*ms || apart.P50 > 120*ms {
		t.Errorf("together %v (%v), apart %v (%v)", together, err, apart, otherErr)
	}
}

func TestDraw(t *testing.T) {
	list := Draw(7, 60)
	if !reflect.DeepEqual(list[:8], Draw(7, 8)) || reflect.DeepEqual(list[:8], Draw(8, 8)) {
		t.Error("the conditions don't follow from the seed alone")
	}
	names := map[string]bool{}
	for _, c := range list {
		if names[c.Name] || (c.Load.Rate > 0) == (c.Load.Proposers > 0) || time.Duration(c.Load.Rate)*c.experiment().Sync() > 800*time.Millisecond {
			t.Errorf("invalid condition %v", c)
		}
		names[c.Name] = true
	}
}

func TestFailedPutsAreShown(t *testing.T) {
	rows := []Row{newRow(rounds(100, 1e6, 0.5), rounds(100, 1e6, 0), rounds(100, 1e6, 0))}
	if text := Table(rows).Text(); !strings.Contains(text, "1.00 ms (50% failed)") || len(Agreements(rows)[0].Misses) != 1 {
		t.Errorf("%+v in\n%s", Agreements(rows), text)
	}
}
