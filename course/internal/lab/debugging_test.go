package lab

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/course/internal/lab/stage"
	"github.com/holdfast-db/holdfast/sim/consensus/harness"
	"github.com/holdfast-db/holdfast/sim/consensus/shortraft"
)

func requireTexts(t *testing.T, text string, wanted ...string) {
	t.Helper()
	for _, want := range wanted {
		if !strings.Contains(text, want) {
			t.Errorf("want %q in:\n%.3000s", want, text)
		}
	}
}

func TestHangNamesItsLine(t *testing.T) {
	for _, c := range []struct {
		language string
		variant
	}{
		{"python", edit(`raft.py", line 176, in commit`, "self.commit_index += 1", "while True: index += 0")},
		{"python", edit(`raft.py", line 176, in commit`, "self.commit_index += 1", "while True: print('x' * 999)")},
		{"javascript", edit("raft.mjs:154", "  commit(index) {", "  commit(index) {\nfor (;;);")},
	} {
		t.Run(c.language, func(t *testing.T) {
			r := harness.Run(buildProgram(t, c.language, &c.variant).Protocol(t.Context()), harness.Options{Seed: 1, HangAfter: time.Second})
			if r.Failure == nil {
				t.Fatal("the run passed")
			}
			requireTexts(t, r.Failure.Text, c.name)
		})
	}
}

func TestSharedStateIsNoConsensusBug(t *testing.T) {
	const votes = "self.votes, self.next_index, self.match_index = set(), {}, {}"
	for _, c := range []struct {
		variant
		invariant, detail string
	}{
		{edit("no-majority", "class Node:", "class Node:\n    votes = set()", votes, "", `self.role, self.votes = "candidate", set()`, `self.role = "candidate"; self.votes.clear()`), stage.SharedState, "its variable votes was"},
		{edit("agreement", "config, records):", "config, records, log=[]):", `0, 0, "", []`, `0, 0, "", log`), stage.SharedState, "its variable log"},
		{edit("first-leader", "self.host.random", "__import__('random').random()"), harness.CheckNondeterminism, "another reply"},
		{edit("no-majority", "// 2 + 1", "// 2"), harness.CheckScenario, "is a leader"},
	} {
		check, _ := Raft.Check(c.name)
		b := buildProgram(t, "python", &c.variant)
		r, err := b.run(t.Context(), check)
		if err != nil || r.Invariant != c.invariant || (r.Verdict == Unsafe) != (c.invariant == harness.CheckScenario) {
			t.Errorf("%s: got %s (%s), %v; want %s", c.name, r.Verdict, r.Invariant, err, c.invariant)
		}
		requireTexts(t, r.Detail, c.detail)
		if c.invariant == stage.SharedState {
			if r, err = b.Replay(t.Context(), check); err != nil || r.Invariant != c.invariant || r.Scenario == "" {
				t.Errorf("%s: the replay has %s (%s), %v", c.name, r.Verdict, r.Invariant, err)
			}
			requireTexts(t, strings.Join(r.Trace, "\n"), " sends to ")
		}
	}
}

// replayed has random timeouts, a restart, a snapshot and a read.
const replayed = "nodes 3\nset Host.SnapshotEntries 2\nclosing off\nexpect leader within 3s\nput a 1\nwait 50ms\ncrash 2\nstart 2\nput b 2\nexpect value b 2\nwait 50ms\n"

// requireReplay runs a command, whose output must have as many messages as the trace.
func requireReplay(t *testing.T, trace []string, message, dir string, command ...string) {
	t.Helper()
	c := exec.Command(command[0], command[1:]...)
	c.Dir = dir
	c.Env = append(c.Environ(), "GOPROXY=off", "GOWORK=off", "GOFLAGS=")
	out, err := c.CombinedOutput()
	if got, want := strings.Count(string(out), message), strings.Count(strings.Join(trace, "\n"), " sends to "); err != nil || got != want || want == 0 {
		t.Errorf("the replay sends %d messages, and the run %d (%v):\n%.2000s", got, want, err, out)
	}
}

func TestReplayOfProgram(t *testing.T) {
	for language, runtime := range runtimes {
		t.Run(language, func(t *testing.T) {
			b, check := buildProgram(t, language, &variant{}), Check{}
			b.KeepCalls, check.Run.Text = true, replayed
			r, err := b.Replay(t.Context(), check)
			if err != nil || r.Verdict != Passed {
				t.Fatalf("%s: %v", r.Detail, err)
			}
			requireTexts(t, strings.Join(r.Trace, "\n"), `role: "candidate" → "leader"`, `log[1] = {command:"a=1 #1" term:1}`, " [call 3]")
			write(t, filepath.Join(b.Dir, "calls.jsonl"), []byte(r.Calls))
			requireReplay(t, r.Trace, `"do":"send"`, b.Dir, runtime, languages[language].file, "--replay", "calls.jsonl")
		})
	}
}

func TestReplayOfGo(t *testing.T) {
	o, err := stage.Job{Scenario: replayed, Calls: true}.Perform(shortraft.Protocol)
	if err != nil || o.Verdict != Passed {
		t.Fatalf("%s: %v", o.Detail, err)
	}
	requireTexts(t, strings.Join(o.Trace, "\n"), "role: candidate → leader", "nextIndex: {", " [call 3]")
	dir := start(t, Raft)
	write(t, filepath.Join(dir, Raft.File()), []byte(shortRaft(t)))
	write(t, filepath.Join(dir, "myraft", "replay_test.go"), []byte(strings.Replace(o.Calls, "package shortraft", "package myraft", 1)))
	requireReplay(t, o.Trace, " sends to ", dir, "go", "test", "-v", "./myraft")
}
