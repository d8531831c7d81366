package external

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/consensus/harness"
	"github.com/holdfast-db/holdfast/sim/laboratory/runlimit"
)

// The test binary is also the program, when its first argument is programFlag. The second argument selects a behavior.
const programFlag = "-be-a-program"

func TestMain(m *testing.M) {
	if len(os.Args) > 2 && os.Args[1] == programFlag {
		serve(os.Args[2])
		return
	}
	os.Exit(m.Run())
}

// serve implements nodes that only count their campaigns. The program exits if a node is not discarded in time.
func serve(behavior string) {
	if address, ok := strings.CutPrefix(behavior, "child "); ok {
		if c, err := net.Dial("tcp", address); err == nil {
			_, _ = io.Copy(io.Discard, c)
		}
		return
	}
	campaigns, allCampaigns := map[int]int{}, 0
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var c struct {
			Seq, Node int
			Call      string
		}
		_ = json.Unmarshal(lines.Bytes(), &c)
		if _, exists := campaigns[c.Node]; c.Call != "hello" && exists == (c.Call == "start") {
			panic("the host called a node that doesn't exist, or started a node twice")
		}
		fields := ""
		switch c.Call {
		case "hello":
			fields = `,"name":"counter","features":["view","campaign","dump"]`
		case "start":
			campaigns[c.Node], fields = 0, `,"view":{"role":"follower"}`
			begin(behavior)
		case "discard":
			delete(campaigns, c.Node)
		case "dump":
			fields = dumpOf(behavior, campaigns[c.Node])
		case "campaign":
			campaigns[c.Node]++
			allCampaigns++
			fields = campaign(behavior, c.Seq, campaigns[c.Node], allCampaigns)
		}
		fmt.Printf("{\"seq\":%d%s}\n", c.Seq, fields)
	}
}

func begin(behavior string) {
	if address, ok := strings.CutPrefix(behavior, "parent "); ok {
		_ = exec.Command(os.Args[0], programFlag, "child "+address).Start() // the test waits for the child
	}
	for behavior == "spin" {
		runtime.Gosched()
	}
	if behavior == "hang" {
		_, _ = io.Copy(io.Discard, os.Stdin)
	}
}

func dumpOf(behavior string, campaigns int) string {
	switch behavior {
	case "exit at dump":
		os.Exit(3)
	case "third campaign", "cycle":
		return ""
	case "cycle with dump":
		campaigns %= 2
	}
	return fmt.Sprintf(`,"dump":%d`, campaigns)
}

func campaign(behavior string, seq, own, all int) (fields string) {
	send := func(message string) string { return `,"effects":[{"do":"send","to":2,"message":` + message + `}]` }
	switch behavior {
	case "exit":
		fmt.Fprintln(os.Stderr, "my last words")
		os.Exit(3)
	case "exit once":
		if os.Mkdir("exited", 0o755) == nil {
			os.Exit(3)
		}
	case "print":
		fmt.Println("debugging \x1b[2J")
	case "two replies":
		fmt.Printf("{\"seq\":%d}\n", seq)
	case "endless stdout", "endless stderr":
		out := map[string]*os.File{"endless stdout": os.Stdout, "endless stderr": os.Stderr}[behavior]
		for range 2 * replyBytesMax / 1024 {
			fmt.Fprint(out, strings.Repeat("x", 1024))
		}
	case "misspelled":
		return `,"efects":[]`
	case "global":
		return send(fmt.Sprintf(`{"type":"Count","n":%d}`, all))
	case "field order":
		return send([]string{`{"type":"T","a":1,"b":{"c":2,"d":3}}`, `{"b":{"d":3,"c":2},"a":1,"type":"T"}`}[all%2])
	case "log":
		fmt.Fprintf(os.Stderr, "first line\n%s\nlast line\n", strings.Repeat("x", stderrBytesMax*3/4))
	case "third campaign", "third campaign with dump":
		if own == 3 { // the view hides the count
			return `,"effects":[{"do":"apply","index":1,"command":"forged"}]`
		}
	}
	return ""
}

func writeManifest(t *testing.T, text string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	self, err := os.Executable()
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, ManifestFile), []byte(strings.ReplaceAll(text, "SELF", encode(self))), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func open(t *testing.T, behavior string) *Program {
	t.Helper()
	p, err := Open(t.Context(), writeManifest(t, fmt.Sprintf(`{"run": [SELF, %q, %q]}`, programFlag, behavior)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	return p
}

const oneCampaign = "nodes 2\nclosing off\ncampaign 1\nwait 1ms\ncrash 1\nstart 1\nwait 1ms\n"

func play(t *testing.T, p consensus.Protocol, scenario string, o harness.Options) sim.Result {
	t.Helper()
	var err error
	if o.Scenario, err = harness.ParseScenario(scenario, nil, p); err != nil {
		t.Fatal(err)
	}
	o.Twice = true
	if o.HangAfter == 0 {
		o.HangAfter = poll.Limit
	}
	return harness.Run(p, o)
}

func requireFailure(t *testing.T, f *sim.Failure, check string, texts ...string) {
	t.Helper()
	if f == nil || f.Check != check {
		t.Fatalf("got the failure %v, want the check %q", f, check)
	}
	if f.Class == sim.Unsafe || strings.Contains(f.Text, "\x1b") {
		t.Errorf("got the class %v with %q, want no verdict on safety and no escape sequence", f.Class, f.Text)
	}
	for _, want := range texts {
		if !strings.Contains(f.Text, want) {
			t.Errorf("the failure lacks %q:\n%s", want, f.Text)
		}
	}
}

func TestFaults(t *testing.T) {
	const atCampaign = `"call":"campaign","node":1`
	for behavior, want := range map[string][]string{
		"exit":           {harness.CheckProgramExit, "exit status 3", "my last words", atCampaign},
		"exit once":      {harness.CheckProgramExit, "A second run", atCampaign},
		"print":          {harness.CheckProgramOutput, "stray output", "debugging", atCampaign},
		"two replies":    {harness.CheckProgramOutput, "stray output", "last input: "},
		"endless stdout": {harness.CheckProgramOutput, "64 MiB to stdout", atCampaign},
		"endless stderr": {harness.CheckHang, "1 MiB to stderr", atCampaign},
		"misspelled":     {harness.CheckProgramOutput, `unknown field "efects"`, atCampaign},
		"global":         {harness.CheckNondeterminism, "another reply", atCampaign},
	} {
		t.Run(behavior, func(t *testing.T) {
			r := play(t, open(t, behavior).Protocol(t.Context()), oneCampaign, harness.Options{})
			requireFailure(t, r.Failure, want[0], want[1:]...)
		})
	}
}

func TestHang(t *testing.T) {
	p := open(t, "hang")
	r := play(t, p.Protocol(t.Context()), oneCampaign, harness.Options{HangAfter: 100 * time.Millisecond})
	requireFailure(t, r.Failure, harness.CheckHang, "did not reply", `last input: {"seq":1,"call":"start"`)
	if len(p.running) != 0 {
		t.Errorf("%d processes run after a hang, want none", len(p.running))
	}
}

func TestBudgetCountsCPUTime(t *testing.T) {
	for behavior, want := range map[string]string{"spin": "exceeded its memory or CPU time", "hang": "did not reply"} {
		ctx := runlimit.WithBudget(t.Context(), &runlimit.Budget{Memory: 4 << 30, CPU: 300 * time.Millisecond})
		r := play(t, open(t, behavior).Protocol(ctx), oneCampaign, harness.Options{HangAfter: time.Second})
		requireFailure(t, r.Failure, harness.CheckHang, want)
	}
}

func TestContextEndsRun(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	requireFailure(t, play(t, open(t, "hang").Protocol(ctx), oneCampaign, harness.Options{}).Failure, harness.CheckHang, "was stopped")
}

func TestRunsShareOneProcess(t *testing.T) {
	p := open(t, "field order") // which is not nondeterminism
	first := p.idle[0]
	if r := play(t, p.Protocol(t.Context()), oneCampaign, harness.Options{}); r.Failure != nil {
		t.Fatalf("got %v, want a pass", r.Failure)
	}
	if len(p.running) != 1 || !p.running[first] {
		t.Errorf("after two runs with restarts, the processes are %v; want only the first process", p.running)
	}
}

func TestStderrIsTraced(t *testing.T) {
	var trace strings.Builder
	r := play(t, open(t, "log").Protocol(t.Context()), "nodes 2\nclosing off\ncampaign 2\ncampaign 2\ncampaign 2\nwait 1ms\n", harness.Options{Trace: &trace})
	if r.Failure != nil {
		t.Fatalf("got %v, want a pass", r.Failure)
	}
	for _, want := range []string{"first line", "last line"} {
		n := 0
		for line := range strings.Lines(trace.String()) {
			if strings.Contains(line, "n2 ") && strings.HasSuffix(line, want+"\n") {
				n++
			}
		}
		if n != 3 {
			t.Errorf("the trace has %q of n2 %d times, want 3:\n%s", want, n, &trace)
		}
	}
}

func search(t *testing.T, behavior string, s harness.Space) harness.Verdict {
	t.Helper()
	s.Start, s.Messages, s.Timeouts, s.HangAfter = "nodes 2\n", 1, 4, poll.Limit
	v, err := harness.Exhaust(t.Context(), open(t, behavior).Protocol(t.Context()), s)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func TestSearchIgnoresViews(t *testing.T) {
	for _, behavior := range []string{"third campaign", "third campaign with dump"} {
		if v := search(t, behavior, harness.Space{}); v.Failure == nil || v.Failure.Check != harness.CheckValidity || len(v.Steps) != 3 {
			t.Errorf("%s: got %v, want the forged command after three steps", behavior, v)
		}
	}
}

func TestSearchMergesEqualDumps(t *testing.T) {
	byInputs, byDumps := search(t, "cycle", harness.Space{}), search(t, "cycle with dump", harness.Space{})
	// Four campaigns at two members: 1+2+3+4+5 pairs of counts, or 1+2+2+2+2 pairs of parities.
	if !byInputs.Complete || !byInputs.ByInputs || byInputs.States != 15 {
		t.Errorf("without dumps: got %v, want 15 states by inputs", byInputs)
	}
	if !byDumps.Complete || byDumps.ByInputs || byDumps.States != 9 {
		t.Errorf("with dumps: got %v, want 9 states", byDumps)
	}
	if v := search(t, "cycle", harness.Space{Calls: 10}); v.Stopped != harness.StoppedByCalls {
		t.Errorf("got %v, want a stop at the limit of calls", v)
	}
}

func TestSearchReportsFaults(t *testing.T) {
	requireFailure(t, search(t, "exit", harness.Space{}).Failure, harness.CheckProgramExit, `"call":"campaign"`)
	requireFailure(t, search(t, "exit once", harness.Space{}).Failure, harness.CheckProgramExit, `"call":"campaign"`)
	requireFailure(t, search(t, "exit at dump", harness.Space{}).Failure, harness.CheckProgramExit, `"call":"dump"`)
	if v := search(t, "global", harness.Space{}); v.Stopped != harness.StoppedByNondeterminism || !strings.Contains(v.String(), `"call":"campaign"`) {
		t.Errorf("got %v, want nondeterminism with the last input", v)
	}
}

func TestCloseEndsDescendants(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows ends a program's children only when the simulator exits")
	}
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	p := open(t, "parent "+l.Addr().String())
	play(t, p.Protocol(t.Context()), "nodes 1\nclosing off\n", harness.Options{})
	_ = l.SetDeadline(time.Now().Add(poll.Limit))
	child, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer child.Close()
	p.Close()
	_ = child.SetDeadline(time.Now().Add(poll.Limit))
	if _, err := child.Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the program's child still runs after Close")
	}
}

func TestOpenErrors(t *testing.T) {
	for manifest, want := range map[string]string{
		`{"run": "python3 raft.py"}`: "list of words",
		`{"command": ["x"]}`:         `unknown field "command"`,
		`{}`:                         `"run" is missing`,
		`{"build": [SELF, "-no-flag"], "run": [SELF]}`: "-no-flag",
		`{"run": [SELF, "-no-flag"]}`:                  `before it replied to the call "hello"`,
	} {
		_, err := Open(t.Context(), writeManifest(t, manifest))
		if !errors.As(err, new(*InvalidError)) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an InvalidError with %q", manifest, err, want)
		}
	}
	// A missing runtime is no mistake of a student.
	if _, err := Open(t.Context(), writeManifest(t, `{"run": ["no-such-runtime"]}`)); !errors.Is(err, exec.ErrNotFound) {
		t.Errorf("got %v, want %v", err, exec.ErrNotFound)
	}
}

func TestFeatures(t *testing.T) {
	for set := range 16 {
		p := &Program{}
		for i, feature := range features[:4] {
			if set>>i&1 == 1 {
				p.hello.Features = append(p.hello.Features, feature)
			}
		}
		n := p.Protocol(t.Context()).New()
		_, view := n.(consensus.Viewer)
		_, campaign := n.(consensus.Campaigner)
		_, snapshot := n.(consensus.Snapshotter)
		_, read := n.(consensus.Reader)
		for i, has := range []bool{view, campaign, snapshot, read} {
			if has != p.hello.has(features[i]) {
				t.Errorf("a Node with the features %q has the method for %q: %v", p.hello.Features, features[i], has)
			}
		}
	}
}
