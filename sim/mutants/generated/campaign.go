package main

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// campaign judges a sample.
type campaign struct {
	overlay *overlay
	results []*result
	labels  map[string]label
	last    map[string]result // the published results, by ID
}

func newCampaign(o *overlay, sample []*mutant) (*campaign, error) {
	labels, err := readLabels(labelsDir)
	if err != nil {
		return nil, err
	}
	c := &campaign{overlay: o, labels: labels}
	for _, m := range sample {
		c.results = append(c.results, &result{mutant: m, label: labels[m.id()], ID: m.id()})
	}
	c.last, err = readResults(resultsFile)
	if err != nil {
		return nil, err
	}
	return c, o.write(sample)
}

// testOwn gives each mutant to the tests of its own package.
func (c *campaign) testOwn() error {
	for _, pkg := range engine {
		mutants := filter(c.results, func(r *result) bool { return r.pkg() == pkg })
		if err := c.test(pkg, mutants, func(r *result) *verdict { return &r.Own }); err != nil {
			return err
		}
	}
	return nil
}

// simulate gives the survivors to the simulators. The simulators also get every dropped sync, which they must notice
// themselves, and every mutant of an estimate, which reports their own score.
func (c *campaign) simulate() error {
	mutants := filter(c.results, func(r *result) bool { return !r.killed() || r.kind == droppedSync || r.forEstimate() })
	if len(mutants) == 0 {
		return nil
	}
	fmt.Fprintf(os.Stderr, "compiling the simulators for %d mutants\n", len(mutants))
	p, err := newSimulators(c.overlay, *seeds)
	if err != nil {
		return err
	}
	for _, r := range mutants {
		r.simulated = true
	}
	return c.hunt(p, mutants, func(r *result) *verdict { return &r.Simulator })
}

// testDrivers gives each survivor to the tests of the packages that use its package.
func (c *campaign) testDrivers() error {
	for _, pkg := range drivers {
		mutants := filter(c.results, func(r *result) bool {
			return !r.killed() && slices.Index(engine, r.pkg()) < slices.Index(engine, pkg)
		})
		if err := c.test(pkg, mutants, func(r *result) *verdict { return &r.Drivers }); err != nil {
			return err
		}
	}
	return nil
}

func (c *campaign) test(pkg string, mutants []*result, verdictOf func(*result) *verdict) error {
	testFiles, err := filepath.Glob(pkg + "/*_test.go")
	if err != nil || len(testFiles) == 0 || len(mutants) == 0 {
		return err
	}
	fmt.Fprintf(os.Stderr, "compiling the tests of %s for %d mutants\n", pkg, len(mutants))
	p, err := newTests(c.overlay, pkg, cmp.Or(*tests, "."))
	if err != nil {
		return err
	}
	return c.hunt(p, mutants, verdictOf)
}

// hunt runs a program on some mutants, and fills in the verdict of that program.
func (c *campaign) hunt(p *program, mutants []*result, verdictOf func(*result) *verdict) error {
	h := newHunter(p, func(m *mutant) time.Duration { return budgetOf(m, c.labels[m.id()], p) })
	return inParallel("mutants in "+p.subject(), len(mutants), func(i int) error {
		r := mutants[i]
		last := c.last[r.ID]
		if err := h.hunt(r.mutant, *verdictOf(&last), verdictOf(r)); err != nil {
			return err
		}
		fmt.Printf("%v\n\t%s\n", r.mutant, verdictOf(r).describe())
		return nil
	})
}

// syncBudgetFactor gives a dropped sync more time, because every run reaches a sync, and few runs depend on that sync.
const syncBudgetFactor = 4

// budgetOf returns the CPU time that a program may spend on a mutant. If a library's tests must kill the mutant, they
// all run, so that the command's success doesn't depend on their order or on the machine's speed.
func budgetOf(m *mutant, l label, p *program) time.Duration {
	switch {
	case m.inLibrary() && p.pkg == m.pkg() && !m.forEstimate() && !l.harmless:
		return math.MaxInt64
	case m.kind == droppedSync:
		return syncBudgetFactor * *budget
	}
	return *budget
}

// checkGaps lists the mutants that need a check, a test or another label.
func (c *campaign) checkGaps() error {
	var errs []error
	for _, r := range c.results {
		if gap := r.gap(); gap != "" {
			errs = append(errs, fmt.Errorf("%v\n\t%s", r.mutant, gap))
		}
	}
	if len(errs) == 0 {
		return nil
	}
	return fmt.Errorf("%d mutants need a test, or a change in %s:\n%w", len(errs), labelsDir, errors.Join(errs...))
}
