package main

import (
	"fmt"
	"strings"
)

// printSteps prints each step's name and purpose, by stage and lane.
func printSteps(p plan) {
	for i, lanes := range p {
		for j, steps := range lanes {
			if len(lanes) == 1 {
				fmt.Printf("Stage %d\n", i+1)
			} else {
				fmt.Printf("Stage %d, lane %d of %d that run side by side\n", i+1, j+1, len(lanes))
			}
			for _, s := range steps {
				fmt.Printf("  %-19s %s\n", s.name, s.about)
			}
			fmt.Println()
		}
	}
	fmt.Println("make test-full STEPS=e2e,suites runs only those steps, and make test-list STEPS=e2e,suites prints their commands.")
}

// printScripts prints each step's command, ready for a shell.
func printScripts(p plan, v values) error {
	for _, s := range p.steps() {
		script, err := v.script(s)
		if err != nil {
			return err
		}
		fmt.Printf("# %s: %s\n%s\n", s.name, s.about, script)
	}
	return nil
}

// printPackages prints the packages of each group that a step of the plan tests.
func printPackages(p plan, v values) {
	var used strings.Builder
	for _, s := range p.steps() {
		used.WriteString(s.command)
	}
	var packages []string
	for _, g := range groups {
		if strings.Contains(used.String(), "{"+g.name+"}") {
			packages = append(packages, v[g.name])
		}
	}
	fmt.Println(strings.Join(packages, " "))
}
