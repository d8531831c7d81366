package crashtest

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/course/internal/lab/store"
)

const (
	dirDefault = "testdata/crashes"
	// labBudgets is the default budget, as a multiple of the lab's, because real engines use more disk operations.
	labBudgets = 2
	// passBudgetMax is the largest budget for one set of workloads.
	passBudgetMax = 4
)

func (o Options) contract() (store.Contract, error) {
	c := store.Contract{
		Guarantees:    store.Guarantees(cmp.Or(o.Guarantees, Durable|Atomic)),
		Faults:        store.Faults(cmp.Or(o.Faults, Crashes)).Complete(),
		Budget:        cmp.Or(o.Budget, 1),
		ValueBytesMax: o.ValueBytesMax,
	}
	const forHistory = Durable | ShownIsDurable | Revisions
	switch {
	case c.Guarantees&^store.AllGuarantees != 0 || c.Faults&^store.AllFaults != 0:
		return c, errors.New("Options.Guarantees or Options.Faults has an unknown bit; combine only the constants of package crashtest")
	case o.Guarantees&History != 0 && o.Guarantees&forHistory != forHistory:
		return c, errors.New("Options.Guarantees has History without Durable, ShownIsDurable and Revisions; add those guarantees, or remove History")
	case o.Guarantees&ShownIsDurable != 0 && o.Guarantees&Durable == 0:
		return c, errors.New("Options.Guarantees has ShownIsDurable without Durable, but each commit is read; add Durable, or remove ShownIsDurable")
	case !(c.Budget > 0 && c.Budget <= 1e6):
		return c, fmt.Errorf("Options.Budget is %v; use a factor above 0 and up to a million, such as 0.1 or 10", o.Budget)
	case o.ValueBytesMax < 0:
		return c, fmt.Errorf("Options.ValueBytesMax is %d; use a positive size, or 0 for no limit", o.ValueBytesMax)
	}
	return c, nil
}

// search spends a large budget on several passes with different workloads.
func search(t *testing.T, open Open, o Options, failed func(*testing.T, *Failure)) {
	t.Helper()
	contract, err := o.contract()
	if err != nil {
		t.Fatal("crashtest: ", err)
	}
	passes := math.Ceil(contract.Budget / passBudgetMax)
	contract.Budget *= labBudgets / passes
	ended := false
	for _, check := range contract.Checks() {
		t.Run(check, func(t *testing.T) {
			for pass := uint32(0); pass < uint32(passes) && !ended; pass++ {
				job := store.Job{Check: check, Seed: o.Seed + pass*0x9E3779B1, Shrink: true, Contract: &contract}
				ended = true // unless the pass succeeds
				if f := perform(t, job, open, cmp.Or(o.Dir, dirDefault)); f != nil {
					failed(t, f)
					return
				}
				ended = false
			}
		})
		if ended {
			return
		}
	}
}

func perform(t *testing.T, job store.Job, open Open, dir string) *Failure {
	outcome, err := job.Perform(open.adapted(job.Contract.Guarantees))
	if err != nil {
		t.Fatal("crashtest: ", err)
	}
	if outcome.Verdict == store.Passed {
		if extent := strings.TrimSpace(outcome.Reason + "\n" + outcome.Detail); extent != "" {
			t.Log(extent)
		}
		return nil
	}
	f := describe(&outcome)
	if err := f.save(&outcome, open, dir, t.Name()); err != nil {
		t.Fatalf("%v\ncrashtest: the failure could not be saved: %v; set Options.Dir to a writable directory", f, err)
	}
	return f
}

func replay(t *testing.T, open Open, dir string) *Failure {
	t.Helper()
	outcome, err := store.Replay(open.adapted, dir)
	if err != nil {
		t.Fatalf("crashtest: %v; pass the directory that a failure names", err)
	}
	if outcome.Verdict == store.Passed {
		return nil
	}
	f := &Failure{Reason: outcome.Reason, Dir: dir}
	f.report = heading(&outcome) + sequence("The replay, from the saved image on:", &outcome)
	return f
}
