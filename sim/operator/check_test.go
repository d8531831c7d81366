package operator

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/snapshot"
)

// failedCheck plays a sequence, plants an error, and returns the name of the check that then fails, or "".
func failedCheck(t *testing.T, text string, plant func(*world)) (name string) {
	w := &world{sequence: mustParse(t, text), rand: rand.New(rand.NewPCG(1, 0)), benches: &snapshot.Benches{}, rewired: -time.Hour, oracle: newOracle()}
	defer func() {
		if f := w.finish(recover()).Failure; f != nil {
			name = f.Check
		}
	}()
	w.build()
	for _, st := range w.sequence.steps {
		w.play(st)
	}
	plant(w)
	if f := w.overdue(); f != nil {
		panic(f)
	}
	return ""
}

func TestChecksReportPlantedErrors(t *testing.T) {
	readGoesBack := func(w *world) {
		w.shown[len(w.shown)-1].revision += 100
		w.probe()
	}
	for name, c := range map[string]struct {
		sequence string
		plant    func(*world)
		want     check
	}{
		"nothing":                         {"fresh: revert 3", func(*world) {}, check{}},
		"a read goes back after a revert": {"fresh: revert 3", readGoesBack, missingWrite},
		"a read goes back after a wipe":   {"fresh: wipe 3", readGoesBack, missingWrite},
		"a reverted member doesn't serve": {"fresh: stop 3; copy 3; revert 3; start 3", func(w *world) {
			p := w.machines[2].process
			p.ready, p.serves = false, false
		}, staysOut},
		"a ready member completes no write": {"fresh: put", func(w *world) {
			w.suspect[w.machines[2].volume.Incarnation] = true
			w.machines[2].process.serves = false
		}, onlyReady},
	} {
		if got := failedCheck(t, c.sequence, c.plant); got != c.want.name {
			t.Errorf("%s: reported by %q, want %q", name, got, c.want.name)
		}
	}
}
