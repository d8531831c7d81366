package main

import (
	"bytes"
	"errors"
	"fmt"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestMutantsApply: every mutant still applies to the code as it stands, and
// what comes out is a Go file, and another one.
func TestMutantsApply(t *testing.T) {
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{}
	for i := range mutants {
		m := &mutants[i]
		if seen[m.id] {
			t.Errorf("mutant %s stands twice", m.id)
		}
		seen[m.id] = true
		if m.tests != "" && m.harmless != "" {
			t.Errorf("mutant %s can't be harmless and be noticed by tests", m.id)
		}
		if (m.waits != "") != (len(m.edits) == 0) {
			t.Errorf("mutant %s: a row waits for a feature, or it changes something", m.id)
		}
		changed, err := m.apply(root)
		if err != nil {
			t.Error(err)
			continue
		}
		for file, text := range changed {
			before, err := os.ReadFile(filepath.Join(root, file))
			if err != nil || text == string(before) {
				t.Errorf("mutant %s changes nothing in %s (%v)", m.id, file, err)
			}
			if _, err := parser.ParseFile(token.NewFileSet(), file, text, 0); err != nil {
				t.Errorf("mutant %s: %v", m.id, err)
			}
		}
	}
}

// TestChooseMutants: by number, by letter, all; an unknown name is an error.
func TestChooseMutants(t *testing.T) {
	all := []mutant{{id: "1"}, {id: "2a"}, {id: "2b"}, {id: "3"}, {id: "10"}}
	for only, want := range map[string]string{
		"": "1 2a 2b 3 10 ", "2": "2a 2b ", "2b,10": "2b 10 ", "1": "1 ", "4": "error", "1,4": "error",
	} {
		list, err := choose(all, only)
		got := ""
		for _, m := range list {
			got += m.id + " "
		}
		if err != nil {
			got = "error"
		}
		if got != want {
			t.Errorf("choose(%q) = %q, want %q", only, got, want)
		}
	}
}

// TestResults: a result is used again unless the change, the code or the number of
// seeds is another; the last of two results counts.
func TestResults(t *testing.T) {
	name := filepath.Join(t.TempDir(), "results.ndjson")
	list := []mutant{{id: "1", edits: []edit{{"a", "b", "c"}}}, {id: "2"}, {id: "3"}}
	r, err := readResults(name)
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range []outcome{
		{Mutant: "2", Seeds: 100, Change: list[1].print(), Code: "x"},
		{Mutant: "1", Seeds: 9, Change: list[0].print(), Code: "x"},
		{Mutant: "1", Seeds: 3, KilledBy: "R1", Change: list[0].print(), Code: "x"},
		{Mutant: "gone", Seeds: 3, KilledBy: "R1", Code: "x"},
	} {
		if err := r.add(o); err != nil {
			t.Fatal(err)
		}
	}
	if err := r.tidy(list); err != nil {
		t.Fatal(err)
	}
	if r, err = readResults(name); err != nil || len(r.rows) != 2 {
		t.Fatalf("%v, %v: want the rows of 1 and 2", r.rows, err)
	}
	changed := mutant{id: "1", edits: []edit{{"a", "b", "d"}}}
	for i, c := range []struct {
		m     *mutant
		code  string
		seeds int
		known bool
	}{
		{&list[0], "x", 1000, true}, {&list[0], "y", 1000, false}, {&changed, "x", 1000, false},
		{&list[1], "x", 100, true}, {&list[1], "x", 101, false}, {&list[2], "x", 1, false},
	} {
		if _, known := r.known(c.m, version{code: c.code}, c.seeds); known != c.known {
			t.Errorf("case %d: known %v, want %v", i, known, c.known)
		}
	}
	if rows := r.inOrder(list); len(rows) != 2 || rows[0].KilledBy != "R1" || rows[1].Mutant != "2" {
		t.Errorf("in order: %+v", rows)
	}
	if err := os.WriteFile(name, []byte("{}\n{\"mutant"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := readResults(name); err == nil {
		t.Error("a line that is cut off was read")
	}
}

// TestReadme: every kind of row lands in its table, and the sums are right. The result for an
// earlier edit of a mutant is no result.
func TestReadme(t *testing.T) {
	list := []mutant{
		{id: "1", name: "a|b"}, {id: "2", name: "lives"}, {id: "3", name: "c"}, {id: "4", name: "d", harmless: "because"},
		{id: "5", name: "e", waits: "the lock service"}, {id: "6", name: "changed"}, {id: "7", name: "new"},
	}
	known := &results{rows: map[string]outcome{"6": {Mutant: "6", KilledBy: "R1 x", Change: "old", Commit: "abc"}}}
	for i, o := range []outcome{{KilledBy: "R1 x", Verdict: "unsafe", Seeds: 7}, {Seeds: 1000}, {KilledBy: "TestX", Verdict: "test"}} {
		o.Mutant, o.Change, o.Commit = list[i].id, list[i].print(), "abc"
		known.rows[o.Mutant] = o
	}
	text, err := readme(list, known)
	if err != nil {
		t.Fatal(err)
	}
	parts := strings.Split(string(text), "\n## ")
	for i, want := range [][]string{
		{"commit `abc`", "| Survived | 1 |\n| No result | 2 |\n| Killed by the simulator | 1 |\n| Killed by a package's tests | 1 |\n" +
			"| Not run: equivalent | 1 |\n| Not run: feature not implemented | 1 |\n| Total | 7 |"},
		{"Survived", "| 2 | lives | all | 1000 |"},
		{"No result", "| 6 | changed |\n| 7 | new |\n"},
		{"Killed by the simulator", "1 of these 1 mutants", "| 1 | a\\|b | R1 x | 7 |"},
		{"Killed by a package's tests", "| 3 | c | TestX |\n"},
		{"Not run: equivalent", "| 4 | d | because |"},
		{"Not run: feature", "| 5 | e | the lock service |"},
	} {
		for _, w := range want {
			if i >= len(parts) || !strings.Contains(parts[i], w) {
				t.Errorf("no %q in part %d of\n%s", w, i, text)
			}
		}
	}
}

// TestReadmeListsMutants: the committed README has a row for each mutant, with or without a result.
func TestReadmeListsMutants(t *testing.T) {
	text, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	want := []string{fmt.Sprintf("| Total | %d |", len(mutants))}
	for i := range mutants {
		want = append(want, fmt.Sprintf("\n| %s | %s |", mutants[i].id, cell(mutants[i].name)))
	}
	for _, row := range want {
		if !strings.Contains(string(text), row) {
			t.Errorf("README.md lacks %q; run go run ./sim/mutants -readme", row)
		}
	}
}

// TestBugListRevealsNothing: the list doesn't describe the mistakes, and a mutant
// that can't be run names the reason.
func TestBugListRevealsNothing(t *testing.T) {
	var out bytes.Buffer
	l := lesson{known: &results{}, out: &out}
	if err := l.run("list", false); err != nil || strings.Contains(out.String(), "vote is sent") {
		t.Errorf("%v: the list tells too much:\n%s", err, out.String())
	}
	out.Reset()
	if err := l.run("list", true); err != nil || !strings.Contains(out.String(), "a vote is sent before it is on disk") {
		t.Errorf("%v: the list tells too little:\n%s", err, out.String())
	}
	out.Reset()
	if err := l.run("6", true); err != nil || !strings.Contains(out.String(), "\nraft/commit.go\n-") {
		t.Errorf("%v: no change in\n%s", err, out.String())
	}
	for _, name := range []string{"nobody", "12", "68"} {
		if err := l.faults(name); !errors.As(err, new(refusal)) {
			t.Errorf("bug %s runs", name)
		}
	}
}

// TestSimulationNamesFaults: the search for a mutant gets the faults of its row.
func TestSimulationNamesFaults(t *testing.T) {
	for _, m := range mutants {
		var out bytes.Buffer
		if err := (&lesson{out: &out}).faults(m.id); m.simulated() && (err != nil || out.String() != m.faults) {
			t.Errorf("mutant %s: got %q, want %q: %v", m.id, out.String(), m.faults, err)
		}
	}
}

// TestReadVerdicts: the line of the first failing seed is found, and one that was
// cut off is no verdict.
func TestReadVerdicts(t *testing.T) {
	const passed, failed = `{"seed":1,"verdict":"passed"}` + "\n", `{"seed":2,"verdict":"unsafe","check":"R1"}` + "\n"
	for _, c := range []struct {
		out, killer string
		seeds       int
	}{
		{passed + passed, "", 2}, {passed + failed + passed, "R1", 2}, {passed + `{"seed":2,"verd`, "", 1}, {"", "", 0},
	} {
		var o outcome
		if err := readVerdicts([]byte(c.out), &o); err != nil || o.KilledBy != c.killer || o.Seeds != c.seeds {
			t.Errorf("%q: killed by %q after %d (%v), want %q after %d", c.out, o.KilledBy, o.Seeds, err, c.killer, c.seeds)
		}
	}
}
