package course

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast"
	"github.com/holdfast-db/holdfast/course/internal/lab"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/test/clitest"
	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/simcmd"
)

// TestPythonWithoutGo uses every kind of command on a Raft in Python, with a PATH that has only Python.
func TestPythonWithoutGo(t *testing.T) {
	python, err := exec.Command("python3", "-c", "import sys; print(sys.executable, end='')").Output()
	if err != nil {
		t.Skipf("python3: %v", err)
	}
	solution, err := os.ReadFile("internal/lab/testdata/pythonraft/raft.py")
	if err != nil {
		t.Fatal(err)
	}
	path := t.TempDir()
	if err := os.Symlink(string(python), filepath.Join(path, "python3")); err != nil {
		t.Skip(err) // Windows needs a privilege
	}
	t.Setenv("PATH", path)
	t.Chdir(t.TempDir())
	program := clitest.Program{func() []*cobra.Command {
		return append(Commands(holdfast.Sources()), simcmd.NewCommand(holdfast.Sources()))
	}}
	program.Expect(t, "lab start raft --language python", 0, filepath.Join("my-raft", "raft.py"))

	writeLabFile(t, "my-raft/raft.py", "def (")
	if g := gradeLab(t, cli.ExitData, "my-raft"); !strings.Contains(g.CompileErrors, "SyntaxError") {
		t.Errorf("got the errors %q, want Python's message", g.CompileErrors)
	}

	writeLabFile(t, "my-raft/raft.py", strings.Replace(string(solution), "self.quorum = len(self.members) // 2 + 1", "self.quorum = 1; print('my', 'quorum')", 1))
	program.Expect(t, "lab trace my-raft no-majority", cli.ExitNo, "n1 decision: my quorum")
	g := gradeLab(t, cli.ExitNo, "my-raft", "--check", "search-votes")
	if !g.Unsafe || g.Budgets == "" {
		t.Fatalf("got %+v, want an unsafe grade that states its budgets", g.Report)
	}
	exploreLab(t, "my-raft", *g.Report.ShortestFailure())
	unsafe := sim.Unsafe.ExitCode()
	program.Expect(t, "sim --protocol my-raft --seeds 1..2", unsafe, "seed 1: unsafe")
	program.Expect(t, "sim replay seed-1.txt --protocol my-raft", unsafe, "became the leader")
	program.Expect(t, "sim search --protocol my-raft", unsafe, "A shortest counterexample")
}

func TestLanguageWithoutSkeleton(t *testing.T) {
	t.Chdir(t.TempDir())
	labProgram.Expect(t, "lab start vote --language python", cli.ExitUsage, "its language is Go")
	labProgram.Expect(t, "lab start raft --language Zig", 0, lab.SpecificationFile, "protocol.json")
	for file, want := range map[string]string{lab.HandoutFile: "Stage 5", lab.SpecificationFile: `"call":"hello"`, "scenarios/README.md": "## Language"} {
		if text, err := os.ReadFile(filepath.Join("my-raft", file)); !strings.Contains(string(text), want) {
			t.Errorf("%s lacks %q (%v)", file, want, err)
		}
	}
	labProgram.Expect(t, "lab grade my-raft", cli.ExitUnavailable, `correct "build" or "run" in `+filepath.Join("my-raft", "protocol.json"))
}

// startPython writes the workspace my-raft with a correct solution, changed by pairs of old and new text.
func startPython(t *testing.T, edits ...string) {
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip(err)
	}
	solution, err := os.ReadFile("internal/lab/testdata/pythonraft/raft.py")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	labProgram.Succeeds(t, "lab", "start", "raft", "--language", "python")
	writeLabFile(t, "my-raft/raft.py", strings.NewReplacer(edits...).Replace(string(solution)))
}

// TestMemoryOfProgram has a program that needs more than a worker's share of 256 MiB, but less than the whole.
func TestMemoryOfProgram(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	startPython(t, "MAX_ENTRIES = 64", "MAX_ENTRIES, TABLE = 64, []", "    def tick(self):\n",
		"    def tick(self):\n        if not TABLE: TABLE.append(b'x' * (140 << 20)); __import__('time').sleep(0.5)\n")
	gradeLab(t, 0, "my-raft", "--check", "lone-leader", "--memory-mib", "256")
	r := gradeLab(t, cli.ExitNo, "my-raft", "--check", "lone-leader", "--memory-mib", "128").Checks[0]
	if r.Verdict != lab.Limit || !strings.Contains(r.Reason, "more than 128 MiB") {
		t.Errorf("got %+v, want the limit on memory", r)
	}
}

func TestTraceOfStuckRun(t *testing.T) {
	startPython(t, `min(self.next_index[follower], m["retry"]))`, `max(2, m["retry"])) if m["retry"] > 1 else None`)
	const trace = "lab trace my-raft first-conflict"
	labProgram.Expect(t, trace+" --calls my-raft/raft.py", cli.ExitUsage, "has no earlier calls")
	labProgram.Expect(t, trace+" --calls calls.jsonl", cli.ExitNo, "lines repeat earlier lines", "n1 is stuck", "times to n3: rejected {retry:1 term:3}", "n3 ends with ")
	if text, err := os.ReadFile("calls.jsonl"); len(text) == 0 || !callsStart().Match(text) {
		t.Errorf("the calls begin with %.100q (%v)", text, err)
	}
}
