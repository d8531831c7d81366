package fsync

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
)

// sleeper is a disk on which each sync takes as long as the test says, and one in ten longer.
type sleeper struct{ usual, slow time.Duration }

func (s sleeper) open(int) (harness.Worker, error) { return &sleeping{sleeper: s}, nil }

type sleeping struct {
	sleeper
	steps int
}

func (s *sleeping) Step() error {
	if s.steps++; s.steps%10 == 0 {
		time.Sleep(s.slow)
	} else {
		time.Sleep(s.usual)
	}
	return nil
}

func (s *sleeping) Close() error { return nil }

// measured runs the real plan on such disks, in virtual time.
func measured(t *testing.T, disk func(s setting) sleeper) (results []harness.Result) {
	synctest.Test(t, func(t *testing.T) {
		settings := Quick()
		plan := harness.Plan{Cases: (&Disk{}).Cases(settings), Rounds: 3, Slice: 20 * time.Millisecond, Virtual: true}
		for i, s := range settings {
			plan.Cases[i].Open = disk(s).open
		}
		var err error
		if results, err = plan.Run(context.Background()); err != nil {
			t.Fatal(err)
		}
	})
	return results
}

func even(d time.Duration) func(setting) sleeper {
	return func(setting) sleeper { return sleeper{d, d} }
}

func TestVerdict(t *testing.T) {
	good := harness.Machine{FileSystem: "ext4", MountOptions: "rw,relatime", WriteCache: "write through"}
	with := func(change func(*harness.Machine)) harness.Machine { m := good; change(&m); return m }
	for _, c := range []struct {
		name    string
		machine harness.Machine
		disk    func(setting) sleeper
		fit     bool
		says    string
	}{
		{"good", good, even(200 * time.Microsecond), true, "p99 sync latency is 200 µs; the limit"},
		{"slow", good, even(12 * time.Millisecond), false, "is 12.0 ms; it should be below"},
		{"slow tail", good, func(setting) sleeper { return sleeper{time.Millisecond, 30 * time.Millisecond} }, false, "is 30.0 ms; it should be below"},
		{"too fast", good, even(3 * time.Microsecond), false, "implausibly fast (p50 3.01 µs)"},
		{"tmpfs", with(func(m *harness.Machine) { m.FileSystem = "tmpfs" }), even(3 * time.Microsecond), false, "tmpfs keeps files in memory"},
		{"overlay", with(func(m *harness.Machine) { m.MountOptions = "rw,volatile" }), even(time.Millisecond), false, "and ignores syncs"},
		{"cache", with(func(m *harness.Machine) { m.WriteCache = "write back" }), even(time.Millisecond), true, "volatile write cache"},
		{"no barrier", with(func(m *harness.Machine) { m.WriteCache = "write back"; m.MountOptions = "rw,nobarrier" }), even(time.Millisecond), false, "loses acknowledged writes"},
	} {
		v, err := Judge(c.machine, measured(t, c.disk))
		if pointless := strings.Contains("too fast tmpfs overlay no barrier", c.name); pointless != (v.Policy == "") {
			t.Errorf("%s: policy %q", c.name, v.Policy)
		}
		if err != nil || v.Fit != c.fit || !strings.Contains(v.String(), c.says) || strings.HasPrefix(v.String(), "FIT") != c.fit {
			t.Errorf("%s: %v, no %q in\n%v", c.name, err, c.says, v)
		}
	}
}

// TestBusyProcessors: a disk isn't blamed for them.
func TestBusyProcessors(t *testing.T) {
	slowly := measured(t, even(12*time.Millisecond))
	slowly[0].Undisturbed = measured(t, even(time.Millisecond))[0].Latency
	v, err := Judge(harness.Machine{}, slowly)
	if err != nil || !v.Fit || !strings.Contains(v.String(), "p99 would be 1.00 ms instead of 12.0 ms") {
		t.Errorf("%v %v", v, err)
	}
}

// TestLoad: a slow sync beside programs that compute is explained by what Linux counts, or not at all.
func TestLoad(t *testing.T) {
	const says = "p99 sync latency is 5.00 ms instead of 1.00 ms"
	results := measured(t, func(s setting) sleeper {
		if s.busy {
			return sleeper{5 * time.Millisecond, 5 * time.Millisecond}
		}
		return sleeper{time.Millisecond, time.Millisecond}
	})
	if v, err := Judge(harness.Machine{}, results); err != nil || strings.Contains(v.String(), says) {
		t.Errorf("the disk itself was slower: %v %v", v, err)
	}
	results[len(results)-1].Undisturbed = results[0].Latency
	if v, err := Judge(harness.Machine{}, results); err != nil || !strings.Contains(v.String(), says) {
		t.Errorf("%v %v", v, err)
	}
}

// TestDoubt: rounds that disagree are mentioned, in general and about the limit.
func TestDoubt(t *testing.T) {
	for name, rounds := range map[string][]harness.Round{
		"":       {{P50: 100, P99: 5e6}, {P50: 140, P99: 9e6}},
		"p50":    {{P50: 100, P99: 5e6}, {P50: 160, P99: 5e6}},
		"limit":  {{P50: 100, P99: 9e6}, {P50: 100, P99: 11e6}},
		"always": {{P50: 1e6, P99: 2e6}, {P50: 2e6, P99: 3e6}, {P50: 1e6, P99: 3e6}},
	} {
		var v Verdict
		v.doubt(&harness.Result{Rounds: rounds})
		if (len(v.Advice) > 0) != (name != "") {
			t.Errorf("%q: %q", name, v.Advice)
		}
	}
}

// TestWayToWrite: another way is named only if it is durable and faster in every round.
func TestWayToWrite(t *testing.T) {
	faster := func(name string) func(setting) sleeper {
		return func(s setting) sleeper {
			if s.method.name == name || string(s.layout) == name {
				return sleeper{500 * time.Microsecond, 500 * time.Microsecond}
			}
			return sleeper{time.Millisecond, time.Millisecond}
		}
	}
	for name, want := range map[string][]string{
		"nothing":       {usual.method.name, "recycled"},
		"none":          {usual.method.name, "recycled"}, // fast, and not durable
		"append":        {usual.method.name, "append"},
		methods[1].name: {methods[1].name, "recycled"},
	} {
		if methods[1].lossy != "" && name == methods[1].name {
			want = []string{usual.method.name, "recycled"}
		}
		v, err := Judge(harness.Machine{}, measured(t, faster(name)))
		if err != nil || !slices.Equal([]string{v.Method, v.Layout}, want) {
			t.Errorf("%s: %s, %s (%v)", name, v.Method, v.Layout, err)
		}
	}
}

// TestMethodIsNotRecommendedOverItself: syncs can be faster while busy processors don't sleep.
func TestMethodIsNotRecommendedOverItself(t *testing.T) {
	v, err := Judge(harness.Machine{}, measured(t, func(s setting) sleeper {
		if s.busy {
			return sleeper{500 * time.Microsecond, 500 * time.Microsecond}
		}
		return sleeper{time.Millisecond, time.Millisecond}
	}))
	if err != nil || !strings.Contains(v.String(), "no durable method is faster") {
		t.Errorf("%v %v", v, err)
	}
}

// TestPolicy: a batch is worth it unless its sync takes as long as one for each of its records.
func TestPolicy(t *testing.T) {
	for want, perRecord := range map[string]time.Duration{"group": 0, "always": time.Millisecond} {
		v, err := Judge(harness.Machine{}, measured(t, func(s setting) sleeper {
			d := time.Millisecond + time.Duration(s.records-1)*perRecord
			return sleeper{d, d}
		}))
		if err != nil || v.Policy != want {
			t.Errorf("%s, want %s (%v)", v.Policy, want, err)
		}
	}
	if _, err := Judge(harness.Machine{}, nil); err == nil {
		t.Error("a verdict on nothing")
	}
}

// TestNoisyRoundsAreInconclusive: a wide interval proves neither that a batch gains nothing, nor that no method is faster.
func TestNoisyRoundsAreInconclusive(t *testing.T) {
	results := measured(t, func(s setting) sleeper {
		d := time.Duration(s.records) * time.Millisecond
		return sleeper{d, d}
	})
	round := &find(results, usual).Rounds[0]
	round.P50, round.PerSecond = 2*round.P50, 1.12*round.PerSecond
	v, err := Judge(harness.Machine{}, results)
	if err != nil || v.Policy != "group" || strings.Count(v.String(), "inconclusive") != 2 {
		t.Errorf("%v %v", v, err)
	}
}
