package main

import (
	"fmt"
	"io"
	"slices"
	"time"
)

// A sample takes mutants that needed few seeds in the recorded results. Such a mutant needs few seeds again, though
// not the same number, because any change to a run's random draws changes which seed exposes the mutant.
const (
	sampleNeeded = 12  // maximum number of seeds in the recorded results
	sampleSeeds  = 150 // seeds tried before a mutant counts as a survivor
)

// quicklyKilled returns the mutants from which a sample is taken, those that needed the fewest seeds first.
func quicklyKilled(known *results) []mutant {
	list := slices.DeleteFunc(slices.Clone(mutants), func(m mutant) bool {
		o := known.rows[m.id]
		return !m.simulated() || o.KilledBy == "" || o.Seeds > sampleNeeded
	})
	slices.SortStableFunc(list, func(a, b mutant) int { return known.rows[a.id].Seeds - known.rows[b.id].Seeds })
	return list
}

// onePerCheck keeps the first mutant that each check has killed.
func onePerCheck(list []mutant, known *results) (sample []mutant) {
	seen := map[string]bool{}
	for _, m := range list {
		if check := known.rows[m.id].KilledBy; !seen[check] {
			sample, seen[check] = append(sample, m), true
		}
	}
	return sample
}

// sample runs one quickly killed mutant for each check, to detect a check that has stopped working. With a positive
// budget, sample instead runs quickly killed mutants until that time has passed.
func (h *hunter) sample(w io.Writer, known *results, budget time.Duration) error {
	list := quicklyKilled(known)
	if len(list) == 0 {
		return fmt.Errorf("no mutant has a recorded kill within %d seeds; run make mutants first", sampleNeeded)
	}
	if budget <= 0 {
		list = onePerCheck(list, known)
	}
	h.seeds = min(h.seeds, sampleSeeds)
	began, done := time.Now(), 0
	for done < len(list) && (budget <= 0 || done == 0 || time.Since(began) < budget) {
		o, err := h.hunt(&list[done], outcome{})
		if err != nil {
			return err
		}
		row(w, &o, false)
		if o.survived() {
			return fmt.Errorf("mutant %s (%s) survived %d seeds; it needed %d before", o.Mutant, o.Name, o.Seeds, known.rows[o.Mutant].Seeds)
		}
		done++
	}
	fmt.Fprintf(w, "%d of %d mutants of the sample ran in %.0f s, all killed\n", done, len(list), time.Since(began).Seconds())
	return nil
}
