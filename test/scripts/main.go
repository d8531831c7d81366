// Package scripts checks that users' scripts keep working. It runs command lines with the current build and with the
// last release, and fails at any difference that differences.go doesn't list. It needs Linux, bash and the
// repository's history.
//
//	make scripts
//	make scripts ARGS='-run "^auth/.*/holdfast get" -v'
//
// A case is named STATE/CONTEXT/COMMAND. README.md describes the cases and the comparison.
//
// manual.go reads the commands from the released manual, and redirect.go confines them to the trial. commands.go,
// contexts.go and cluster.go have the three dimensions, which cases.go combines. execute.go runs a case, store.go
// reads and resets the store, and observation.go makes the results comparable.
package scripts

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/holdfast-db/holdfast/test/runner"
)

// The flags that runner doesn't have.
var (
	all, sample bool
	// On a busy machine, an election or a slow disk can change the output of any binary.
	rounds uint
)

// Main runs "trials scripts".
func Main() {
	flag.BoolVar(&all, "all", false, "run every command in every context and state")
	flag.BoolVar(&sample, "sample", false, "run only the sample of make test-full")
	flag.UintVar(&rounds, "rounds", 3, "number of times that a case must differ, each time on new clusters")
	commands, err := releasedCommands()
	if err != nil {
		fmt.Fprintln(os.Stderr, "scripts:", err)
		os.Exit(1)
	}
	cases := combine(commands)
	suite := runner.Suite{Command: "scripts", Noun: "case", Parallel: 6, Releases: true}
	for _, c := range cases {
		suite.Names = append(suite.Names, c.name())
	}
	suite.Run = func(ctx context.Context, o runner.Options) error {
		// Under nohup, the commands would inherit an ignored SIGHUP unless this process handles the signal.
		ctx, stop := signal.NotifyContext(ctx, syscall.SIGHUP)
		defer stop()
		return run(ctx, o, slices.DeleteFunc(cases, func(c testCase) bool { return !selected(o, c) }))
	}
	suite.Main()
}

func selected(o runner.Options, c testCase) bool {
	switch {
	case !o.Selects(c.name(), runner.Holdfast):
		return false
	case sample:
		return slices.Contains(sampleCases, c.name())
	default:
		return all || c.covering
	}
}

// report is the result of a run. Its maps have the unlisted differences by the name of the case.
type report struct {
	Cases    int                 `json:"cases"`
	Failed   map[string][]string `json:"failed"`
	Unsteady map[string][]string `json:"unsteady"` // the cases that agreed in a later round
}

func run(ctx context.Context, o runner.Options, cases []testCase) error {
	r := report{Cases: len(cases), Failed: map[string][]string{}, Unsteady: map[string][]string{}}
	for round := uint(1); round <= max(rounds, 1); round++ {
		results, err := observeAll(ctx, o, cases)
		if err != nil {
			return err
		}
		cases = slices.DeleteFunc(cases, func(c testCase) bool { return r.record(c.name(), judge(c, results[c.name()])) })
		if len(cases) == 0 {
			return o.Print(r, r.write)
		}
		fmt.Fprintf(os.Stderr, "round %d of %d: %d cases differ\n", round, rounds, len(cases))
	}
	return errors.Join(o.Print(r, r.write), errors.New("scripts would notice these differences: fix them, or list them in differences.go"))
}

// record notes a case's problems in one round, and reports whether the case has passed.
func (r report) record(name string, problems []string) (passed bool) {
	if len(problems) > 0 {
		r.Failed[name] = problems
		return false
	}
	if earlier, ok := r.Failed[name]; ok {
		r.Unsteady[name] = earlier
		delete(r.Failed, name)
	}
	return true
}

func (r report) write(w io.Writer) {
	list := func(verdict string, cases map[string][]string) {
		for _, name := range slices.Sorted(maps.Keys(cases)) {
			fmt.Fprintf(w, "%s %s\n    %s\n", verdict, name, strings.Join(cases[name], "\n    "))
		}
	}
	list("unsteady", r.Unsteady)
	list("FAIL", r.Failed)
	fmt.Fprintf(w, "%d cases: %d failed, %d unsteady\n", r.Cases, len(r.Failed), len(r.Unsteady))
}

// observeAll runs cases with each binary, and returns the observations by case and server.
func observeAll(ctx context.Context, o runner.Options, cases []testCase) (map[string]map[string]observation, error) {
	var jobs []*runner.Job
	for i, batch := range batches(cases) {
		for _, server := range []string{runner.Holdfast, runner.Previous} {
			jobs = append(jobs, &runner.Job{Name: fmt.Sprint(batch[0].state, "-", i), Server: server,
				Perform: func(t *runner.Trial) runner.Outcome { return perform(t, batch) }})
		}
	}
	if err := o.Run(ctx, jobs); err != nil {
		return nil, err
	}
	results := map[string]map[string]observation{}
	for _, c := range cases {
		results[c.name()] = map[string]observation{}
	}
	for _, job := range jobs {
		for name, seen := range job.Outcome.(outcome) {
			results[name][job.Server] = seen
		}
	}
	return results, nil
}
