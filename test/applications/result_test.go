package applications

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestCompare(t *testing.T) {
	one := func(library, role, state string) *outcome {
		return &outcome{Applications: []verdict{{identity{library, election, role}, state, "acquired", state == runs || state == wrong}}}
	}
	running, stopped, stuck := one("go", "n1", runs), one("go", "n1", stops), &outcome{FailedStep: "put: timeout"}
	for _, c := range []struct {
		name, event  string
		ours, theirs *outcome
		fails        bool
	}{
		{"both run", "kill", running, running, false},
		{"both stop", "kill", stopped, stopped, false},
		{"only Holdfast stops", "kill", stopped, running, true},
		{"only Holdfast hangs", "kill", one("go", "n1", hangs), running, true},
		{"etcd stops at another member", "kill", one("go", "n2", stops), stopped, true},
		{"etcd stops another library", "kill", one("jetcd", "n1", stops), stopped, true},
		{"the library picks the member", "kill", one("go", balanced, stops), stopped, false},
		{"etcd is wrong, but runs", "kill", stopped, one("go", "n1", wrong), true},
		{"both are wrong", "kill", one("go", "n1", wrong), one("go", "n1", wrong), true},
		{"both lose a part of the crowd", "crowd", one("go", crowd, stops), one("go", crowd, stops), true},
		{"stopped, without etcd", "kill", stopped, nil, false},
		{"wrong, without etcd", "kill", one("go", "n1", wrong), nil, true},
		{"a step fails on Holdfast", "kill", stuck, running, true},
		{"a step fails on etcd", "kill", running, stuck, true},
		{"an exception", "revoke-leases", one("go", "n3", wrong), running, false},
		{"the exception of another event", "kill", one("go", "n3", wrong), running, true},
		{"the exception of another library", "revoke-leases", one("jetcd", "n3", wrong), running, true},
	} {
		if got := compare(c.event, c.ours, c.theirs).Failures; (got != nil) != c.fails {
			t.Errorf("%s: the failures are %q, want a failure: %t", c.name, got, c.fails)
		}
	}
}

// TestManual checks that the manual lists exactly the program's exceptions.
func TestManual(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/failures.md")
	if err != nil {
		t.Fatal(err)
	}
	var want []string
	for _, e := range exceptions {
		want = append(want, fmt.Sprintf("- **%s** %s", e.effect, e.reason))
	}
	_, section, _ := strings.Cut(strings.ReplaceAll(string(page), "\r", ""), "\n## What the libraries leave to you\n")
	section, _, _ = strings.Cut(section, "\n## ")
	got := slices.DeleteFunc(strings.Split(section, "\n"), func(line string) bool { return !strings.HasPrefix(line, "- **") })
	if !slices.Equal(got, want) {
		t.Errorf("the list of exceptions in docs/reference/failures.md must have these items:\n%s", strings.Join(want, "\n"))
	}
}

func TestEveryUseRuns(t *testing.T) {
	pages, err := os.ReadDir("../../docs/uses")
	if err != nil {
		t.Fatal(err)
	}
	for _, page := range pages {
		if use, ok := strings.CutSuffix(page.Name(), ".md"); ok && use != "README" && !slices.Contains(allUses, use) {
			t.Errorf("the manual's use %q has no application", use)
		}
	}
}
