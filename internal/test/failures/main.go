// Command failures makes every RPC through the Go client, without a deadline, while a member is in a lasting condition
// such as a partition. It compares the results of Holdfast, its previous release and etcd, and fails at any difference
// that the manual doesn't list. docs/reference/failures.md has the rules and the flags.
//
// In reading order: conditions.go and calls.go are the two axes of the table. trial.go runs the calls of one condition
// side by side, and survey.go finds what they left behind. result.go compares the servers, differences.go lists the
// permitted differences, and report.go prints the table.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/holdfast-db/holdfast/internal/test/runner"
)

// variant is how the clients connect.
type variant struct {
	name          string
	password, tls bool
}

var variants = []variant{{"plain", false, false}, {"password", true, false}, {"tls", false, true}, {"password-tls", true, true}}

var servers = []string{runner.Holdfast, runner.Previous, runner.Etcd}

func trialName(c condition, v variant) string { return c.name + "." + v.name }

func main() {
	suite := runner.Suite{Command: "failures", Noun: "trial", Parallel: 2 * len(servers), Previous: true, Run: run}
	for _, c := range conditions {
		for _, v := range variants {
			suite.Names = append(suite.Names, trialName(c, v))
		}
	}
	suite.Main()
}

func run(ctx context.Context, o runner.Options) error {
	var jobs []*runner.Job
	for _, c := range conditions {
		for _, v := range variants {
			for _, server := range servers {
				if name := trialName(c, v); o.Selects(name, server) {
					jobs = append(jobs, &runner.Job{Name: name, Server: server,
						Perform: func(t *runner.Trial) runner.Outcome { return perform(t, c, v) }})
				}
			}
		}
	}
	err := o.Run(ctx, jobs)
	cells, failed := tabulate(jobs)
	err = errors.Join(err, failed, o.Print(cells, func(w io.Writer) { writeTable(w, cells) }))
	for _, c := range cells {
		if c.Verdict == undocumented || c.Verdict == unsafe {
			err = errors.Join(err, fmt.Errorf("%s", c))
		}
	}
	return err
}
