package main

import (
	"context"
	"fmt"
	"regexp"
	"slices"

	"github.com/holdfast-db/holdfast/internal/test/campaign"
)

// trials are run on one cluster.
type trials struct {
	name  string
	count int
	run   func(ctx context.Context, dir string, report func(result)) error
}

// plan lists all trials whose titles match.
type plan struct {
	match *regexp.Regexp
	all   []trials
}

func newPlan(match *regexp.Regexp, ours, theirs *server) []trials {
	p := plan{match: match}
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
			p.single(one.trial(), one.run)
		}
	}
	for _, f := range quorumFaults {
		p.single(f.trial(ours), func(ctx context.Context, dir string, report func(result)) error { return f.run(ctx, ours, dir, report) })
	}
	return p.all
}

func (p *plan) series(s *server, where where, killed bool, faults []fault) {
	one := &series{server: s, where: where, killed: killed}
	for _, f := range faults {
		if p.match.MatchString(one.trial(f).title()) {
			one.faults = append(one.faults, f)
		}
	}
	if len(one.faults) > 0 {
		p.all = append(p.all, trials{one.trial(one.faults[0]).title(), len(one.faults), one.run})
	}
}

func (p *plan) oneByOne(s *server, where where, killed bool, faults []fault) {
	for i := range faults {
		p.series(s, where, killed, faults[i:i+1])
	}
}

func (p *plan) single(trial result, run func(context.Context, string, func(result)) error) {
	if title := trial.title(); p.match.MatchString(title) {
		p.all = append(p.all, trials{title, 1, run})
	}
}

// runAll runs trials on so many clusters at the same time, each in a folder of its own below dir. The results are in the
// order of the trials.
func runAll(ctx context.Context, all []trials, parallel int, dir string, log *campaign.Progress) ([]result, error) {
	for _, t := range all {
		log.Total += t.count
	}
	results := make([][]result, len(all))
	err := campaign.Run(ctx, len(all), parallel, dir, func(i int, dir string) error {
		err := all[i].run(ctx, dir, func(r result) {
			results[i] = append(results[i], r)
			log.Add(r.title(), r.verdict(), r.Line)
		})
		if err != nil {
			return fmt.Errorf("%s: %w", all[i].name, err)
		}
		return nil
	})
	return slices.Concat(results...), err
}
