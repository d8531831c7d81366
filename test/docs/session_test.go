package docs

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// step is an sh block, with the text block that directly follows it, if any.
type step struct{ commands, shown string }

var stepBlocks = regexp.MustCompile("(?ms)^ *```sh\n(.*?)\n *```\n(?:```text\n(.*?)^```)?")

func readSteps(t *testing.T, page string) []step {
	return blocksOf(readFile(t, page))
}

func blocksOf(text string) (steps []step) {
	for _, m := range stepBlocks.FindAllStringSubmatch(text, -1) {
		steps = append(steps, step{m[1], m[2]})
	}
	return steps
}

// session is one bash process in an empty directory, so variables, functions and background jobs outlast a block.
type session struct {
	*reader
	t      *testing.T
	input  io.Writer
	output proc.Output
	// localize replaces the addresses and paths of the pages in a pasted text.
	localize func(string) string
}

// The shell prints these marks after a failed command, and after each pasted text.
const failedMark, doneMark = "<failed>\n", "<done>\n"

func newSession(t *testing.T) *session {
	s := &session{t: t, reader: &reader{ports: map[string]string{}, folder: t.TempDir()}}
	s.localize = func(text string) string { return s.onThisMachine(t, text) }
	cmd := exec.Command("bash")
	cmd.Dir, cmd.SysProcAttr = s.folder, platform.ChildAttributes(0)
	cmd.Env = []string{"PATH=" + filepath.Join(root, "bin") + string(filepath.ListSeparator) + os.Getenv("PATH"), "HOLDFAST_COMMAND_TIMEOUT=1m"}
	cmd.Stdout, cmd.Stderr = &s.output, &s.output
	var err error
	if s.input, err = cmd.StdinPipe(); err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = platform.SignalGroup(cmd.Process, syscall.SIGKILL)
		_ = cmd.Wait() // reports the signal
		if t.Failed() {
			logs, _ := filepath.Glob(filepath.Join(s.folder, "*.log")) // the pattern is valid
			tails, _ := exec.Command("tail", logs...).CombinedOutput()
			t.Logf("%s\n%s", &s.output, tails)
		}
	})
	s.paste(fmt.Sprintf("trap 'printf %q' ERR", failedMark))
	return s
}

// try runs commands, and returns their output.
func (s *session) try(commands string) (output string) {
	s.t.Helper()
	start := len(s.output.String())
	if _, err := fmt.Fprintf(s.input, "{ :\n%s\n} </dev/null; printf %q\n", s.localize(commands), doneMark); err != nil {
		s.t.Fatal(err)
	}
	poll.Within(s.t, commandTimeout, func() error {
		var done bool
		if output, _, done = strings.Cut(s.output.String()[start:], doneMark); !done {
			return fmt.Errorf("these commands have not ended:\n%s", commands)
		}
		return nil
	})
	return output
}

// paste runs commands that must all succeed.
func (s *session) paste(commands string) {
	s.t.Helper()
	if output := s.try(commands); strings.Contains(output, failedMark) {
		s.t.Fatalf("%s\nfailed:\n%s", commands, output)
	}
}

// follow runs a step. If the step shows output, its last command is repeated until it prints that output.
func (s *session) follow(st step) {
	s.t.Helper()
	if st.shown == "" {
		s.paste(st.commands)
		return
	}
	last := strings.LastIndex(st.commands, "\n") + 1
	s.paste(st.commands[:last])
	poll.Within(s.t, poll.Limit, func() error {
		if got := s.try(st.commands[last:] + " || true"); !resembles(got, s.localize(st.shown)) {
			return fmt.Errorf("%s printed\n%s\nbut the page shows\n%s", st.commands[last:], got, st.shown)
		}
		return nil
	})
}

// varying matches times, IDs, numbers and roles.
var varying = regexp.MustCompile(`\b(\d{4}-\d\d-\d\dT[\d:.]+Z|[0-9a-f]{10,16}|\d+|leader|follower)\b`)

// statusNote matches the notes on a pause, a change of leader and a slow disk, which status can add at any time on a busy machine.
var statusNote = regexp.MustCompile(`\n+(\S+ was paused for|last change of leader:|notice for .*: slow disk: .*\n.*\n) .*`)

// latencies matches the last two cells of a row of status. Only the members that clients have written to have both.
var latencies = regexp.MustCompile(`( +(-|[\d.]+ms)){2}\n`)

// resembles compares output with the page's, except for varying words, those notes, alignment and the order of lines.
// A first line "…" on the page stands for any lines.
func resembles(got, shown string) bool {
	lines := func(text string) (all []string) {
		for line := range strings.Lines(latencies.ReplaceAllString(text, " LATENCIES\n")) {
			all = append(all, strings.Join(strings.Fields(varying.ReplaceAllString(line, "*")), " "))
		}
		return all
	}
	shown, abridged := strings.CutPrefix(shown, "…\n")
	have, want := lines(statusNote.ReplaceAllString(got, "")), lines(statusNote.ReplaceAllString(shown, ""))
	if abridged {
		have = have[max(0, len(have)-len(want)):]
	}
	slices.Sort(have)
	slices.Sort(want)
	return slices.Equal(have, want)
}

func TestDriftIsNoticed(t *testing.T) {
	const got = "NAME ID STATE\nn1 c25de9e0e9b868b3 ok 4\nn2 7371b5780174e71 away 5\n"
	for shown, want := range map[string]bool{
		"NAME  ID  STATE\nn2 1 away 9\nn1 2 ok 9\n": true,
		"…\nn2 1 away 9\n":                          true,
		"…\nn2 1 down 9\n":                          false,
		"NAME ID HEALTH\nn2 1 away 9\nn1 2 ok 9\n":  false,
		"NAME ID STATE\nn1 1 away 9\nn2 2 ok 9\n":   false,
		"NAME ID STATE\nn2 1 away\nn1 2 ok\n":       false,
		"NAME ID STATE\nn1 2 ok 9\n":                false,
	} {
		if resembles(got, shown) != want {
			t.Errorf("%q: want a match: %t", shown, want)
		}
		if resembles(got+"\nn1 was paused for 0.2s, 1m3s ago\n", shown) != want {
			t.Errorf("%q after a pause: want a match: %t", shown, want)
		}
	}
}
