package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

const specimen = home + "/testdata/specimen"

// TestSpecimen runs the whole method on a package whose mutants have known outcomes.
func TestSpecimen(t *testing.T) {
	t.Chdir("../../..")
	o, err := newOverlay(t.TempDir(), []string{specimen})
	if err != nil {
		t.Fatal(err)
	}
	if err := o.write(o.mutants); err != nil {
		t.Fatal(err)
	}
	p, err := newTests(o, specimen, ".")
	if err != nil {
		t.Fatal(err)
	}
	defer p.journal.file.Close()
	h := newHunter(p, func(*mutant) time.Duration { return time.Minute })
	var got []string
	for _, m := range o.mutants {
		var v verdict
		if err := h.hunt(m, verdict{}, &v); err != nil {
			t.Fatal(err)
		}
		outcome := strings.TrimSuffix(v.describe(), " ("+specimen+")")
		if strings.HasPrefix(v.Failure, "the run ") { // which of the limits comes first depends on the machine
			outcome = "ended by a limit"
		}
		got = append(got, fmt.Sprintf("%s: %s: %s", m.kind, m.text, outcome))
	}
	want := []string{
		"ignored error: fs.Create(name): killed by TestFullDisk",
		"dropped guard: f, err := fs.Create(name); err != nil: killed by TestFullDisk",
		"dropped sync: f.SyncData(): survived 1 of 1 reaching runs",
		"ignored error: f.SyncData(): not reached",
		`dropped sync: fs.SyncDir("."): killed by TestSave`,
		`ignored error: fs.SyncDir("."): not reached`,
		"dropped guard: n >= limit || n < 0: ended by a limit",
		"dropped operand: n >= limit in n >= limit || n < 0: ended by a limit",
		"shifted guard: n >= limit: killed by TestCount",
		"dropped operand: n < 0 in n >= limit || n < 0: not reached",
		"shifted guard: n < 0: killed by TestCount",
		"raised constant: 0 in n < 0: killed by TestCount",
		"dropped case: red: survived 1 of 1 reaching runs",
		"dropped case: green: killed by TestPrice",
		"deleted assignment: extras[1] += 2 * 3: killed by TestPrice",
		"raised constant: 1 in extras[1]: killed by TestPrice",
		"raised constant: 2 * 3 in extras[1] += 2 * 3: killed by TestPrice",
		"dropped guard: large && c == green: killed by TestPrice",
		"dropped operand: large in large && c == green: not reached",
		"dropped operand: c == green in large && c == green: killed by TestPrice",
		"raised constant: 1 in extras[1]: killed by TestPrice",
		"raised constant: -1 in return -1: killed by TestPrice",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func guardsNamed(count int) (all []*mutant) {
	for i := range count {
		all = append(all, &mutant{kind: droppedGuard, text: fmt.Sprint("guard ", i), line: i, number: i + 1})
	}
	return all
}

func ids(list []*mutant) map[string]bool {
	set := map[string]bool{}
	for _, m := range list {
		set[m.id()] = true
	}
	return set
}

func TestSampleSurvivesUnrelatedEdits(t *testing.T) {
	before := ids(draw(guardsNamed(500), mainSeed, 50))
	edited := guardsNamed(501)
	slices.Reverse(edited)
	for i, m := range edited {
		m.line = i
		m.number = i + 1
	}
	kept := 0
	for id := range ids(draw(edited, mainSeed, 50)) {
		if before[id] {
			kept++
		}
	}
	if kept < 49 {
		t.Errorf("one new guard and moved lines kept only %d of 50 mutants", kept)
	}
}

func TestSamples(t *testing.T) {
	var all []*mutant
	for _, file := range []string{"wal/log.go", "member/state/lease.go"} {
		for _, k := range slices.Concat(mainKinds, estimateKinds) {
			for i := range 200 {
				all = append(all, &mutant{kind: k, file: file, occurrence: i})
			}
		}
	}
	sample := mainSample(all)
	if inLibrary := filter(sample, (*mutant).inLibrary); len(inLibrary) != 800 || len(sample) != 800+400+100 {
		t.Errorf("the main sample has %d mutants, %d of them in the library", len(sample), len(inLibrary))
	}
	first := estimateSample(all, 1)
	for _, k := range estimateKinds {
		if drawn := filter(first, func(m *mutant) bool { return m.kind == k }); len(drawn) != 50 || len(first) != 200 {
			t.Errorf("%d of the estimate's %d mutants have the kind %s", len(drawn), len(first), k)
		}
	}
	if slices.Equal(first, estimateSample(all, 2)) {
		t.Error("two seeds draw the same estimate")
	}
	outside := all[len(all)-1]
	if got := selection(all, sample, "wal/log.go,"+outside.id()); len(got) != 801 || got[800] != outside {
		t.Errorf("a file and an ID select %d mutants, want 801", len(got))
	}
}

func TestJournalResumes(t *testing.T) {
	name := filepath.Join(t.TempDir(), "journal")
	// executes reports whether a process with this program has to execute the run, and then cuts a line.
	executes := func(hash, run string) (executed bool) {
		j, err := openJournal(name, hash)
		if err != nil {
			t.Fatal(err)
		}
		e, err := j.once(run, 7, func() (execution, error) {
			executed = true
			return execution{Run: run, Mutant: 7, Failure: "R1"}, nil
		})
		_, cut := j.file.WriteString(`{"run":"cut`)
		if err := errors.Join(err, cut, j.file.Close()); err != nil || e.Failure != "R1" {
			t.Fatalf("got %+v and error %v", e, err)
		}
		return executed
	}
	got := []bool{executes("old", "a"), executes("old", "b"), executes("old", "a"), executes("old", "b"), executes("new", "a")}
	if want := []bool{true, true, false, false, true}; !slices.Equal(got, want) {
		t.Errorf("executed %v, want %v", got, want)
	}
}

var (
	kill     = verdict{Failure: "R1"}
	harmless = label{harmless: true, reason: "a shortcut"}
	knownGap = label{reason: "a known gap"}
)

func TestScores(t *testing.T) {
	library := &mutant{kind: droppedCase, file: "wal/log.go"}
	other := &mutant{kind: droppedCase, file: "member/state/lease.go"}
	results := []*result{
		{mutant: library, Own: kill},
		{mutant: library, Own: kill, Simulator: kill, label: harmless},
		{mutant: library, Simulator: kill},
		{mutant: library, label: harmless},
		{mutant: library, label: knownGap},
		{mutant: other, Drivers: kill},
		{mutant: other},
	}
	got := scores(mainColumns, nil, results) + scores(estimateColumns, estimateKinds, results)
	for _, row := range []string{
		"| `wal` | 5 | 2 | 1 | 1 | 1 |",
		"| the other packages | 2 | 0 | 1 | 0 | 1 |",
		"| dropped case | 7 | 4 | 5 | 1 (20%) | 1 (20%) | 3 (60%) |",
		"| **the four libraries** | 5 | 3 | 3 | 1 (33%) | 1 (33%) | 2 (66%) |",
	} {
		if !strings.Contains(got, row) {
			t.Errorf("the tables lack %s:\n%s", row, got)
		}
	}
}

func TestGaps(t *testing.T) {
	library := &mutant{kind: droppedGuard, file: "wal/log.go"}
	other := &mutant{kind: droppedGuard, file: "member/state/lease.go"}
	sync := &mutant{kind: droppedSync, file: "wal/log.go"}
	survived := verdict{Reaching: 1, Tried: 1}
	for i, c := range []struct {
		result
		fails bool
	}{
		{result{mutant: library, Own: kill}, false},
		{result{mutant: library, label: harmless}, false},
		{result{mutant: library, Simulator: kill}, true},
		{result{mutant: library, label: knownGap}, true},
		{result{mutant: other, Simulator: kill}, false},
		{result{mutant: other, label: knownGap}, false},
		{result{mutant: other}, true},
		{result{mutant: sync, Own: kill, Simulator: kill, simulated: true}, false},
		{result{mutant: sync, Own: kill, Simulator: survived, simulated: true}, true},
		{result{mutant: sync, Own: kill, simulated: true}, true},
		{result{mutant: sync, Own: kill, Simulator: survived, simulated: true, label: knownGap}, false},
		{result{mutant: sync, Own: kill}, false},
	} {
		if gap := c.gap(); (gap != "") != c.fails {
			t.Errorf("case %d: the gap is %q", i, gap)
		}
	}
}

func TestLabels(t *testing.T) {
	if _, err := readLabels("labels"); err != nil {
		t.Error(err)
	}
	for _, bad := range []string{"1234abcd harmless", "1234abcd fine because", "a harmless x\na harmful y"} {
		if parseLabels(bad, map[string]label{}) == nil {
			t.Errorf("%q is accepted", bad)
		}
	}
}

func TestLabelNeedsItsMutant(t *testing.T) {
	dir := t.TempDir()
	all := guardsNamed(2)
	if err := os.WriteFile(filepath.Join(dir, "wal.txt"), []byte(all[1].id()+" harmless a shortcut\r\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := checkLabels(dir, all); err != nil {
		t.Error(err)
	}
	if err := checkLabels(dir, all[:1]); err == nil || !strings.Contains(err.Error(), all[1].id()) {
		t.Errorf("a label without a mutant gives the error %v", err)
	}
}

func TestMethodIgnoresResultsOfOtherChecks(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	for _, args := range []string{"init", "-c user.name=t -c user.email=t@example.com commit --allow-empty -m first"} {
		if _, err := output("git", strings.Fields(args)...); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"docs/lab/benchmarks.md", "sim/README.md", labelsDir + "/wal.txt", "raft/node.go"} {
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, nil, 0o644)); err != nil {
			t.Fatal(err)
		}
		method := describeMethod()
		if isCode := filepath.Ext(name) == ".go"; strings.Contains(method, "uncommitted") != isCode {
			t.Errorf("after a change of %s: %s", name, method)
		}
	}
}
