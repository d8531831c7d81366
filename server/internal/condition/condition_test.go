package condition

import (
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

func TestEveryConditionHasACompleteRow(t *testing.T) {
	for i, r := range table {
		if r.condition != 1<<i || r.name == "" || r.meaning == "" {
			t.Errorf("row %d (%s) needs the constant at the same position, a name and a meaning", i, r.name)
		}
		if (r.err == nil) != (r.refuses == "") {
			t.Errorf("%s: err and refuses need each other", r.name)
		}
		needsError := r.readiness.check != "" && r.readiness.when != refusedRead && r.condition != Starting
		if needsError != (r.readiness.err != nil) {
			t.Errorf("%s: readiness has the error %v, want an error: %t", r.name, r.readiness.err, needsError)
		}
	}
}

func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func TestPublishedConditionBeginsAndEnds(t *testing.T) {
	var p Published
	p.Store(Draining, true)
	for range 2 {
		begun := p.Begun(Stranded)
		if closed(begun) || p.Load() != Draining {
			t.Fatalf("before the beginning: closed %t, conditions %v", closed(begun), p.Load())
		}
		if first, second := p.Store(Stranded, true), p.Store(Stranded, true); !first || second {
			t.Errorf("changed: %t, then %t", first, second)
		}
		if !closed(begun) || !closed(p.Begun(Draining)) || p.Load() != Stranded|Draining {
			t.Fatalf("after the beginning: closed %t, conditions %v", closed(begun), p.Load())
		}
		p.Store(Stranded, false)
	}
}

// The test holds the lock, so it hangs if a call needs the lock.
func TestRequestsNeedNoLockOrAllocation(t *testing.T) {
	var p Published
	p.Begun(Stopped)
	p.mu.Lock()
	defer p.mu.Unlock()
	allocations := testing.AllocsPerRun(10, func() {
		if p.Store(Stranded, false) || p.Load().Diverts(GrowingWrites) || closed(p.Begun(Stopped)) {
			t.Error("a healthy member has a condition")
		}
	})
	if allocations != 0 {
		t.Errorf("%v allocations", allocations)
	}
}

func TestThresholds(t *testing.T) {
	voter := &raft.Status{ID: 1, Incarnation: 7, Commit: 1001}
	voter.Committed.Config.Members = []raft.Member{{ID: 1, Incarnation: 7, Voter: true}}
	voter.Config = voter.Committed
	for want, m := range map[Set]Measurements{
		0:                  {Applied: 1, LeaderlessMS: 2000, WALWriteMS: 999, RefusedSnapshot: 1},
		CatchingUp:         {Applied: 0},
		ElectionOverdue:    {Applied: 1, LeaderlessMS: 2001},
		SlowDisk:           {Applied: 1, WALWriteMS: 1000},
		NoSpaceForSnapshot: {Applied: 1, RefusedSnapshot: 2},
		MemoryFull:         {Applied: 1, MemoryFull: true},
	} {
		m.Raft, m.ElectionMS = voter, 1000
		if got := m.Add(0); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
