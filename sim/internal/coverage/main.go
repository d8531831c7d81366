// Command coverage reports which blocks of the engine the simulators execute, and at which calls they fail a change of the
// disk. It replays the runs of corpus.txt, and omits the functions of exclusions.txt.
//
//	make sim-coverage COVERAGE_ARGS=-v               also list the blocks and sites that no run reaches
//	make sim-coverage COVERAGE_ARGS='-search 30m'    try new runs, and choose the corpus again
//
// The command first builds itself with an instrumented engine (instrument.go). source.go relates blocks to functions,
// corpus.go tries and chooses runs, and report.go prints the result.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"runtime/debug"
	"strings"

	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
	"github.com/holdfast-db/holdfast/sim/internal/corpus"
	"github.com/holdfast-db/holdfast/sim/laboratory/counters"
)

const home = "sim/internal/coverage"

var (
	corpusFile = flag.String("corpus", corpus.File, "the list of runs")
	searchFor  = flag.Duration("search", 0, "try new runs for this long, and rewrite the corpus")
	firstSeed  = flag.Uint64("seed", 1, "with -search: the first seed")
	onlySites  = flag.Bool("sites", false, "with -search: try only runs with faults by site")
	verbose    = flag.Bool("v", false, "list the blocks and sites that no run reaches")
	binary     = flag.String("build", "", "only write the instrumented program to this file")
)

func main() {
	flag.Parse()
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "coverage:", err)
		os.Exit(1)
	}
}

func run() error {
	root, err := checkout.Root()
	if err != nil {
		return err
	}
	if err := os.Chdir(root); err != nil {
		return err
	}
	if len(counters.Files) == 0 {
		return runInstrumented(*binary)
	}
	debug.SetGCPercent(400) // a run allocates much and keeps little
	src, err := readSource(counters.Files)
	if err != nil {
		return err
	}
	lines, err := corpus.ReadLines(*corpusFile)
	if err != nil {
		return err
	}
	t := newTally(src)
	for _, line := range lines {
		t.try(line)
	}
	if *searchFor > 0 {
		t.search(*searchFor, *firstSeed, *onlySites)
		err = os.WriteFile(*corpusFile, []byte(corpusHeading+strings.Join(t.choose(), "\n")+"\n"), 0o644)
	}
	t.report(os.Stdout, *verbose)
	if t.failures > 0 {
		err = errors.Join(err, fmt.Errorf("%d runs failed; their commands are listed above", t.failures))
	}
	return err
}
