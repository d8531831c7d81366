package main

import (
	"fmt"
	"io"
	"time"
)

// A sample takes mutants that needed few seeds in the recorded results. Such a mutant needs few seeds again, though
// not the same number, because any change to a run's random draws changes which seed exposes the mutant.
const (
	sampleNeeded = 12  // maximum number of seeds in the recorded results
	sampleSeeds  = 150 // seeds tried before a mutant counts as a survivor
	sampleDays   = 4   // the samples of this many consecutive days contain all such mutants
)

// sampleOfDay returns the index of the day's first mutant in a circular list of total mutants, and the sample's size.
func sampleOfDay(day, total int) (first, size int) {
	size = (total + sampleDays - 1) / sampleDays
	return day % sampleDays * size, size
}

// sample runs the day's share of the quickly killed mutants, so that a check that has stopped working is found within
// days. With a positive budget, sample instead runs mutants until that time has passed.
func (h *hunter) sample(w io.Writer, known *results, day int, budget time.Duration) error {
	var list []mutant
	for i := range mutants {
		o, ok := known.rows[mutants[i].id]
		if ok && mutants[i].simulated() && o.KilledBy != "" && o.Seeds <= sampleNeeded {
			list = append(list, mutants[i])
		}
	}
	if len(list) == 0 {
		return fmt.Errorf("no mutant has a recorded kill within %d seeds; run make mutants first", sampleNeeded)
	}
	h.seeds = min(h.seeds, sampleSeeds)
	first, size := sampleOfDay(day, len(list))
	if budget > 0 {
		first, size = first+day/sampleDays, len(list) // a short budget also reaches each mutant on some day
	}
	began, done := time.Now(), 0
	for done < size && (budget <= 0 || done == 0 || time.Since(began) < budget) {
		o, err := h.hunt(&list[(first+done)%len(list)], outcome{})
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
