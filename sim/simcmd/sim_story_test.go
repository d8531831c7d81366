package simcmd

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
)

// A story has a name, may get other seeds than its own, and can be added to. What can't be done says why.
func TestSimStories(t *testing.T) {
	out, _, err := runSim(t, "--scenario", "election")
	if err != nil || !strings.Contains(out, "election passed") || strings.Contains(out, "shrink") {
		t.Errorf("%v: %s", err, out)
	}
	hash := func(args ...string) string {
		out, _, err := runSim(t, args...)
		_, hash, ok := strings.Cut(out, "trace hash ")
		if err != nil || !ok {
			t.Errorf("%v: %v", args, err)
		}
		return strings.Fields(hash)[0]
	}
	if own := hash("--scenario", "one-put"); own != hash("--scenario", "one-put", "--seed", "7") || own == hash("--scenario", "one-put", "--seed", "2") {
		t.Error("--seed doesn't replace the story's seed")
	}
	if out, _, err := runSim(t, "--scenario", "one-put", "--seeds", "1..3"); err != nil || !strings.Contains(out, "3 runs, 0 failed") {
		t.Errorf("%v: %s", err, out)
	}
	if out, err := sub(t, "stories"); err != nil || !strings.Contains(out, "figure-8") {
		t.Errorf("%v: %s", err, out)
	}
	if out, err := sub(t, "stories", "figure-8"); err != nil || !strings.HasPrefix(out, "# Figure 8") {
		t.Errorf("%v: %s", err, out)
	}
}

func TestSimStoryMistakes(t *testing.T) {
	file := filepath.Join(t.TempDir(), "mine.txt")
	for _, c := range []struct {
		name, text string
		args       []string
		code       int
		want       string
	}{
		{"a name", "", []string{"--scenario", "figure8x"}, cli.ExitUsage, `no file or library scenario is named "figure8x" (did you mean figure-8?)`},
		{"an event", "", []string{"--scenario", "election", "--do", "crash 2"}, cli.ExitUsage, "--do: line 1"},
		{"no rule", "", []string{"--seed", "1", "--without-rule"}, cli.ExitUsage, "the run has no rule to remove"},
		{"a mutant as the rule", "rule 23 Text.\nwait 1s", []string{"--without-rule"}, cli.ExitUsage, "use --bug 23"},
		{"a removed rule", "", []string{"--scenario", "figure-8", "--without-rule"}, 11, "R5 leaders commit by counting"},
		{"a wrong value", "put x 1\nexpect value x 2", nil, 12, "the value is 1"},
		{"a member that isn't there", "expect leader\nisolate 7", nil, 12, "there is no member 7, only 1 to 3"},
		{"one that runs", "expect leader\nstart 1", nil, 12, "member 1 is already running"},
		{"a counter", "expect count torn-tail >= 1 within 1s", nil, 12, `"torn tail" is 0 (did you mean torn tails?)`},
		{"a word", "expect leader\nisolat 1", nil, cli.ExitUsage, "(did you mean isolate?)"},
		{"a condition", "expect leadr", nil, cli.ExitUsage, "(did you mean leader?)"},
	} {
		args := append(c.args, "--report", t.TempDir())
		if c.text != "" {
			if err := os.WriteFile(file, []byte(c.text), 0o600); err != nil {
				t.Fatal(err)
			}
			args = append(args, "--scenario", file)
		}
		_, _, err := runSim(t, args...)
		var known *cli.ExitError
		if !errors.As(err, &known) || known.Code != c.code || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %s", c.name, err, c.want)
		}
	}
}

// A lesson prints its verdict without the details, which --verbose adds.
func TestLessonVerdictIsBrief(t *testing.T) {
	t.Chdir(t.TempDir())
	const failure = `mine.txt failed: line 3, "claim leads 2": the claim is false: n2 is a follower in term 1 (at `
	for _, c := range []struct {
		claim, flags string
		code, lines  int // lines 0: many
		want         string
	}{
		{"leads 1", "", 0, 2, "mine.txt passed\n"},
		{"leads 2", "", 12, 5, failure},
		{"leads 2", "--seed 2", 0, 3, "claims were not checked"},
		{"leads 1", "--verbose", 0, 0, "Measured until the last line"},
		{"leads 2", "-v", 12, 0, "last events:\n"},
	} {
		if err := os.WriteFile("mine.txt", []byte("campaign 1\nexpect leader\nclaim "+c.claim), 0o600); err != nil {
			t.Fatal(err)
		}
		out, err := sub(t, strings.Fields("--scenario mine.txt "+c.flags)...)
		lines := strings.Count(strings.TrimPrefix(out, "build: "+buildName()+"\n"), "\n")
		if (err == nil) != (c.code == 0) || err != nil && cli.ExitCode(err) != c.code || !strings.Contains(out, c.want) || c.lines > 0 && lines != c.lines || c.lines == 0 && lines < 20 {
			t.Errorf("claim %s %s: %v\n%s", c.claim, c.flags, err, out)
		}
	}
}

func TestEmptyScenarioIsRefused(t *testing.T) {
	expect := expecter(t)
	for _, text := range []string{"", "# crash 1\nnodes 3\n"} {
		writeText(t, "empty.txt", text)
		for _, line := range []string{"--scenario empty.txt", "replay empty.txt", "sweep empty.txt --seeds 1"} {
			expect(line, cli.ExitUsage, "empty.txt: the scenario has nothing to run")
			expect(line+" --protocol short-raft", cli.ExitUsage, "empty.txt: the scenario has nothing to run")
		}
	}
	if _, err := sub(t, "--scenario", "empty.txt", "--do", "at event 50 crash 1 for 100ms"); err != nil {
		t.Errorf("with --do: %v", err)
	}
}
