package main

import (
	"os"
	"slices"
	"strings"
	"testing"
)

const root = "../.."

// A package that has moved would otherwise change its group unnoticed, and could lose the race detector.
func TestPatternsNameDirectories(t *testing.T) {
	for _, g := range groups {
		for _, pattern := range g.patterns {
			if _, err := os.Stat(root + "/" + strings.TrimSuffix(pattern, "...")); err != nil {
				t.Errorf("group %s: %v", g.name, err)
			}
		}
	}
}

func TestFirstMatchingGroupTakesPackage(t *testing.T) {
	for pkg, want := range map[string]string{
		"./raft":                   "plain",
		"./raft/new":               "plain",
		"./rafter":                 "concurrent",
		"./member/internal/window": "plain",
		"./server/internal/new":    "concurrent",
		"./member/state":           "core",
		"./sim/internal/timed":     "timed",
		"./sim/new":                "tools",
	} {
		if got := divide([]string{pkg}); len(got) != 1 || len(got[want]) != 1 {
			t.Errorf("got %v, want only the group %s", got, want)
		}
	}
}

func TestFullHasEveryStepOnce(t *testing.T) {
	count := map[string]int{"lint": 1} // .ci/run has its own static checks
	for _, s := range targets["test-full"].steps() {
		count[s.name]++
	}
	for target, p := range targets {
		for _, s := range p.steps() {
			if count[s.name] != 1 {
				t.Errorf("step %s of make %s is in make test-full %d times", s.name, target, count[s.name])
			}
		}
	}
	if !slices.Equal(targets["test-full"].steps(), slices.Concat(targets["test"], targets["test-rest"]).steps()) {
		t.Error(".ci/run calls make test and make test-rest, which must add up to make test-full")
	}
}

func TestEmptyGroupIsAnError(t *testing.T) {
	if script, err := (values{"TEST": "go test"}).script(cluster); err == nil {
		t.Errorf("got the script %q, which tests no package", script)
	}
}
