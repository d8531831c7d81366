// Package bystanders measures what one busy client costs the other clients of a real three-member cluster, on Holdfast,
// its last release and etcd. It fails if Holdfast misses a target. README.md has the method, the targets
// and the results. The program needs an idle machine.
//
//	make bystanders ARGS='-run large-puts -server holdfast,previous -busy-at follower -v'
//
// Binaries that the flags name should all be built in the same way, because the verdict compares their throughput.
//
// In reading order: activities.go and modest.go are the two axes of the table. trial.go runs one activity on a new
// cluster, and busy.go is the busy client's process. verdict.go has the targets, and report.go prints the tables.
package bystanders

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/holdfast-db/holdfast/test/runner"
)

var servers = []string{runner.Holdfast, runner.Previous, runner.Etcd}

// settings are the flags that runner doesn't have.
type settings struct {
	duration time.Duration
	busyAt   []int // the members that the busy client connects to
}

// Main runs "trials bystanders".
func Main() {
	if len(os.Args) == 2 && os.Args[1] == busyArgument {
		if err := runBusyClient(os.Stdin, os.Stdout); err != nil {
			fmt.Fprint(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	s := settings{busyAt: members}
	flag.DurationVar(&s.duration, "for", 5*time.Second, "duration of each activity")
	flag.Func("busy-at", "members that the busy client connects to: all, leader or follower (default all)", func(place string) error {
		if s.busyAt = map[string][]int{"all": members, "leader": {leader}, "follower": {follower}}[place]; s.busyAt == nil {
			return errors.New("use all, leader or follower")
		}
		return nil
	})
	suite := runner.Suite{Command: "bystanders", Noun: "trial", Parallel: 1, Previous: true, Timed: true}
	for _, a := range activities {
		suite.Names = append(suite.Names, a.name)
	}
	suite.Run = func(ctx context.Context, o runner.Options) error { return run(ctx, o, s) }
	suite.Main()
}

// measure runs one round of the selected trials. It measures an activity on all servers before the next activity, so that
// compared results are close in time.
func measure(ctx context.Context, o runner.Options, s settings, selects func(activity, server string) bool) ([]row, error) {
	var jobs []*runner.Job
	for i, a := range activities {
		for _, server := range servers {
			if selects(a.name, server) {
				jobs = append(jobs, &runner.Job{Name: a.name, Server: server,
					Perform: func(t *runner.Trial) runner.Outcome { return perform(t, i, s) }})
			}
		}
	}
	err := o.Run(ctx, jobs)
	return tabulate(jobs), err
}

// repeat measures an activity that has missed a target again, without etcd, to which no target refers.
func repeat(ctx context.Context, o runner.Options, s settings, first row) (row, error) {
	rounds := []row{first}
	for len(rounds) < roundsAfterMiss {
		again, err := measure(ctx, o, s, func(activity, server string) bool {
			return activity == first.Activity && server != runner.Etcd && o.Selects(activity, server)
		})
		if err != nil {
			return first, err
		}
		if etcd := first.Outcomes[runner.Etcd]; etcd != nil {
			again[0].Outcomes[runner.Etcd] = etcd
		}
		rounds = append(rounds, again[0])
	}
	return decidingRound(rounds), nil
}

func run(ctx context.Context, o runner.Options, s settings) error {
	if s.duration < time.Second {
		return errors.New("-for must be at least 1s")
	}
	rows, err := measure(ctx, o, s, o.Selects)
	for i, r := range rows {
		if len(r.Misses) > 0 && err == nil {
			rows[i], err = repeat(ctx, o, s, r)
		}
	}
	write := writeDetails
	if o.Markdown {
		write = writeSummary
	}
	err = errors.Join(err, o.Print(rows, func(w io.Writer) { write(w, rows) }))
	for _, r := range rows {
		for _, miss := range r.Misses {
			err = errors.Join(err, fmt.Errorf("%s: %s", r.Activity, miss))
		}
	}
	return err
}
