package main

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
	"github.com/holdfast-db/holdfast/internal/testbed/deterministic"
)

// group is a set of packages that are tested in the same way.
type group struct {
	name     string
	patterns []string // as for the go command
}

// groups divides the main module. A package belongs to the first group that matches it, so a new package needs no entry.
var groups = []group{
	// The steps divide the tests of these packages; see selections.go.
	{"storage", under(".", "mvcc wal")},
	{"server", under(".", "server")},
	{"simulators", under(".", "sim sim/operator")},
	{"timed", under(".", "sim/internal/timed")},
	{"e2e", under(".", "test/e2e")},

	// These packages' tests start goroutines. The race detector needs a second build of every dependency, so make test
	// runs the tests without the detector, and make check runs them again with the detector.
	{"core", under(".", "snapshot member/state transport/tcp linearizability")},

	// These tests start members, and crash each disk operation. They are slow, so they run only in make test-full.
	{"offline", under(".", "server/offline")},

	// These packages start no goroutine, so they never need the race detector.
	{"plain", slices.Concat(
		under(".", "raft/... mvcc/... transport vfs member/... sim/internal/... internal/health/... internal/web/..."),
		engine(),
		under("./server", "offline/... options internal/token"),
		under("./internal", "disk base/offheap base/periodic base/pki base/textfile testbed/checkout testbed/proc"),
	)},

	// Operators' commands.
	{"concurrent-commands", under("./ctl/internal", "access admin/... archive backup console coordination diagnose keys/keycmd keys/changeset serve")},
	{"commands", under(".", "cmd/... ctl/...")},

	// These tests build the server or read sources. The go command doesn't see those inputs, so it must not use its cache.
	{"suites", under(".", "test/... internal/test/... torture/...")},

	// The laboratory's commands, the benchmarks, the course and the proxy.
	{"concurrent-tools", slices.Concat(
		under("./bench/internal", "fsync grpcclient harness load local policybench replbench walbench"),
		under(".", "sim/laboratory/runlimit server/proxy/grpcproxy"),
	)},
	{"tools", under(".", "sim/... course/... bench/... linearizability/historycmd/...")},

	// Any other package may start goroutines, and runs with the race detector.
	{"concurrent", under(".", "...")},
}

// under returns a pattern in dir for each word of names.
func under(dir, names string) (patterns []string) {
	for name := range strings.FieldsSeq(names) {
		patterns = append(patterns, dir+"/"+name)
	}
	return patterns
}

// engine returns the server's deterministic packages.
func engine() (patterns []string) {
	for _, p := range deterministic.Engine {
		patterns = append(patterns, "./"+p.Path)
	}
	return patterns
}

// testedPackages returns the main module's packages that have tests, as in "./raft".
func testedPackages(goCommand string) ([]string, error) {
	cmd := exec.Command("bash", "-c", goCommand+" list -find -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' ./...")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	return strings.Fields(strings.ReplaceAll(string(out), checkout.ModulePath, ".")), nil
}

// divide returns the packages of each group. They keep the order of the patterns, in which the go command starts the tests.
func divide(packages []string) map[string][]string {
	members := map[string][]string{}
	taken := map[string]bool{}
	for _, g := range groups {
		for _, pattern := range g.patterns {
			for _, pkg := range packages {
				if !taken[pkg] && matches(pattern, pkg) {
					taken[pkg] = true
					members[g.name] = append(members[g.name], pkg)
				}
			}
		}
	}
	return members
}

func matches(pattern, pkg string) bool {
	if dir, ok := strings.CutSuffix(pattern, "..."); ok {
		return strings.HasPrefix(pkg+"/", dir)
	}
	return pkg == pattern
}
