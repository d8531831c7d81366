package window

import (
	"testing"
	"time"
)

// A report without bytes must not end the sample, whatever has preceded that report.
func TestEmptyCommitChangesNothing(t *testing.T) {
	w := NewBytes(1 << 30)
	for i, step := range []func(){
		func() {},
		func() { w.Admitted(time.Second, 100) },
		func() { w.Admitted(time.Second, 50) },
		func() { w.Committed(2*time.Second, 50, 70) },
		func() { w.Lost(100) },
		func() { w.Admitted(3*time.Second, 1) },
		func() { w.Committed(4*time.Second, 1, 1) },
	} {
		step()
		before := w
		w.Committed(0, 0, 0)
		if w != before {
			t.Errorf("after step %d: the window changed from %+v to %+v", i, before, w)
		}
	}
}
