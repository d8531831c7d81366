package course

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast"
	"github.com/holdfast-db/holdfast/course/internal/explore"
	"github.com/holdfast-db/holdfast/course/internal/lab"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/test/clitest"
)

var labProgram = clitest.Program{func() []*cobra.Command { return Commands(holdfast.Sources()) }}

// quorumSolution solves the lab "quorum" by counting. MISTAKE selects a mistake at run time, so that one build serves all.
const quorumSolution = `package raft

import (
	"fmt"
	"os"
	"time"
)

var mistake = os.Getenv("MISTAKE")

func init() {
	for hoard := [][]byte{}; mistake == "allocate"; {
		if hoard = append(hoard, make([]byte, 1<<20)); len(hoard) > 1500 {
			time.Sleep(time.Hour) // however late the watchdog runs, the machine has memory left
		}
	}
}

func (c *Configuration) majority(match func(NodeID) Index, side func(*Member) bool) Index {
	switch mistake {
	case "panic":
		panic("my panic")
	case "hang":
		time.Sleep(time.Hour)
	case "recurse":
		return c.majority(match, side) + 1
	case "exit":
		for range 10_000 {
			fmt.Println("{\"Value\":{\"Verdict\":\"passed\"}}\x1b[2J")
		}
		os.Exit(0)
	}
	best, found := Index(0), false
	for i := range c.Members {
		if !side(&c.Members[i]) {
			continue
		}
		found = true
		index, have, voters := match(c.Members[i].ID), 0, 0
		for k := range c.Members {
			if m := &c.Members[k]; side(m) {
				if voters++; match(m.ID) >= index {
					have++
				}
			}
		}
		if 2*have > voters || mistake == "half" && 2*have == voters {
			best = max(best, index)
		}
	}
	if !found {
		return noVoters
	}
	return best
}

func (c *Configuration) quorumIndex(match func(NodeID) Index) Index {
	i := min(c.majority(match, func(m *Member) bool { return m.Voter }), c.majority(match, func(m *Member) bool { return m.OldVoter }))
	if i == noVoters {
		return 0
	}
	return i
}
`

func startLab(t *testing.T) (dir, file string) {
	t.Chdir(t.TempDir())
	labProgram.Succeeds(t, "lab", "start", "quorum", "my lab")
	return "my lab", filepath.Join("my lab", "raft", "lab_quorum.go")
}

func writeLabFile(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

func gradeLab(t *testing.T, code int, args ...string) (g labGrade) {
	t.Helper()
	out, err := labProgram.Run(t, append([]string{"lab", "grade", "-o", "json"}, args...)...)
	if (err == nil) != (code == 0) || err != nil && cli.ExitCode(err) != code {
		t.Fatalf("want exit code %d, got %v\n%s", code, err, out)
	}
	if err := json.Unmarshal([]byte(out), &g); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return g
}

func TestLabList(t *testing.T) {
	var labs []lab.Lab
	if err := json.Unmarshal([]byte(labProgram.Succeeds(t, "lab", "list", "-o", "json")), &labs); err != nil || len(labs) != len(lab.All) {
		t.Fatalf("%d labs: %v", len(labs), err)
	}
	text := labProgram.Succeeds(t, "lab", "list")
	for i, l := range labs {
		if !strings.Contains(text, l.Title) || i > 0 && l.Level < labs[i-1].Level {
			t.Errorf("lab %s is missing or out of order:\n%s", l.Name, text)
		}
	}
}

func TestLabSummaryOfOneCheck(t *testing.T) {
	g := labGrade{Report: lab.Labs[0].Report([]lab.Result{{Verdict: lab.Passed}})}
	if want := "passed, " + strconv.Itoa(g.Total-1) + " not run)"; !strings.Contains(g.summary(), want) {
		t.Errorf("got %q, want %q", g.summary(), want)
	}
}

func TestLabSummaryOfUnsafeCode(t *testing.T) {
	text := labGrade{Report: lab.Labs[0].Report([]lab.Result{
		{Name: "a", Verdict: lab.Passed}, {Name: "b", Verdict: "stuck", Reason: "slow"}, {Name: "all-quorums", Verdict: lab.Unsafe, Reason: "two leaders"},
	})}.summary()
	for _, want := range []string{"all-quorums: two leaders", "b: slow", "score: 0 of 100", "fails the whole lab"} {
		if !strings.Contains(text, want) {
			t.Errorf("got %q, want %q", text, want)
		}
	}
}

func TestLabErrors(t *testing.T) {
	dir, _ := startLab(t)
	t.Setenv("PATH", "")
	for _, c := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"start", "none", "x"}, cli.ExitUsage, "unknown lab"},
		{[]string{"start", "vote", dir}, cli.ExitNo, "is not empty"},
		{[]string{"grade", "."}, cli.ExitUsage, "not a lab workspace"},
		{[]string{"grade", dir, "--check", "none"}, cli.ExitUsage, "even-split"},
		{[]string{"grade", dir, "--memory-mib", "1"}, cli.ExitUsage, "use 128 to"},
		{[]string{"grade", dir, "--timeout", "-1s"}, cli.ExitUsage, "is negative"},
		{[]string{"grade", dir}, cli.ExitUnavailable, "install Go"},
		{[]string{"list", "-o", "yaml"}, cli.ExitUsage, "text or json"},
	} {
		_, err := labProgram.Run(t, append([]string{"lab"}, c.args...)...)
		if err == nil || cli.ExitCode(err) != c.code || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: %v", c.args, err)
		}
	}
}

// TestLabEndToEnd works on one lab outside a checkout. `make labs` grades all labs.
func TestLabEndToEnd(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles the simulator")
	}
	t.Setenv("GOGC", "800") // saves CPU time in the compiler and the linker
	dir, file := startLab(t)
	writeLabFile(t, file, strings.Replace(quorumSolution, "var mistake", "var _ int = nowhere\nvar mistake", 1))
	if g := gradeLab(t, cli.ExitData, dir); g.Score != 0 || g.CompileErrors != file+":9:13: undefined: nowhere" {
		t.Errorf("score %d, errors %q", g.Score, g.CompileErrors)
	}

	writeLabFile(t, file, quorumSolution)
	for _, other := range []string{"go.mod", "raft/commit.go", "raft/extra.go", "scenarios/even-split.txt"} {
		writeLabFile(t, filepath.Join(dir, other), "nonsense")
	}
	if g := gradeLab(t, 0, dir); g.Score != lab.FullMarks || g.Explore != "" {
		t.Errorf("%+v", g.Report)
	}

	for _, c := range []struct{ mistake, verdict, reason string }{
		{"panic", "crashed", "my panic"},
		{"exit", lab.Exited, "ended before the run"},
		{"recurse", lab.Exited, "stack overflow"},
		{"allocate", lab.Limit, "more than 512 MiB"},
	} {
		t.Setenv("MISTAKE", c.mistake)
		r := gradeLab(t, cli.ExitNo, dir, "--check", "three-members").Checks[0]
		if r.Verdict != c.verdict || !strings.Contains(r.Reason, c.reason) || c.mistake == "exit" && len(r.Output) == 0 ||
			c.mistake == "panic" && !strings.HasPrefix(strings.Join(r.Stack, " "), file+":22 ") {
			t.Errorf("%s: %+v", c.mistake, r)
		}
	}

	t.Setenv("MISTAKE", "hang")
	g := gradeLab(t, cli.ExitNo, dir)
	if c := g.Checks; g.Score != 0 || c[1].Verdict != lab.Limit || c[2].Verdict != lab.Skipped || !strings.HasPrefix(strings.Join(c[0].Stack, " "), file+":24 ") {
		t.Errorf("hang: %+v", g.Report)
	}

	t.Setenv("MISTAKE", "half")
	g = gradeLab(t, cli.ExitNo, dir, "--check", "even-split")
	if !g.Unsafe || g.ShortestFailure != "even-split" || !strings.HasSuffix(g.Explore, " lab explore 'my lab' even-split") {
		t.Fatalf("%+v: %+v", g, g.Report)
	}
	exploreLab(t, dir, g.Checks[0])
}

// exploreLab requires the explorer to show the failure that the grader found, and the student's code.
func exploreLab(t *testing.T, dir string, failure lab.Result) {
	ctx, cancel := context.WithCancel(t.Context())
	out, in := io.Pipe()
	root := labProgram.Root()
	root.SetOut(in)
	root.SetErr(io.Discard)
	root.SetArgs([]string{"lab", "explore", dir, failure.Name, "--open=false", "--listen", "127.0.0.1:0"})
	ended := make(chan struct{})
	go func() { in.CloseWithError(root.ExecuteContext(ctx)); close(ended) }()
	defer func() { cancel(); out.Close(); <-ended }()
	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	address, fragment, _ := strings.Cut(strings.TrimSpace(line), "#")
	body := func(r *http.Response, err error) []byte {
		if err != nil {
			t.Fatal(err)
		}
		defer r.Body.Close()
		text, _ := io.ReadAll(r.Body)
		return text
	}
	place, _ := url.ParseQuery(fragment)
	request, _ := json.Marshal(explore.Request{Text: place.Get("text")})
	text := body(http.Post(address+"api/play", "application/json", strings.NewReader(string(request))))
	var a explore.Answer
	if err := json.Unmarshal(text, &a); err != nil || a.Failure == nil || a.Failure.Check != failure.Invariant || a.Events != failure.Events {
		t.Errorf("the grader found %+v, and the explorer %.500s", failure, text)
	}
	if a.Failure != nil && place.Get("t") != strconv.FormatInt(a.Failure.At, 10) {
		t.Errorf("the page opens at %q, but the run fails at %d", place.Get("t"), a.Failure.At)
	}
	if len(failure.Steps) > 0 {
		if steps, _ := json.Marshal(strings.Join(failure.Steps, "\n")); a.Summary != failure.Detail || !strings.Contains(string(text), string(steps)) {
			t.Errorf("the grader says %q after %s, and the explorer %q", failure.Detail, steps, a.Summary)
		}
	} else if failure.Stage != "" { // the page of a whole protocol has no links to code
		if shown := a.Film.Notes[len(a.Film.Notes)-1].Text; !strings.EqualFold(shown, failure.Reason+".") {
			t.Errorf("the grader says %q, and the explorer %q", failure.Reason, shown)
		}
	} else if code := body(http.Get(address + "code/raft/lab_quorum.go")); string(code) != quorumSolution {
		t.Errorf("the student's file is served as %.200s", code)
	}
}
