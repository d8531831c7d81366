package lint

import (
	"path"
	"strings"
	"testing"
)

// releasedPaths are the pages that releases 0.1 to 0.9 name in help texts, messages, generated files, scenarios and
// deployment files. Each has the heading of the subject that a reader expects there.
var releasedPaths = map[string]string{
	"docs/archive.md":           "# Continuous backup",
	"docs/disk-profiles.md":     "# Disk profiles",
	"docs/experiments.md":       "# Experiments",
	"docs/history.md":           "# Checking a history",
	"docs/kubeadm.md":           "## kubeadm",
	"docs/log-format.md":        "## Recovery",
	"docs/metrics.md":           "# Metrics",
	"docs/protocol-commands.md": "# Check, view and compare protocols",
	"docs/protocols.md":         "# Write your own consensus protocol",
	"docs/recovery.md":          "## Undo a recovery",
	"docs/search.md":            "# Search every order of events",
	"docs/storage.md":           "# Storage costs",
	"docs/teaching.md":          "## A syllabus",
	"docs/uses/lock.md":         "### When commands can overlap",
	"sim/README.md":             "# Deterministic simulation",
	"sim/mutants/README.md":     "# Mutation testing",
	"sim/scenarios/README.md":   "# Scenarios",

	// Release 0.6 names the pages in folders.
	"docs/lab/benchmarks.md":        "# Benchmarks",
	"docs/lab/disk-profiles.md":     "# Disk profiles",
	"docs/lab/experiments.md":       "# Experiments",
	"docs/lab/external.md":          "# A protocol in any language",
	"docs/lab/history.md":           "# Checking a history",
	"docs/lab/protocol-commands.md": "# Check, view and compare protocols",
	"docs/lab/protocols.md":         "# Write your own consensus protocol",
	"docs/lab/search.md":            "# Search every order of events",
	"docs/lab/teaching.md":          "## A syllabus",
	"docs/reference/log-format.md":  "## Recovery",
	"docs/reference/metrics.md":     "# Metrics",
	"docs/reference/storage.md":     "# Storage costs",

	// Release 0.7 adds these pages.
	"docs/diagnosis.md": "# Find who and why",
	"docs/tls.md":       "## Certificate rotation",
	"docs/upgrade.md":   "## Rollback",
}

func TestReleasedPathsLeadToTheirSubject(t *testing.T) {
	for name, heading := range releasedPaths {
		page := readProject(t, name)
		if target := movedTo(page); target != "" {
			page = readProject(t, path.Join(path.Dir(name), target))
		}
		if !strings.Contains("\n"+page, "\n"+heading+"\n") {
			t.Errorf("%s leads to no heading %q, but released programs send their users there", name, heading)
		}
	}
}
