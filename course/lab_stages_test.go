package course

import (
	"flag"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast"
	"github.com/holdfast-db/holdfast/course/internal/lab"
	"github.com/holdfast-db/holdfast/internal/cli"
)

var allLabs = flag.Bool("labs", false, "work on the labs raft and store outside a checkout (make labs)")

func TestStageSummary(t *testing.T) {
	text := labGrade{Report: lab.Raft.Report([]lab.Result{
		{Name: "first-leader", Stage: "election", Verdict: lab.Passed},
		{Name: "late-votes", Stage: "election", Verdict: lab.Unsafe, Reason: "two leaders", Scenario: "# Title\nexpect leader # else: none\n", Trace: []string{"n1 \x1b[2J"}},
	})}.summary()
	for _, want := range []string{"late-votes: two leaders", "  # Title\n  expect leader\n", "unsafe code scores 0", "reads         0 of 20  not run", "score: 0 of 100 (4 of 5 stages not graded)"} {
		if !strings.Contains(text, want) || strings.Contains(text, "\x1b") {
			t.Errorf("got %q, want %q and no escape sequence", text, want)
		}
	}
}

func TestStepsReplaceScenario(t *testing.T) {
	text := labGrade{Report: lab.Raft.Report([]lab.Result{
		{Name: "random-reads", Stage: "reads", Verdict: lab.Unsafe, Scenario: "swarm\n", Steps: []string{"n5 accepts the read"}},
	})}.summary()
	if !strings.Contains(text, "n5 accepts the read") || strings.Contains(text, "swarm") {
		t.Error(text)
	}
}

func TestCheckPattern(t *testing.T) {
	t.Chdir(t.TempDir())
	labProgram.Succeeds(t, "lab", "start", "raft", "whole")
	if _, checks, err := openLab("whole", "random-*", 1); err != nil || len(checks) != len(lab.Raft.Stages) {
		t.Errorf("got %v, %v; want one check of each stage", checks, err)
	}
}

func TestRaftLabErrors(t *testing.T) {
	t.Chdir(t.TempDir())
	labProgram.Succeeds(t, "lab", "start", "raft", "whole")
	labProgram.Succeeds(t, "lab", "start", "vote", "short")
	writeLabFile(t, "bad.txt", "nonsense")
	for args, want := range map[string]string{
		"grade whole --stage 6":                  "choose one of election",
		"grade whole --stage 1 --check figure-8": "belongs to the stage replication",
		"grade whole --check [":                  "no check",
		"grade whole/myraft":                     "name the workspace itself",
		"grade short --stage election":           "has no stages",
		"grade short --seed 4":                   "has fixed seeds",
		"trace short failover":                   "has no traces",
		"trace whole figure-8 --calls calls.go":  "replay_test.go",
		"trace whole figure8":                    "figure-8",
		"trace whole bad.txt":                    "line 1",
		"trace whole bad.txt --seed 2":           "doesn't apply to a file",
		"explore whole missing.txt":              "missing.txt",
	} {
		_, err := labProgram.Run(t, strings.Fields("lab "+args)...)
		if err == nil || cli.ExitCode(err) != cli.ExitUsage || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", args, err)
		}
	}
}

// copyShortRaft makes the short Raft the student's package, with pairs of old and new text.
func copyShortRaft(t *testing.T, dir string, edits ...string) {
	edit := strings.NewReplacer(append(edits, "package shortraft", "package myraft")...)
	for from, to := range map[string]string{"raft.go": "lab_raft.go", "snapshot.go": "snapshot.go", "read.go": "read.go"} {
		code, err := fs.ReadFile(holdfast.Sources(), "sim/consensus/shortraft/"+from)
		if err != nil {
			t.Fatal(err)
		}
		writeLabFile(t, filepath.Join(dir, "myraft", to), edit.Replace(string(code)))
	}
}

func TestRaftLabEndToEnd(t *testing.T) {
	if !*allLabs {
		t.Skip("compiles the simulator several times; run make labs")
	}
	const dir = "my raft"
	t.Chdir(t.TempDir())
	labProgram.Succeeds(t, "lab", "start", "raft", dir)
	if g := gradeLab(t, cli.ExitNo, dir); g.Score != 0 || g.Checks[0].Reason != "not written yet: Start" || g.Explore != "" {
		t.Errorf("the empty solution: %+v", g.Report)
	}
	for _, c := range []struct{ old, new, want string }{
		{"n.round++", "nowhere++", filepath.Join(dir, "myraft", "read.go:")},
		{`"slices"`, `"slicez"`, "slicez"},
		{"var Protocol", "var protocol", "has no variable Protocol"},
	} {
		copyShortRaft(t, dir, c.old, c.new)
		if g := gradeLab(t, cli.ExitData, dir); g.Score != 0 || !strings.Contains(g.CompileErrors, c.want) {
			t.Errorf("%s: score %d, errors %q", c.new, g.Score, g.CompileErrors)
		}
	}

	copyShortRaft(t, dir, "n.sendAfterSync(candidate,", "n.host.Send(candidate,")
	if g := gradeLab(t, 0, dir, "--stage", "election"); g.Score != 20 {
		t.Errorf("election: %+v", g.Report)
	}
	g := gradeLab(t, cli.ExitNo, dir, "--stage", "3", "--seed", "4294967295")
	if !g.Unsafe || g.Score != 0 || !strings.HasSuffix(g.Explore, " lab explore 'my raft' search-durable-votes --seed 4294967295") {
		t.Fatalf("persistence: %+v: %+v", g, g.Report)
	}
	exploreLab(t, dir, *g.Report.ShortestFailure())
	failure := *g.first(func(r lab.Result) bool { return r.Name == "unsynced-vote" })
	failure.Name = "failure.txt"
	writeLabFile(t, failure.Name, failure.Scenario)
	if out, err := labProgram.Run(t, "lab", "trace", dir, failure.Name); err == nil || !strings.Contains(out, failure.Reason) || !strings.Contains(out, failure.Trace[0]) {
		t.Errorf("trace: %v\n%s", err, out)
	}
	exploreLab(t, dir, failure)
}
