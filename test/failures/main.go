// Package failures makes every RPC through the Go client, without a deadline, while a member is in a lasting condition
// such as a partition. It compares the results of Holdfast, its previous release and etcd, and fails at any difference
// that the manual doesn't list. docs/reference/failures.md has the results. The program needs Linux, and strace to make
// syncs hang.
//
//	make failures ARGS='-run stop.password -v'
//
// A trial is named CONDITION.VARIANT, where the variant is plain, password, tls or password-tls. Six clusters run at the
// same time. On a busy machine, use -parallel 3: a call that waits seconds for a CPU counts as a difference.
//
// For each call, the program records the error's code and text, the time, and the keys, leases, users, roles and members
// that have changed 5 s after the cluster has recovered. The run fails in these cases, unless a listed difference covers
// the result:
//
//   - Holdfast's outcome or effect differs from etcd's, or the times differ by more than 5 s. An earlier success is no
//     difference, and neither is the effect of a write that timed out, except for a key in a lock's queue.
//   - A call ends more than 5 s later than on the previous release, or succeeds on that release and now has another
//     outcome or effect.
//
// A difference may let a call block or fail later only if no application's safety can depend on the error. None can
// excuse a KeepAliveOnce that outlasts a lease of 10 s while another server's call returns.
//
// Each call has its own connection and data. AuthEnable and AuthDisable are called so that they change nothing, and
// MemberPromote names a learner that never started.
//
// In reading order: conditions.go and calls.go are the two axes of the table. trial.go runs the calls of one condition
// side by side, and survey.go finds what they left behind. result.go compares the servers, differences.go lists the
// permitted differences, and report.go prints the table.
package failures

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/holdfast-db/holdfast/test/runner"
)

// variant selects the clients' authentication and TLS.
type variant struct {
	name          string
	password, tls bool
}

var variants = []variant{{"plain", false, false}, {"password", true, false}, {"tls", false, true}, {"password-tls", true, true}}

var servers = []string{runner.Holdfast, runner.Previous, runner.Etcd}

func trialName(c condition, v variant) string { return c.name + "." + v.name }

// Main runs "trials failures".
func Main() {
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
