package memguard

import (
	"context"
	"errors"
	"log/slog"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/health/capacity"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/settings"
)

// threeAndLearner has the voters 1 to 3 and the learner 4.
var threeAndLearner = raft.Configuration{Members: []raft.Member{
	{ID: 1, Incarnation: 1, Voter: true}, {ID: 2, Incarnation: 1, Voter: true}, {ID: 3, Incarnation: 1, Voter: true}, {ID: 4, Incarnation: 1},
}}

func TestQuorumCapacity(t *testing.T) {
	for name, c := range map[string]struct {
		capacities map[uint64]int64
		want       int64
	}{
		"one small voter":           {map[uint64]int64{1: 900, 2: 800, 3: 100}, 800},
		"two small voters":          {map[uint64]int64{1: 900, 2: 200, 3: 100}, 200},
		"one exhausted":             {map[uint64]int64{1: Unbounded, 2: Unbounded, 3: Exhausted}, Unbounded},
		"two exhausted":             {map[uint64]int64{1: Unbounded, 2: Exhausted, 3: Exhausted}, Exhausted},
		"one small, one down":       {map[uint64]int64{1: 900, 3: 100}, 100},
		"a learner doesn't help":    {map[uint64]int64{1: 900, 2: 200, 3: 100, 4: 900}, 200},
		"a learner doesn't hinder":  {map[uint64]int64{1: 900, 2: 800, 4: Exhausted}, 800},
		"no quorum can be reached":  {map[uint64]int64{1: 900}, Unbounded},
		"peers of earlier releases": {map[uint64]int64{1: 900, 2: Unbounded, 3: Unbounded}, Unbounded},
	} {
		if got := quorumCapacity(&threeAndLearner, c.capacities); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}

// fakeMember is member 1 of threeAndLearner. The links to 2 and 3 are up for so long.
type fakeMember struct {
	bytes int64
	up    time.Duration
	state *State
}

func (m *fakeMember) Status() api.Status {
	return api.Status{Head: api.Head{Bytes: m.bytes}, Raft: raft.Status{Config: raft.ConfigAt{Config: threeAndLearner}}}
}

func (m *fakeMember) Members() []state.Member {
	return []state.Member{{ID: 1, Name: "a"}, {ID: 2, Name: "b"}, {ID: 3, Name: "c"}}
}
func (m *fakeMember) Connected(uint64) (time.Duration, bool) { return m.up, m.up > 0 }
func (m *fakeMember) SetMemory(s *State)                     { m.state = s }

func newGuard(m *fakeMember, limit int64, ask func(context.Context, state.Member) (int64, error)) *Guard {
	set := &settings.Settings{Member: 1}
	set.MemoryLimitBytes = limit
	return New(set, slog.New(slog.DiscardHandler), m, ask)
}

var held []byte

// The real heap: pressure begins near the limit, and ends although nothing else starts a collection.
func TestPressureOfTheRealHeap(t *testing.T) {
	m := &fakeMember{}
	g, now := newGuard(m, 128<<20, nil), time.Now()
	g.check(t.Context(), now)
	if m.state.Problem(0) != "" {
		t.Fatalf("with an empty heap: %s", m.state.Problem(0))
	}
	held = make([]byte, 116<<20)
	runtime.GC()
	g.check(t.Context(), now)
	if !strings.Contains(m.state.Problem(0), "memory limit of 128 MiB") {
		t.Fatalf("with %d MiB on the heap: %+v", len(held)>>20, m.state)
	}
	held = nil
	g.check(t.Context(), now.Add(refreshPeriod))
	if m.state.Problem(0) != "" {
		t.Errorf("after the memory was freed: %s", m.state.Problem(0))
	}
}

func TestPressureHysteresis(t *testing.T) {
	pressure := false
	for i, step := range []struct {
		used int64
		want bool
	}{{880, false}, {900, true}, {860, true}, {840, false}, {880, false}} {
		// Garbage doesn't count.
		u := capacity.Usage{Live: step.used - 200, Overhead: 100, OffHeap: 100, Objects: 5000}
		if pressure = underPressure(u, 1000, pressure); pressure != step.want {
			t.Errorf("step %d, %d of 1000 used: pressure is %v", i, step.used, pressure)
		}
	}
}

func TestPeersAreAsked(t *testing.T) {
	var answer, requests atomic.Int64
	m := &fakeMember{up: time.Hour}
	g, now := newGuard(m, -1, func(context.Context, state.Member) (int64, error) {
		requests.Add(1)
		if answer.Load() == 0 {
			return 0, errors.New("404")
		}
		return answer.Load(), nil
	}), time.Now()
	expect := func(when string, after time.Duration, wantRequests, wantCapacity int64) {
		t.Helper()
		now = now.Add(after)
		for range 2 { // the second check sees the responses
			g.check(t.Context(), now)
			g.asking.Wait()
		}
		if n := requests.Swap(0); n != wantRequests || m.state.Capacity() != wantCapacity {
			t.Errorf("%s: %d requests, capacity %d; want %d, %d", when, n, m.state.Capacity(), wantRequests, wantCapacity)
		}
	}
	answer.Store(500)
	expect("at first", 0, 2, 500)
	if problem := m.state.Problem(500); !strings.HasSuffix(problem, "full on b, c") {
		t.Errorf("problem: %q", problem)
	}
	answer.Store(600)
	expect("a second later", time.Second, 0, 500)
	m.bytes += refreshGrowth
	expect("after growth", 0, 2, 600)
	answer.Store(0)
	expect("without a response", refreshPeriod, 2, 600)
	m.up = time.Millisecond
	expect("after a restart with an earlier release", time.Second, 2, Unbounded)
}
