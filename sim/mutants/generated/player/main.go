// Command player plays one run of a simulator, with all checks. If the run fails, the command prints the failure and
// exits with status 1.
//
//	player LINE          play a line in the form of the corpus
//	player -list SEEDS   print the corpus, the built-in scenarios, and this many seeds of each mode
package main

import (
	"flag"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/internal/corpus"
)

// ordinaryEvery thins out the ordinary seeds, which take several times as long as the others.
const ordinaryEvery = 4

func main() {
	seeds := flag.Int("list", -1, "print the runs, with this many seeds of each mode")
	flag.Parse()
	debug.SetGCPercent(400) // a run allocates much and keeps little
	var err error
	if *seeds >= 0 {
		err = list(uint64(*seeds))
	} else {
		err = corpus.Play(flag.Arg(0))
	}
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

func list(seeds uint64) error {
	lines, err := corpus.ReadLines(corpus.File)
	if err != nil {
		return err
	}
	for _, name := range sim.Stories() {
		lines = append(lines, "--scenario "+name)
	}
	for seed := uint64(1); seed <= seeds; seed++ {
		lines = append(lines, fmt.Sprintf("--seed %d --faults sites", seed), corpus.Operators(seed))
		if seed%ordinaryEvery == 0 {
			lines = append(lines, fmt.Sprint("--seed ", seed/ordinaryEvery))
		}
	}
	slices.Sort(lines)
	_, err = fmt.Println(strings.Join(slices.Compact(lines), "\n"))
	return err
}
