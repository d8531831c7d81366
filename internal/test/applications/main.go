// Command applications runs the manual's example uses with real client libraries, while ordinary events happen to real
// clusters of Holdfast and of etcd. It fails if Holdfast violates an application's invariant, or stops an application
// that keeps running on etcd. docs/reference/applications.md has the rules and the flags.
//
// In reading order: events.go lists the events, and trial.go runs one. application.go defines the applications and
// their protocol. The applications are in go_program.go, go_uses.go and testdata, and libraries.go starts them.
// check.go judges their reports against the history, result.go compares the servers, and exceptions.go lists the
// permitted failures.
package main

import (
	"context"
	"flag"

	"github.com/holdfast-db/holdfast/internal/test/runner"
)

func main() {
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
