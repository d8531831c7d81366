// Package procedures runs operators' procedures on real clusters of Holdfast and of etcd, and fails if Holdfast doesn't
// serve where etcd does. It needs Linux, but no privileges.
//
//	go run ./test/trials procedures                      all procedures on both servers, as a table
//	go run ./test/trials procedures -run restore -v      some procedures, with the log lines of failed members
//	go run ./test/trials procedures -server holdfast -holdfast bin/holdfast
//	go run ./test/trials procedures -o json
//
// In reading order: procedure.go defines a procedure. The procedures are in network.go, addresses.go, tls.go,
// membership.go, replacements.go, restarts.go, disks.go and restores.go. Package runner has their steps, and decides which
// members serve. result.go compares the servers, and exceptions.go lists the permitted refusals.
package procedures

import (
	"context"
	"time"

	"github.com/holdfast-db/holdfast/test/runner"
)

// refusalPatience replaces a trial's patience while Holdfast is expected to refuse.
const refusalPatience = 12 * time.Second

// Main runs "trials procedures".
func Main() {
	suite := runner.Suite{Command: "procedures", Noun: "procedure", Parallel: 6, EtcdTools: true, Run: run}
	for _, p := range procedures {
		suite.Names = append(suite.Names, p.name)
	}
	suite.Main()
}

func run(ctx context.Context, o runner.Options) error {
	return runner.Compare(ctx, o,
		func(t *runner.Trial, i int) *outcome { return follow(t, procedures[i]) },
		func(i int, ours, theirs *outcome) runner.Comparison { return compare(procedures[i], ours, theirs) })
}

// follow performs the procedure, and the way out if Holdfast refuses as its exception permits.
func follow(t *runner.Trial, p procedure) *outcome {
	excepted, patience := p.exception != nil && t.Server == runner.Holdfast, t.Patience
	out := perform(t, func(t *runner.Trial) {
		p.steps(t)
		if excepted {
			t.Patience = refusalPatience
		}
	})
	if excepted && !out.serves() {
		t.Patience = patience
		out.WayOut = perform(t, p.wayOut)
	}
	return out
}

func perform(t *runner.Trial, steps func(*runner.Trial)) *outcome {
	out, began := &outcome{}, time.Now()
	err := t.Try(func() {
		steps(t)
		out.Members = t.Verdict()
	})
	if err != nil {
		out.FailedStep, out.Members = err.Error(), t.ProbeRead(t.Expected())
	}
	out.Seconds = time.Since(began).Round(100 * time.Millisecond).Seconds()
	return out
}
