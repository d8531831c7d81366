package lint

import (
	"path"
	"strings"
	"testing"
)

// releasedPaths are the pages that releases 0.1 to 0.5 name in help texts, messages, generated files, scenarios and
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
