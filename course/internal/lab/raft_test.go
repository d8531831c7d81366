package lab

import (
	"errors"
	"maps"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
)

// TestRaftRequirementsHaveWrongSolutions requires a wrong solution for each sentence of the task. TestRaftSolutions grades them.
func TestRaftRequirementsHaveWrongSolutions(t *testing.T) {
	sentences := taskSentences(Raft.Handout())
	uncovered := slices.Clone(sentences)
	for _, r := range raftRequirements {
		for _, quote := range r.quotes {
			if n := strings.Count(strings.Join(sentences, "\n"), quote); n != 1 {
				t.Errorf("the task has %q %d times; quote words that occur once", quote, n)
			}
			uncovered = slices.DeleteFunc(uncovered, func(s string) bool { return strings.Contains(s, quote) })
		}
	}
	for _, sentence := range uncovered {
		t.Errorf("no wrong solution violates %q", sentence)
	}
	for _, v := range slices.Concat(raftMistakes(), paperMistakes, preVoteMistakes, sizeMistakes) {
		name, _, _ := strings.Cut(v.name, ":")
		if _, err := Raft.Check(name); err != nil {
			t.Error(err)
		}
	}
	raftSolutions(t) // every edit still applies
}

func TestRaftWorkspaceCompilesOffline(t *testing.T) {
	c := exec.Command("go", "build", "./...")
	c.Dir = start(t, Raft)
	c.Env = append(c.Environ(), "GOPROXY=off", "GOWORK=off", "GOFLAGS=")
	if out, err := c.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestRaftFiles(t *testing.T) {
	w, err := Open(start(t, Raft))
	if err != nil {
		t.Fatal(err)
	}
	for _, ignored := range []string{"my_test.go", ".#log.go", "_old.go", "notes.txt"} {
		write(t, filepath.Join(w.Dir, "myraft", ignored), []byte("nonsense"))
	}
	log := filepath.Join(w.Dir, "myraft", "log.go")
	write(t, log, []byte("package myraft\nimport \"math/rand/v2\""))
	files, err := w.packageFiles()
	if names := slices.Sorted(maps.Keys(files)); err != nil || !slices.Equal(names, []string{linkFile, Raft.File(), "myraft/log.go"}) {
		t.Errorf("got %q, %v", names, err)
	}
	for code, want := range map[string]string{
		"package myraft\nimport \"" + checkout.ModulePath + "/sim/consensus/shortraft\"": ":2:8: the lab doesn't allow the import",
		"package myraft\nimport `" + checkout.ModulePath + "/raft`":                      ":2:8: the lab doesn't allow the import",
		"package myraft\nimport \"raftlab/util\"":                                        ":2:8: the lab doesn't allow the import",
		"package main": ":1:9: the package is named main",
		"":             ":1:1: expected 'package'",
	} {
		write(t, log, []byte(code))
		if _, err := w.packageFiles(); !errors.As(err, new(*CompileError)) || !strings.Contains(err.Error(), log+want) {
			t.Errorf("%q: got %v, want %q", code, err, want)
		}
	}
}

func TestStageScores(t *testing.T) {
	for _, c := range []struct {
		verdicts map[string]string
		score    int
		fixFirst string
	}{
		{nil, 100, ""},
		{map[string]string{"timeouts": "stuck"}, 99, "timeouts"},
		{map[string]string{"compaction": "stuck"}, 80, "compaction"},
		{map[string]string{"long-repair": "stuck", "figure-8": Unsafe}, 80, "figure-8"},
		{map[string]string{"timeouts": "stuck", "figure-8": Unsafe, "random-reads": Unsafe}, 59, "timeouts"},
	} {
		var results []Result
		for _, check := range Raft.Checks() {
			r := Result{Name: check.Name, Stage: check.Stage, Verdict: Passed}
			if verdict := c.verdicts[check.Name]; verdict != "" {
				r.Verdict, r.Scenario = verdict, "wait 1s"
			}
			results = append(results, r)
		}
		r, first := Raft.Report(results), ""
		if f := r.ShortestFailure(); f != nil {
			first = f.Name
		}
		if r.Score != c.score || first != c.fixFirst {
			t.Errorf("%v: score %d, and the first failure is %q", c.verdicts, r.Score, first)
		}
	}
}
