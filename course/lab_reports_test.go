package course

import (
	"context"
	"encoding/json"
	"encoding/xml"
	"os"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/course/internal/lab"
	"github.com/holdfast-db/holdfast/internal/cli"
)

// requireReports requires words in junit.xml and results.json, and requires both files to be well-formed.
func requireReports(t *testing.T, junit, gradescope []string) {
	t.Helper()
	for name, c := range map[string]struct {
		parse func([]byte, any) error
		want  []string
	}{"junit.xml": {xml.Unmarshal, junit}, "results.json": {json.Unmarshal, gradescope}} {
		data, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if err := c.parse(data, &struct{}{}); err != nil {
			t.Errorf("%s is malformed: %v", name, err)
		}
		if err := checkReplaceable("the flag", name); err != nil {
			t.Errorf("want the next grade to replace the report, got %v", err)
		}
		text := strings.Join(strings.Fields(string(data)), " ")
		for _, want := range c.want {
			if !strings.Contains(text, want) {
				t.Errorf("want %q in %s:\n%s", want, name, data)
			}
		}
		if strings.Contains(text, "271828") {
			t.Errorf("%s reveals the seed:\n%s", name, data)
		}
	}
}

func TestReportsOfStages(t *testing.T) {
	t.Chdir(t.TempDir())
	var results []lab.Result
	for _, c := range lab.Raft.Checks() {
		if c.Stage == "election" || c.Stage == "replication" {
			results = append(results, lab.Result{Name: c.Name, Stage: c.Stage, Verdict: lab.Passed})
		}
	}
	last := &results[len(results)-1]
	last.Verdict, last.Reason, last.Output, last.Scenario = lab.Unsafe, "a write is <lost>\x00", []string{"\x1b[2J]]>\xff"}, "seed 271828"
	r := lab.Raft.Report(results)
	r.Seed = 271828
	if err := (&reportFiles{"junit.xml", "results.json"}).write(lab.Raft, r); err != nil {
		t.Fatal(err)
	}
	requireReports(t, []string{
		`failures="0" errors="0" skipped="0"> <properties> <property name="score" value="20">`,
		`failures="1" errors="0" skipped="0"> <properties> <property name="score" value="0">`,
		`classname="raft.replication"> <failure message="a write is &lt;lost&gt;`, `type="unsafe"`,
		`classname="raft.reads"> <skipped message="the check was not run">`,
	}, []string{`"score": 20,`, "unsafe code scores 0", `"name": "replication: ` + last.Name + `", "status": "failed"`, `"status": "passed"`})
}

func TestReportsOfCodeThatDoesNotCompile(t *testing.T) {
	t.Chdir(t.TempDir())
	labProgram.Succeeds(t, "lab", "start", "raft", "w")
	writeLabFile(t, "w/"+lab.Raft.File(), "package other\n")
	gradeLab(t, cli.ExitData, "w", "--junit", "junit.xml", "--gradescope", "results.json")
	requireReports(t, []string{`tests="1" failures="0" errors="1"`, "the package is named other"}, []string{`"score": 0,`, "the package is named other"})
}

func TestReportFilesWithoutScore(t *testing.T) {
	dir, _ := startLab(t)
	writeLabFile(t, "results.json", `{"score": 100}`)
	writeLabFile(t, "raft.py", "a student's only copy")
	for want, args := range map[string][]string{
		"is not an earlier report": {dir, "--junit", "raft.py"},
		"not a lab workspace":      {".", "--gradescope", "results.json"},
		"existing directory":       {dir, "--junit", "missing/junit.xml"},
		"the same file":            {dir, "--junit", "both", "--gradescope", "./both"},
	} {
		if _, err := labProgram.Run(t, append([]string{"lab", "grade"}, args...)...); err == nil || cli.ExitCode(err) != cli.ExitUsage || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: want a usage error with %q, got %v", args, want, err)
		}
	}
	if data, err := os.ReadFile("results.json"); !strings.Contains(string(data), `"score": 0,`) {
		t.Errorf("want the earlier grade to be erased, got %q, %v", data, err)
	}
	if data, err := os.ReadFile("raft.py"); len(data) == 0 {
		t.Errorf("want a file that is no report to be kept, got %q, %v", data, err)
	}
}

func TestReportsOfUnfinishedGrades(t *testing.T) {
	dir, _ := startLab(t)
	if err := os.Rename(dir, "w"); err != nil {
		t.Fatal(err)
	}
	const flags = " --junit junit.xml --gradescope results.json"
	labProgram.Expect(t, "lab grade ."+flags, cli.ExitUsage)
	requireReports(t, []string{`errors="1"`, "not a lab workspace"}, []string{`"score": 0,`, "names of the submitted files"})
	labProgram.Expect(t, "lab grade w --timeout 1ns"+flags, cli.ExitUnavailable, "raise --timeout")
	requireReports(t, []string{`errors="1"`, "<skipped"}, []string{`"score": 0,`, "time limit of 1ns", "even-split (not run)"})
	t.Setenv("PATH", "")
	labProgram.Expect(t, "lab grade w"+flags, cli.ExitUnavailable)
	requireReports(t, []string{"install Go"}, []string{"install Go"})
}

// onOutput calls a function with each text that is written.
type onOutput func(string)

func (f onOutput) Write(p []byte) (int, error) {
	f(string(p))
	return len(p), nil
}

// TestReportsDuringGrade reads the files that a kill would leave, and then interrupts the grader.
func TestReportsDuringGrade(t *testing.T) {
	startPython(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	soFar := []string{`lone-candidate", "status": "passed"`, "lone-reader (not run)"}
	root := labProgram.Root()
	root.SetArgs(strings.Fields("lab grade my-raft --check lone-* --junit junit.xml --gradescope results.json"))
	root.SetOut(onOutput(func(text string) {
		if strings.Contains(text, "lone-candidate") {
			requireReports(t, []string{"was killed"}, append(soFar, "was killed"))
			cancel()
		}
	}))
	if err := root.ExecuteContext(ctx); cli.ExitCode(err) != cli.ExitUnavailable {
		t.Errorf("got %v, want an unfinished grade", err)
	}
	requireReports(t, []string{"canceled"}, append(soFar, "canceled"))
}
