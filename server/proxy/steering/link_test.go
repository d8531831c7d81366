package steering

import (
	"errors"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// The link to a member has been congested for a while, at each phase of the checks.
func TestCongestionEnds(t *testing.T) {
	reports := congests
	reports.err = errors.New("no leader")
	for name, c := range map[string]struct {
		then    behavior
		within  time.Duration
		evicted bool
	}{
		"the member hangs":               {hangs, 4100 * time.Millisecond, true},
		"the member was catching up":     {catchesUp, 4100 * time.Millisecond, true},
		"a late check fails":             {reports, congests.delay + time.Second, true},
		"the check needs another moment": {passes, time.Minute, false},
	} {
		t.Run(name, func(t *testing.T) {
			for lasts := 3 * time.Second; lasts < 6*time.Second; lasts += 130 * time.Millisecond {
				simulate(t, 3, func(t *testing.T, members []*fake, _ *proc.Output) {
					m := members[0]
					evicted := m.Evicted()
					m.set(congests)
					time.Sleep(lasts)
					if !c.evicted { // the ping overtakes the check, which waits for the upload to be applied
						m.set(catchesUp)
						time.Sleep(time.Second)
					}
					m.set(c.then)
					time.Sleep(c.within)
					if (evicted.Err() != nil) != c.evicted {
						t.Fatalf("after congestion for %v: evicted: %v", lasts, evicted.Err())
					}
				})
			}
		})
	}
}
