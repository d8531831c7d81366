package timed

import (
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed of TestAdmissionDoesNoHarm")
	seeds     = flag.Uint64("seeds", 3, "the number of seeds of TestAdmissionDoesNoHarm")
)

// TestAdmissionDoesNoHarm compares drawn cases with and without admission. docs/reference/busy-clients.md has the rules.
func TestAdmissionDoesNoHarm(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			checkCase(t, drawCase(seed))
		})
	}
}

// checkCase fails for any new error. Most runs are too short to settle a miss of a latency or a throughput, so such a
// case is judged by a longer run.
func checkCase(t *testing.T, c *loadCase) {
	misses := compare(t, c, 1)
	if len(misses) > 0 {
		t.Logf("repeated for longer: %s", misses[0])
		misses = compare(t, c, 4)
	}
	if len(misses) > 0 || t.Failed() {
		t.Errorf("%v\n%s", c, strings.Join(misses, "\n"))
	}
}

// comparison holds the two runs of a case.
type comparison struct {
	t       *testing.T
	c       *loadCase
	off, on *trial
	misses  []string
}

func compare(t *testing.T, c *loadCase, length time.Duration) (misses []string) {
	k := comparison{t: t, c: c, on: c.try(t, variant{admission: true, length: length, load: 1})}
	if c.modest {
		k.checkModest()
	}
	switch {
	case c.clients[len(c.clients)-1].callers == 0:
		k.checkOpenLoads()
	case !c.modest:
		k.checkThroughput()
	}
	return k.misses
}

// without returns the run without admission.
func (k *comparison) without() *trial {
	if k.off == nil {
		k.off = k.c.try(k.t, variant{length: k.on.length, load: 1})
	}
	return k.off
}

func (k *comparison) miss(format string, args ...any) {
	k.misses = append(k.misses, fmt.Sprintf(format, args...))
}

func (k *comparison) checkOpenLoads() {
	for i, l := range k.c.clients {
		on, off := &k.on.records[i], &k.without().records[i]
		got, had := on.percentile(90, 0, k.on.end), off.percentile(90, 0, k.off.end)
		newErrors := on.failed > 0 && off.failed == 0
		switch {
		case !newErrors && (l.callers > 0 || got <= 2*had+50*ms):
		case !k.c.try(k.t, variant{length: k.on.length, load: 1 / 0.7}).sustained():
			k.t.Log("not judged: the load exceeds 70% of the capacity")
			return
		case newErrors:
			k.t.Errorf("client %d has %d errors, and none without admission", i, on.failed)
		default:
			k.miss("client %d has a p90 of %v, and %v without admission", i, got.Round(ms), had.Round(ms))
		}
	}
}

func (k *comparison) checkThroughput() {
	want := 0.9
	if k.c.oddity != "" && k.c.oddity != farAway {
		want = 0.8
	}
	if kept := k.on.throughput() / k.without().throughput(); kept < want {
		k.miss("the client keeps %.0f%% of its throughput", 100*kept)
	}
}

func (k *comparison) checkModest() {
	idle := k.c.try(k.t, variant{length: k.on.length})
	var longest time.Duration
	for _, l := range k.c.clients {
		longest = max(longest, k.c.serviceTime(l.command))
	}
	for i, b := range k.on.bystanders {
		if len(b.problems) > 0 && len(idle.bystanders[i].problems) == 0 {
			k.t.Errorf("bystander %d: %s", i, strings.Join(b.problems, "; "))
		}
		for column, name := range columnNames {
			bound := 100*ms + 2*idle.modest[i][column] + 3*longest + k.c.conflict()
			if k.c.oddity == slowApply && k.c.odd == 0 {
				bound *= 2 // the followers learn late of the leader's backlog
			}
			if got := k.on.modest[i][column]; got > bound {
				k.miss("the %s of bystander %d has a p90 of %v, and the bound is %v", name, i, got.Round(ms), bound.Round(ms))
				return
			}
		}
	}
}

// conflict returns the time by which the bound yields to the other two rules. Those rules need batches that outlast the
// slowest syncs, and every client waits for those batches.
func (c *loadCase) conflict() (yield time.Duration) {
	for _, p := range c.phases {
		yield = max(yield, 8*p.disk.longest())
	}
	return yield
}
