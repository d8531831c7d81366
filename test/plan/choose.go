package main

import (
	"fmt"
	"slices"
	"strings"
)

// steps returns the steps of all stages and lanes.
func (p plan) steps() (all []step) {
	for _, lanes := range p {
		all = append(all, slices.Concat(lanes...)...)
	}
	return all
}

// choose returns a target's plan. If only has names, separated by commas, the plan has only those steps, in their usual
// order and lanes.
func choose(target, only string) (plan, error) {
	whole, ok := targets[target]
	if !ok {
		return nil, fmt.Errorf("make %s has no plan; add the target to test/plan/steps.go", target)
	}
	if only == "" {
		return whole, nil
	}
	var known []string
	for _, s := range whole.steps() {
		known = append(known, s.name)
	}
	names := strings.Split(only, ",")
	for _, name := range names {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("make %s has no step %q; choose STEPS from %s", target, name, strings.Join(known, ","))
		}
	}
	unnamed := func(s step) bool { return !slices.Contains(names, s.name) }
	var chosen plan
	for _, lanes := range whole {
		var kept stage
		for _, steps := range lanes {
			kept = append(kept, slices.DeleteFunc(slices.Clone(steps), unnamed))
		}
		chosen = append(chosen, kept)
	}
	return chosen, nil
}
