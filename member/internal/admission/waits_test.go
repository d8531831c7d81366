package admission

import (
	"testing"

	"github.com/holdfast-db/holdfast/mvcc"
)

func putOf(bytes int) *mvcc.PutRequest {
	return &mvcc.PutRequest{Key: []byte("k"), Value: make([]byte, bytes)}
}

// Writes that wait for a lagging peer are no sign of lost writes, so the modest lane keeps its load, and thus its limit.
func TestLagDoesNotEmptyTheModestLane(t *testing.T) {
	m := newMember()
	m.tick(leader)
	m.submit("busy", putOf(256<<10))
	m.submit("modest", putOf(1<<10))
	want := m.Stats().Modest
	for range m.cfg.ElectionTicks - 1 {
		m.tick(leader)
	}
	if got := m.Stats().Modest; got != want || want.Bytes == 0 || m.Waiting() != 1 {
		t.Errorf("the modest lane's load was %+v and is %+v, with %d waiting writes", want, got, m.Waiting())
	}
}

// A lost write leaves the main lane after half an election timeout, even while modest writes commit and others are in
// flight. A write that has reached the log only waits for a sync, and stays.
func TestOnlyLostWriteLeavesTheMainLane(t *testing.T) {
	for _, lost := range []bool{true, false} {
		m := newMember()
		m.losing = lost
		m.submit("busy", putOf(1<<20))
		m.losing = false
		m.submit("busy", putOf(1<<20))
		m.submit("modest", putOf(1<<10))
		if lost {
			m.commit()
			m.apply()
		}
		m.submit("modest", putOf(1<<10))
		if m.Waiting() != 1 {
			t.Fatalf("lost = %t: %d writes wait, want the second large write", lost, m.Waiting())
		}
		for range m.cfg.ElectionTicks / 2 {
			m.tick(0)
		}
		if admitted := m.Waiting() == 0; admitted != lost {
			t.Errorf("lost = %t: the next write is admitted: %t", lost, admitted)
		}
	}
}
