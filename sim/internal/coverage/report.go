package main

import (
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/holdfast-db/holdfast/sim/internal/site"
)

// report prints the table of the manual. With details, it first lists the targets that no run has reached.
func (t *tally) report(w io.Writer, details bool) {
	missed := func(names []string) []string {
		return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return t.reached[name] > 0 })
	}
	calls, stacks := missed(t.calls), missed(slices.Sorted(maps.Keys(t.stacks)))
	if details {
		for _, b := range t.blocks {
			if !b.excluded && !b.assertion && t.reached[b.name] == 0 {
				fmt.Fprintln(w, "not reached:", b.name)
			}
		}
		for _, name := range slices.Concat(calls, stacks) {
			fmt.Fprintln(w, "never failed:", name)
		}
	}
	fmt.Fprintln(w, "| package | blocks | excluded | assertions | reached | not reached | coverage |\n|---|--:|--:|--:|--:|--:|--:|")
	for _, pkg := range site.Engine {
		t.writeRow(w, "`"+pkg+"`", pkg)
	}
	t.writeRow(w, "total", site.Engine...)
	fmt.Fprintf(w, "\n%d runs inject an error at %d of the %d calls that change the disk, and in %d of the %d call stacks that they see.\n",
		t.runs, len(t.calls)-len(calls), len(t.calls), len(t.stacks)-len(stacks), len(t.stacks))
}

func (t *tally) writeRow(w io.Writer, title string, packages ...string) {
	var excluded, assertions, reached, missed int
	for _, b := range t.blocks {
		switch {
		case !slices.Contains(packages, b.pkg):
		case b.excluded:
			excluded++
		case b.assertion:
			assertions++
		case t.reached[b.name] > 0:
			reached++
		default:
			missed++
		}
	}
	fmt.Fprintf(w, "| %s | %d | %d | %d | %d | %d | %.1f%% |\n", title, excluded+assertions+reached+missed,
		excluded, assertions, reached, missed, 100*float64(reached)/float64(reached+missed))
}
