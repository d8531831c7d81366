package main

import (
	"fmt"
	"strings"

	"github.com/holdfast-db/holdfast/internal/web/page"
)

const searchCommand = holdfast + `sim search --preset all --file "$OUT/counterexample.txt"
	go test -vet=off -count=1 -timeout 0 -v -run '^TestSearchedMutants$' ./sim/mutants -search`

func searchTable(o *output) string {
	caught, mutants := map[string][]string{}, o.matches(`^mutant (\S+): caught by (\S+)$`)
	for _, m := range mutants {
		caught[m[1]] = append(caught[m[1]], m[0])
	}
	t := page.Table{Left: 4, Head: []string{"preset", "start", "bounds", "catches, among others", "states", "depth", "CPU time"}}
	for _, m := range o.matches(`^preset (\S+): (.*)\n.*: complete within these bounds: (.*)\n.* (\d+) states, up to depth (\d+)\.\n(?:(?:- |Events |Messages |Warning: never ).*\n)*(\S+ s) of CPU`) {
		t.Rows = append(t.Rows, []string{"`" + m[0] + "`", m[1], m[2], strings.Join(caught[m[0]], ", "), m[3], m[4], m[5]})
	}
	o.require(len(t.Rows) == len(o.matches(`^preset `)), "a search is not complete")
	return t.Markdown() + fmt.Sprintf("\nThese bounds catch %d of the %d safety mutants of `raft` that were searched; %s survive.\nAnother %s safety mutants need events that the search lacks, and were not run.",
		len(mutants)-len(caught["none"]), len(mutants), strings.Join(caught["none"], ", "), o.match(`^(\d+) mutants were not searched`)[0])
}
