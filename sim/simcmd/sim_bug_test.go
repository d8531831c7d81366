package simcmd

import (
	"bytes"
	"flag"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/sim/laboratory/rebuild"
)

var compile = flag.Bool("labs", false, "also compile the simulator with a mutant (make labs)")

// installed returns a function that runs the command outside a checkout, and returns its output and exit code.
func installed(t *testing.T) func(line string) (string, int) {
	t.Chdir(t.TempDir())
	sources := &rebuild.Tree{Files: holdfast.Sources(), Cache: t.TempDir()}
	return func(line string) (string, int) {
		var out bytes.Buffer
		c := newSim(sources)
		c.SetOut(&out)
		c.SetErr(&out)
		c.SilenceUsage = true
		c.SetArgs(strings.Fields(line))
		if err := c.Execute(); err != nil {
			return out.String(), cli.ExitCode(err)
		}
		return out.String(), 0
	}
}

func TestSimBugNeedsGo(t *testing.T) {
	run := installed(t)
	t.Setenv("PATH", "")
	for line, want := range map[string]string{
		"--bug list": "go.dev/dl", "--bug 6": "go.dev/dl", "shrink --seed 1 --bug 6": "go.dev/dl", "--reveal": "--reveal needs --bug",
	} {
		if out, code := run(line); code != cli.ExitUsage || !strings.Contains(out, want) {
			t.Errorf("%s: exit code %d: %s", line, code, out)
		}
	}
}

// The list of bugs doesn't say what is wrong; --reveal does.
func TestSimBugList(t *testing.T) {
	run := installed(t)
	if out, code := run("--bug list"); code != 0 || !strings.Contains(out, "detected by") || strings.Contains(out, "Figure 8") {
		t.Errorf("exit code %d: %s", code, out)
	}
	for _, c := range []struct {
		line string
		code int
		want string
	}{
		{"--bug list --reveal", 0, "Figure 8"},
		{"--bug 6 --reveal", 0, "\nraft/commit.go\n-"},
		{"--bug unknown", cli.ExitUsage, `Error: unknown bug "unknown"`},
		{"--bug 101a", cli.ExitUsage, "Error: the simulator does not detect bug 101a"},
	} {
		if out, code := run(c.line); code != c.code || !strings.Contains(out, c.want) {
			t.Errorf("%s: exit code %d: %s", c.line, code, out)
		}
	}
}

// In the build with the mutant, the search stops at the first failure, and each printed command names the bug.
func TestSimBugHunt(t *testing.T) {
	failWhen(t, "heal")
	t.Chdir(t.TempDir())
	out, err := sub(t, "--bug", "6")
	if err == nil || cli.ExitCode(err) != 11 || strings.Contains(out, "seed 2") {
		t.Errorf("%v: %s", err, out)
	}
	for _, want := range []string{"explore --seed 1 --bug 6\n", "sim --seed 1 --bug 6 --trace", "sim shrink --seed 1 --bug 6\n", "sim --bug 6 --reveal\n"} {
		if !strings.Contains(out, want) {
			t.Errorf("no %q in %s", want, out)
		}
	}
}

// TestSimBugOutsideCheckout finds a bug, and follows the printed commands to shrink and replay the failure.
func TestSimBugOutsideCheckout(t *testing.T) {
	if !*compile {
		t.Skip("compiles the simulator; run make labs")
	}
	run := installed(t)
	next := "--bug 1b"
	for _, step := range []struct {
		code int
		next string
	}{{11, `sim (shrink .*)`}, {0, `sim (replay .*)`}, {11, `(failed: unsafe: R2)`}} {
		out, code := run(next)
		m := regexp.MustCompile(step.next).FindStringSubmatch(out)
		if code != step.code || m == nil {
			t.Fatalf("%s: exit code %d: %s", next, code, out)
		}
		next = m[1]
	}
	if err := os.WriteFile("-mine.txt", []byte("wait 1ms\nclosing off"), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, code := run("replay --bug 1b -- -mine.txt"); code != cli.ExitUsage || !strings.Contains(out, "Error: -mine.txt: line 2") {
		t.Errorf("exit code %d: %s", code, out)
	}
}
