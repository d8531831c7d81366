package store

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
)

// TestEveryClassBeforeAnyRepeat has two scripts with ten classes each, of which one class has most of the points.
func TestEveryClassBeforeAnyRepeat(t *testing.T) {
	const classes, trialWork = 20, 1000
	for _, work := range []int64{2 * trialWork, 4 * trialWork, 50 * trialWork} {
		c := newChecker(nil, nil, options{}, rand.New(rand.NewPCG(1, 1)))
		tried := map[string]int{}
		for script := range 2 {
			var points []*point
			for i := range 500 {
				points = append(points, &point{class: class{kind: disk.OpSync, file: fmt.Sprintf("<%d-%d>", script, min(i, classes/2-1))}})
			}
			c.plan(points, sweep{work: work, wanted: func(*point) bool { return true }, trial: func(p *point, _ int) {
				if tried[p.file] > 0 && len(tried) < classes {
					t.Errorf("work %d: %s is repeated after %d classes", work, p.file, len(tried))
				}
				tried[p.file]++
				c.work += trialWork
			}})
		}
		c.runSweeps()
		summary, detail := c.extent()
		want := int(min(classes, 2*firstRoundsFactor*work/trialWork))
		if len(tried) != want || strings.Count(detail, "<") != classes-want || strings.Contains(summary, "left out") != (want < classes) {
			t.Errorf("work %d: %d classes were tried, want %d: %s\n%s", work, len(tried), want, summary, detail)
		}
		for file := range tried {
			if strings.Contains(detail, file) {
				t.Errorf("work %d: %s was tried, but counts as left out", work, file)
			}
		}
	}
}
