// Package sick checks that a sick member costs clients no more than a dead one. It puts one follower of a real cluster
// in a lasting state, while clients connect in every way at once. The oracle is a trial in which that follower is killed.
// README.md has the method and the results. The program needs Linux and a JDK with Maven, and for
// etcd also strace and prlimit.
//
//	make sick-members ARGS='-run full-disk -server holdfast -v'
//
// The run fails if a way of connecting has more failed requests, lost leases or silent watches than with a killed member,
// unless an exception lists those symptoms. It also fails if /readyz or the gRPC health service has the wrong result.
// etcd's results are only printed. On a busy machine, use -parallel 1: a request that waits 3 s for a CPU counts as failed.
//
// In reading order: states.go and ways.go are the two axes of the table, and trial.go runs one state. client.go defines
// the clients' work, and has Go's client; jetcd's is in testdata. balancer.go is the load balancer. result.go judges and
// prints the results, and exceptions.go lists the cells that may be worse.
package sick

import (
	"context"
	"errors"
	"flag"
	"io"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/test/runner"
)

// sample is the flag -sample.
var sample bool

// Main runs "trials sick-members".
func Main() {
	flag.BoolVar(&sample, "sample", false, "omit jetcd, and observe for 3 s, which is too short for a lease to expire")
	suite := runner.Suite{Command: "sick-members", Noun: "state", Parallel: 2, Run: run}
	for _, s := range states {
		suite.Names = append(suite.Names, s.name)
	}
	suite.Main()
}

func run(ctx context.Context, o runner.Options) (err error) {
	p := plan{ways: ways, observation: leaseTTL + 2*time.Second}
	if sample {
		p = plan{ways: slices.DeleteFunc(slices.Clone(ways), func(w way) bool { return w.jetcd }), observation: 3 * time.Second}
	} else if p.jetcdDir, err = installJetcd(ctx); err != nil {
		return err
	}
	jobs := slices.Concat(p.jobs(o, runner.Holdfast), p.jobs(o, runner.Etcd))
	err = o.Run(ctx, jobs)
	var outcomes []*outcome
	for _, job := range jobs {
		if job.Outcome != nil {
			outcomes = append(outcomes, job.Outcome.(*outcome))
		}
	}
	return errors.Join(err, o.Print(outcomes, func(w io.Writer) { writeTables(w, p.ways, outcomes) }), judge(outcomes))
}

// jobs returns a server's selected trials, and their oracle.
func (p plan) jobs(o runner.Options, server string) (jobs []*runner.Job) {
	selected := func(s state) bool { return o.Selects(s.name, server) && (server != runner.Etcd || !s.notInEtcd) }
	for _, s := range states {
		if selected(s) || s.name == killed && slices.ContainsFunc(states, selected) {
			jobs = append(jobs, &runner.Job{Name: s.name, Server: server, Perform: func(t *runner.Trial) runner.Outcome { return p.perform(t, s) }})
		}
	}
	return jobs
}
