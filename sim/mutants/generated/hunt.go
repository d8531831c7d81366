package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// verdict is the outcome of a mutant in the simulators or in the tests.
type verdict struct {
	Run     string `json:"run,omitempty"`     // the run that killed the mutant
	Package string `json:"package,omitempty"` // the package of that run, if the run is a test
	Failure string `json:"failure,omitempty"`
	// Reaching counts the runs that reach a survivor, and Tried those that fitted into the budget.
	Reaching int `json:"reaching,omitempty"`
	Tried    int `json:"tried,omitempty"`
}

func (v *verdict) killed() bool { return v.Failure != "" }

// hunter runs one program on mutants.
type hunter struct {
	*program
	budget   func(*mutant) time.Duration // CPU time for one mutant
	controls func() ([]execution, error)
}

func newHunter(p *program, budget func(*mutant) time.Duration) *hunter {
	return &hunter{program: p, budget: budget, controls: sync.OnceValues(p.passingControls)}
}

// passingControls executes every run without a mutant. A run that fails there can kill no mutant.
func (p *program) passingControls() ([]execution, error) {
	controls := make([]execution, len(p.runs))
	err := inParallel("runs of "+p.subject()+" without a mutant", len(p.runs), func(i int) (err error) {
		controls[i], err = p.control(p.runs[i])
		if failure := controls[i].Failure; failure != "" {
			fmt.Fprintf(os.Stderr, "%s is omitted, because it fails without a mutant: %s\n", p.runs[i], failure)
		}
		return err
	})
	return slices.DeleteFunc(controls, func(e execution) bool { return e.Failure != "" }), err
}

// hunt updates v. The run that killed the mutant last time goes first.
func (h *hunter) hunt(m *mutant, last verdict, v *verdict) error {
	if err := h.repeatKill(m, last, v); err != nil || v.killed() {
		return err
	}
	controls, err := h.controls()
	if err != nil {
		return err
	}
	reaching := promising(controls, m)
	v.Reaching += len(reaching)
	left := h.budget(m)
	for _, control := range reaching {
		if left <= 0 {
			break
		}
		left -= control.CPU
		v.Tried++
		if err := h.try(control, m, v); err != nil || v.killed() {
			return err
		}
	}
	return nil
}

func (h *hunter) repeatKill(m *mutant, last verdict, v *verdict) error {
	if !last.killed() || last.Package != h.pkg || !slices.Contains(h.runs, last.Run) {
		return nil
	}
	control, err := h.control(last.Run)
	if err != nil || control.Failure != "" || control.Reach[m.number] == 0 {
		return err
	}
	return h.try(control, m, v)
}

func (h *hunter) try(control execution, m *mutant, v *verdict) error {
	e, err := h.mutated(control, m)
	if e.Failure != "" {
		*v = verdict{Run: e.Run, Package: h.pkg, Failure: e.Failure}
	}
	return err
}

// promising returns the runs that reach a mutant. The modes of simulation get equal time, because each has other faults
// and checks. Within a mode, a run comes first if it is short and reaches the mutant often.
func promising(controls []execution, m *mutant) []execution {
	runs := slices.DeleteFunc(slices.Clone(controls), func(e execution) bool { return e.Reach[m.number] == 0 })
	cost := func(e execution) time.Duration { return e.CPU / time.Duration(e.Reach[m.number]*e.Reach[m.number]) }
	slices.SortStableFunc(runs, func(a, b execution) int { return cmp.Compare(cost(a), cost(b)) })
	spent := map[string]time.Duration{}
	endsAt := map[string]time.Duration{}
	for _, e := range runs {
		spent[mode(e.Run)] += e.CPU
		endsAt[e.Run] = spent[mode(e.Run)]
	}
	slices.SortStableFunc(runs, func(a, b execution) int { return cmp.Compare(endsAt[a.Run], endsAt[b.Run]) })
	return runs
}

// mode returns the mode of a simulator's run, or "" for a test.
func mode(run string) string {
	for _, name := range []string{"operators ", "--scenario ", "--faults ", "--seed "} {
		if strings.Contains(run, name) {
			return name
		}
	}
	return ""
}

const progressEvery = 30 * time.Second

// inParallel calls do for 0 to count-1 on all cores, until a call fails, and reports the progress.
func inParallel(subject string, count int, do func(i int) error) error {
	var started atomic.Int64
	var workers sync.WaitGroup
	progress := time.NewTicker(progressEvery)
	defer progress.Stop()
	errs := make([]error, runtime.GOMAXPROCS(0))
	for w := range errs {
		workers.Go(func() {
			for i := int(started.Add(1)) - 1; i < count; i = int(started.Add(1)) - 1 {
				if errs[w] = do(i); errs[w] != nil {
					started.Store(int64(count))
				}
				select {
				case <-progress.C:
					fmt.Fprintf(os.Stderr, "%d of %d %s\n", i+1, count, subject)
				default:
				}
			}
		})
	}
	workers.Wait()
	return errors.Join(errs...)
}
