package diskfaults

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// firstDraw returns the first seed's draw that has what a test is about. Released members are left out, for
// they can't be built in a shallow clone.
func firstDraw(has func(*draw) bool) *draw {
	for seed := uint64(1); ; seed++ {
		if d := newDraw(seed); d.releases == today && has(d) {
			return d
		}
	}
}

// TestMix plays a few of the rounds that `make disk-faults MIX=50` draws.
func TestMix(t *testing.T) {
	t.Parallel()
	for name, has := range map[string]func(*draw) bool{
		"copies beside members that run on": func(d *draw) bool { return d.sound() && d.count(runsOn) == 2 && len(d.beside) == 2 },
		"all disks old, a copy beside":      func(d *draw) bool { return d.site && d.sound() && len(d.beside) == 1 },
		"an emptied majority":               func(d *draw) bool { return d.count(emptied) == 2 && d.count(kept) == 1 },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := &mixRound{draw: firstDraw(has), allowed: recoveryTime}
			out := r.play(newTrial(t), holdfast())
			t.Logf("seed %d: %s: %s", out.Seed, out.Steps, out)
			if out.err != nil {
				t.Fail()
			}
		})
	}
}

// TestMixSeesFaults: the rules notice a cluster that has lost its keys, and one whose members don't come back.
func TestMixSeesFaults(t *testing.T) {
	t.Parallel()
	r := &mixRound{
		draw:    firstDraw(func(d *draw) bool { return d.sound() && d.count(emptied) == 1 && len(d.beside) == 0 }),
		allowed: 5 * time.Second,
	}
	if err := r.play(newTrial(t), neverRejoining()).err; err == nil || !strings.Contains(err.Error(), "not all members recovered") {
		t.Fatalf("a member that may not join again: %v", err)
	}
	err := r.Try(func() {
		r.killAll()
		r.Wipe(all...)
		r.startReady(all...)
		poll.Until(t, "a read", func() bool { return r.look(all) > 0 })
	})
	if err == nil || !strings.Contains(err.Error(), "serves without") {
		t.Errorf("an empty cluster: %v", err)
	}
}
