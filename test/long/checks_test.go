package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// notLong are the documented targets that need no long check.
var notLong = []string{
	// The shorter tiers, and targets that those tiers run in full.
	"test", "test-quick", "check", "test-full", "test-grpc-go", "test-32-bit", "test-browser", "typecheck", "grpc-check", "sim-coverage",
	// Targets whose commands a check runs as a figure, and then for the remaining seeds.
	"sim", "sim-operators", "sim-networks",
	// A comparison with a commit that the developer chooses.
	"same-behavior",
	// Others.
	"test-list", "test-long", "experiments",
}

// TestEveryTargetRuns checks that the long checks are the Makefile's remaining test targets.
func TestEveryTargetRuns(t *testing.T) {
	text, err := os.ReadFile("../../Makefile")
	if err != nil {
		t.Fatal(err)
	}
	covered := slices.Clone(notLong)
	for _, c := range checks {
		if words := strings.Fields(c.script()); words[0] == "make" {
			covered = append(covered, words[1])
		}
	}
	for _, target := range covered {
		if !strings.Contains(string(text), "\n"+target+":") {
			t.Errorf("the Makefile has no target %s", target)
		}
	}
	_, tests, _ := strings.Cut(string(text), "\n##@ Test\n")
	tests, _, found := strings.Cut(tests, "\n##@ Benchmarks\n")
	if !found {
		t.Fatal("the Makefile lacks the sections Test and Benchmarks")
	}
	for _, m := range regexp.MustCompile(`(?m)^([a-z0-9-]+):.*## `).FindAllStringSubmatch(tests, -1) {
		if !slices.Contains(covered, m[1]) {
			t.Errorf("no tier runs make %s; add the target to checks.go", m[1])
		}
	}
}

// TestWorkflowPermitsAttaching checks that the hosted machine doesn't leave the checks that attach strace "not run".
func TestWorkflowPermitsAttaching(t *testing.T) {
	text, err := os.ReadFile("../../.github/workflows/checks.yml")
	if err != nil {
		t.Fatal(err)
	}
	if !regexp.MustCompile(`(?s)\n  long:\n.*sysctl -w kernel\.yama\.ptrace_scope=0\n.*make test-long`).Match(text) {
		t.Error("the job long must set ptrace_scope to 0 before make test-long")
	}
}
