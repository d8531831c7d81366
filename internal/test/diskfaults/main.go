// Command diskfaults corrupts the files of one member of a real cluster, one location at a time, and reports whether
// the member recovers and whether acknowledged keys survive. It tests both Holdfast and etcd.
//
//	go run ./internal/test/diskfaults                  all faults, both servers, as tables
//	go run ./internal/test/diskfaults -only 'Holdfast.*superblock' -v
//	go run ./internal/test/diskfaults -o json          one result for each fault
//	go run ./internal/test/diskfaults -mix 50 -seed 7  rounds of random faults on several disks, Holdfast only
//
// In each trial, keys are written to three members. A follower is stopped with SIGTERM, or killed after two idle
// seconds, and one location on its disk is corrupted. More keys are written to the other members. Then the follower is
// restarted, with retries if it exits. The follower has recovered if it serves all acknowledged keys locally, and it
// votes if the leader can commit with that follower alone. The method of recovery doesn't matter. The exit code is 1 if
// a Holdfast member doesn't recover as a voter.
//
// In reading order: fault.go defines the faults, place.go finds their locations in a WAL, series.go runs the trials,
// judge.go checks the outcomes, pair.go corrupts two disks at once, no_quorum.go has faults that leave no quorum, and
// report.go prints the tables. For -mix, mix_draw.go generates a round from its seed, mix.go runs it, and mix_judge.go
// has the invariants.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/holdfast-db/holdfast/internal/test/campaign"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

func main() {
	only := flag.String("only", "", "run only the trials that match this regular expression, such as \"etcd, last segment, killed: a record length zeroed\"")
	output := flag.String("o", "text", "output format: text or json")
	parallel := flag.Int("parallel", 3, "number of clusters to run concurrently")
	rounds := flag.Int("mix", 0, "instead of the trials, run this many rounds of random faults on several disks")
	seed := flag.Uint64("seed", 1, "with -mix: seed of the first round")
	verbose := flag.Bool("v", false, "print the log line in which the member reports the corruption")
	flag.Parse()
	match, err := regexp.Compile(*only)
	if err != nil || *output != "text" && *output != "json" || *parallel < 1 || flag.NArg() > 0 {
		fmt.Fprintln(os.Stderr, "diskfaults: see -help:", errors.Join(err, errors.New("-only takes a regular expression, -o takes text or json, and -parallel must be at least 1")))
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if *rounds > 0 {
		if err := mix(ctx, *seed, *rounds, *parallel); err != nil {
			fmt.Fprintln(os.Stderr, "diskfaults:", err)
			stop()
			os.Exit(1)
		}
		return
	}
	results, err := run(ctx, match, *parallel, &campaign.Progress{Output: os.Stderr, Verbose: *verbose})
	if *output == "json" {
		encoder := json.NewEncoder(os.Stdout)
		encoder.SetIndent("", "  ")
		err = errors.Join(err, encoder.Encode(results))
	} else {
		writeTables(os.Stdout, results)
	}
	if err = errors.Join(err, failures(results)); err != nil {
		fmt.Fprintln(os.Stderr, "diskfaults:", err)
		stop()
		os.Exit(1)
	}
}

func mix(ctx context.Context, seed uint64, rounds, parallel int) error {
	dir, err := os.MkdirTemp("", "holdfast-mix-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	binary, err := proc.ServerUnderTest(ctx, dir)
	if err != nil {
		return err
	}
	return runMix(ctx, os.Stdout, binary, seed, rounds, parallel)
}

func run(ctx context.Context, match *regexp.Regexp, parallel int, log *campaign.Progress) ([]result, error) {
	dir, err := os.MkdirTemp("", "holdfast-disk-faults-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	ours, theirs := holdfast(""), etcd("")
	plan := newPlan(match, ours, theirs)
	ours.binary, err = proc.ServerUnderTest(ctx, dir)
	if err == nil && slices.ContainsFunc(plan, func(t trials) bool { return strings.HasPrefix(t.name, theirsName) }) {
		theirs.binary, err = proc.Peer(ctx, "etcd")
	}
	if err != nil {
		return nil, err
	}
	return runAll(ctx, plan, parallel, dir, log)
}
