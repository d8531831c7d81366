package admission

import (
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
)

// guard returns a command whose cost depends on the number of keys in a range.
func guard() state.Body {
	compare := mvcc.Compare{Key: []byte("p/"), End: []byte("p0"), Op: mvcc.CompareGreater, Target: mvcc.CompareMod}
	return &mvcc.TxnRequest{Compare: []mvcc.Compare{compare}}
}

// A repeated command needs no estimate from the apply actor. Other commands do, and so does a repetition after a break
// or after an election timeout of repetitions.
func TestRepeatedCommandKeepsItsEstimate(t *testing.T) {
	other := guard().(*mvcc.TxnRequest)
	other.Compare[0].End = []byte("q")
	for name, tt := range map[string]struct {
		next   state.Body
		ticks  int
		repeat bool
		want   bool
	}{
		"repeated":      {next: guard(), want: true},
		"another range": {next: other},
		"a delete":      {next: &mvcc.DeleteRangeRequest{Key: []byte("p/"), End: []byte("p0")}},
		"after a break": {next: guard(), ticks: 2},
		"for long":      {next: guard(), ticks: 2, repeat: true},
	} {
		m := newMember()
		complete := func(writes int) {
			for range writes {
				m.submit("A", guard())
			}
			for len(m.unapplied) > 0 {
				m.estimate(10 * time.Millisecond)
				m.commit()
				m.apply()
			}
		}
		complete(3)
		m.tick(0)
		for range tt.ticks * int(m.cfg.ElectionTicks) {
			if tt.repeat {
				complete(1)
			}
			m.tick(0)
		}
		next := m.submit("A", tt.next)
		if next.estimated != tt.want || tt.want && next.estimate < 10*time.Millisecond {
			t.Errorf("%s: %+v", name, next)
		}
	}
}

// A delete was estimated before its range was filled. The error must not multiply the next estimate.
func TestCorrectionIsBounded(t *testing.T) {
	var f Flow
	f.learn(&Write{estimated: true, estimate: time.Microsecond, Cost: 40 * time.Millisecond})
	if cost := f.costOf(&Write{estimate: 2 * time.Millisecond}); cost > 42*time.Millisecond {
		t.Errorf("the corrected estimate is %v", cost)
	}
}
