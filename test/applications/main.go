// Package applications runs the manual's example uses with real client libraries, while ordinary events happen to real
// clusters of Holdfast and of etcd. It fails if Holdfast violates an application's invariant, or stops an application
// that keeps running on etcd. docs/reference/failures.md has the exceptions. The program needs Linux, a JDK with
// Maven, Python and Node, and installs the libraries in the user's cache directory.
//
//	make applications ARGS='-libraries go -run kill -v'
//
// Go and jetcd run every use; Python and Node run configuration and locks. The invariants are:
//
//   - configuration and reload: each acknowledged version is stored once. A watcher sees every change once and in
//     order, and no header covers a change that is still to come.
//   - discovery: a live service stays registered, and watchers see every registration.
//   - lock and election: only the owner of the oldest key is told that it holds the lock, a live holder keeps the lock,
//     a waiter keeps its place, and fenced writes never interleave.
//   - tasks: a task has one claim at a time, and one result.
//
// Each use runs with one client for each member's address, and one client with all addresses (Python's client takes only
// one). For locks and elections, these clients wait behind a holder throughout the event, while two more take turns on
// another name. Go's concurrency package and jetcd share names. Leases last 30 seconds. jetcd makes up to ten attempts,
// because a rolling restart can interrupt one lock() three times.
//
// An application repeats an idempotent request that has an unknown outcome, and polls for a lock in Python and Node. All
// other recovery is left to the library: any other error stops the application. An application keeps running if after
// the event it sees a new change, renews its lease, takes its turn or completes its tasks.
//
// In reading order: events.go lists the events, and trial.go runs one. application.go defines the applications and
// their protocol. The applications are in go_program.go, go_uses.go and testdata, and libraries.go starts them.
// check.go judges their reports against the history, result.go compares the servers, and exceptions.go lists the
// permitted failures.
package applications

import (
	"context"
	"flag"

	"github.com/holdfast-db/holdfast/test/runner"
)

// Main runs "trials applications".
func Main() {
	selected := libraries
	flag.Func("libraries", "comma-separated client libraries to run beside Go's (default jetcd,python,node)", func(list string) (err error) {
		selected, err = selectLibraries(list)
		return err
	})
	suite := runner.Suite{Command: "applications", Noun: "event", Parallel: 2}
	for _, e := range events {
		suite.Names = append(suite.Names, e.name)
	}
	suite.Run = func(ctx context.Context, o runner.Options) error { return run(ctx, o, selected) }
	suite.Main()
}

func run(ctx context.Context, o runner.Options, selected []*library) error {
	if err := install(ctx, selected); err != nil {
		return err
	}
	return runner.Compare(ctx, o,
		func(t *runner.Trial, i int) *outcome { return perform(t, events[i], selected) },
		func(i int, ours, theirs *outcome) runner.Comparison { return compare(events[i].name, ours, theirs) })
}
