package diskfaults

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/test/runner"
)

// plan lists the selected faults, with one job for each cluster.
type plan struct {
	selects func(title, server string) bool
	titles  []string // of all faults
	jobs    []*runner.Job
}

func newPlan(selects func(title, server string) bool, ours, theirs *server) *plan {
	p := &plan{selects: selects}
	for _, killed := range []bool{false, true} {
		for _, where := range []where{last, middle} {
			p.series(theirs, where, killed, logFaults)
			p.oneByOne(ours, where, killed, slices.Concat(logFaults, formatFaults))
		}
		p.series(theirs, whole, killed, diskFaults)
		p.series(ours, whole, killed, diskFaults)
		p.oneByOne(ours, super, killed, superFaults)
		p.oneByOne(ours, snapshot, killed, snapshotFaults)
	}
	for _, s := range []*server{ours, theirs} {
		for _, one := range []*pair{{server: s}, {server: s, restored: true}} {
			p.single(s, one.trial(), one.run)
		}
	}
	for _, f := range quorumFaults {
		p.single(ours, f.trial(ours), f.run)
	}
	return p
}

func (p *plan) series(s *server, where where, killed bool, faults []fault) {
	one := &series{server: s, where: where, killed: killed}
	for _, f := range faults {
		if p.include(one.trial(f)) {
			one.faults = append(one.faults, f)
		}
	}
	if n := len(one.faults); n == 1 {
		p.add(s, one.trial(one.faults[0]), one.run)
	} else if n > 1 {
		p.add(s, one.trial(fault{Name: fmt.Sprint(n, " faults")}), one.run)
	}
}

func (p *plan) oneByOne(s *server, where where, killed bool, faults []fault) {
	for i := range faults {
		p.series(s, where, killed, faults[i:i+1])
	}
}

func (p *plan) single(s *server, trial result, run func(*cluster, func(result))) {
	if p.include(trial) {
		p.add(s, trial, run)
	}
}

func (p *plan) include(trial result) bool {
	p.titles = append(p.titles, trial.title())
	return p.selects(trial.title(), strings.ToLower(trial.Server))
}

func (p *plan) add(s *server, trial result, run func(*cluster, func(result))) {
	perform := func(t *runner.Trial) runner.Outcome {
		out := &outcome{}
		out.err = t.Try(func() { run(newCluster(t, s), func(r result) { out.results = append(out.results, r) }) })
		return out
	}
	name := strings.TrimPrefix(trial.title(), s.Name+", ")
	p.jobs = append(p.jobs, &runner.Job{Name: name, Server: strings.ToLower(s.Name), Perform: perform})
}
