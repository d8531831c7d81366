// Command generated measures how many mechanical bugs the unit tests and the simulators detect. README.md has the
// method and the usage.
//
// rewrite.go finds the mutants in the source, by the rules in kinds_main.go and kinds_estimate.go, and mutant.go names
// and samples them. build.go compiles a sample into one overlay, in which package active switches one mutant on.
// program.go executes a run within limits, journal.go remembers the outcome, hunt.go chooses a mutant's runs, and
// campaign.go orders the programs. labels.go, results.go and report.go add the labels and the scores.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
)

const (
	home    = "sim/mutants/generated"
	workDir = "bin/mutants-generated"
)

var (
	estimate = flag.Uint64("estimate", 0, "judge the estimate's sample with this seed, instead of the main sample")
	seeds    = flag.Int("seeds", 100, "the number of seeds of each mode that are simulated besides the corpus")
	budget   = flag.Duration("budget", 2*time.Second, "the CPU time for one mutant in each package's tests, and in the simulators")
	only     = flag.String("only", "", "judge only the mutants with these comma-separated IDs, or whose line in -list contains one of the texts; publish nothing")
	list     = flag.Bool("list", false, "only list the sample")
	tests    = flag.String("run", "", "run only the tests of each mutant's own package that match this regular expression; publish nothing")
)

func main() {
	flag.Parse()
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "mutants-generated:", err)
		os.Exit(1)
	}
}

func run() error {
	if flag.NArg() > 0 || *seeds < 0 || *budget <= 0 {
		return errors.New("the command takes no arguments, negative counts or empty budget; see -help")
	}
	o, err := prepare()
	if err != nil {
		return err
	}
	sample := mainSample(o.mutants)
	if *estimate != 0 {
		sample = estimateSample(o.mutants, *estimate)
	}
	sample = selection(o.mutants, sample, *only)
	if len(sample) == 0 {
		return errors.New("no mutant is selected; see -list for the sample")
	}
	if *list {
		for _, m := range sample {
			fmt.Println(m)
		}
		return nil
	}
	return measure(o, sample)
}

// prepare changes to the module's root, and finds the engine's mutants.
func prepare() (*overlay, error) {
	root, err := checkout.Root()
	if err != nil {
		return nil, err
	}
	dir := filepath.Join(root, workDir)
	if err := errors.Join(os.Chdir(root), os.MkdirAll(dir, 0o755)); err != nil {
		return nil, err
	}
	return newOverlay(dir, engine)
}

func measure(o *overlay, sample []*mutant) error {
	c, err := newCampaign(o, sample)
	if err != nil {
		return err
	}
	method := describeMethod()
	stages := []func() error{c.testOwn, c.simulate, c.testDrivers}
	if *tests != "" {
		stages = stages[:1]
	}
	for _, stage := range stages {
		if err := stage(); err != nil {
			return err
		}
	}
	if *estimate != 0 {
		return finishEstimate(c, method)
	}
	return finishMain(c, method)
}

// partial reports whether the flags omit some mutants or tests.
func partial() bool { return *only != "" || *tests != "" }

func finishMain(c *campaign, method string) error {
	table := scores(mainColumns, mainKinds, c.results)
	fmt.Print("\n", table)
	if partial() {
		return c.checkGaps()
	}
	return errors.Join(
		writeResults(resultsFile, c.results),
		publish("main", table+"\n"+method),
		checkLabels(labelsDir, c.overlay.mutants),
		c.checkGaps())
}

// finishEstimate accepts survivors, because an estimate measures and doesn't judge.
func finishEstimate(c *campaign, method string) error {
	table := scores(estimateColumns, estimateKinds, c.results)
	fmt.Print("\n", table)
	if partial() {
		return nil
	}
	return errors.Join(
		os.WriteFile(estimateFile, []byte(listEstimate(method, c.results)), 0o644),
		publish("estimate", table+"\n"+method))
}

// describeMethod names the commit and the settings.
func describeMethod() string {
	commit, err := output("git", "log", "-1", "--format=commit %h")
	if err != nil {
		commit = "an unknown commit"
	}
	// The other results of make test-long don't count either. Without git, the commit is unknown.
	changes, _ := output("git", slices.Concat([]string{"status", "--porcelain"}, checkout.WithoutResults(), []string{":!" + labelsDir})...)
	if changes != "" {
		commit += " with uncommitted changes"
	}
	settings := fmt.Sprintf("-seeds %d -budget %v", *seeds, *budget)
	if *estimate != 0 {
		settings = fmt.Sprintf("-estimate %d %s", *estimate, settings)
	}
	return fmt.Sprintf("Measured at %s, with `%s`.", commit, settings)
}
