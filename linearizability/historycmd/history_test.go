package historycmd

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/cli"
	lin "github.com/holdfast-db/holdfast/linearizability"
)

// runHistory runs "history" with input on stdin, and returns the exit code with stdout and the error's text.
func runHistory(input string, args ...string) (code int, out, failure string) {
	var stdout bytes.Buffer
	c := NewCommand()
	c.SetIn(strings.NewReader(input))
	c.SetOut(&stdout)
	c.SetErr(&bytes.Buffer{})
	c.SilenceUsage, c.SilenceErrors = true, true
	c.SetArgs(append([]string{}, args...))
	if err := c.Execute(); err != nil {
		return cli.ExitCode(err), stdout.String(), err.Error()
	}
	return 0, stdout.String(), ""
}

const (
	ndjsonHeader = `{"history":{"version":1}}` + "\n"
	correctLog   = "0 :invoke :write 1\n0 :ok :write 1\n1 :invoke :read nil\n1 :ok :read 1\n"
	staleLog     = correctLog + "1 :invoke :read nil\n1 :ok :read nil\n"
	logger       = "INFO  jepsen.util - "
	refusedCAS   = "2 :invoke :cas [1 2]\n2 :fail :cas [1 2]\n"
	readsZero    = "{:process 0 :type :invoke :f :read :value [5 nil]}\n{:process 0 :type :ok :f :read :value [5 0]}"
	etcdRegister = `{:index 0, :time 100, :type :invoke, :process 0, :f :write, :value [0 [nil 3]]}
{:index 1, :time 200, :type :ok, :process 0, :f :write, :value [0 [1 3]]}
{:index 2, :time 300, :type :invoke, :process 1, :f :read, :value [0 [nil nil]]}
{:index 3, :time 400, :type :ok, :process 1, :f :read, :value [0 [1 3]]}`
	versionedLog = `0 :invoke :write [7 [nil 3]]
0 :ok :write [7 [1 3]]
0 :invoke :cas [7 [nil [3 3]]]
0 :ok :cas [7 [2 [3 3]]]
0 :invoke :cas [7 [nil [0 1]]]
0 :fail :cas [7 [nil [0 1]]]
1 :invoke :write [7 [nil 4]]
1 :info :write [7 [nil 4]] :timeout
0 :invoke :read [7 [nil nil]]
`
	// No response shows revision 2.
	incomplete = ndjsonHeader + `{"operation":{"call":1,"request":{"kind":"put","key":"a","value":"1"}}}
{"operation":{"call":2,"return":3,"request":{"kind":"put","key":"a","value":"2"},"response":{"outcome":"ok","revision":3}}}`
)

// hardLog has 60 concurrent writes, and a read that none of their orders explains.
func hardLog() string {
	var b strings.Builder
	for _, kind := range []string{":invoke", ":ok"} {
		for i := range 60 {
			fmt.Fprintf(&b, "%d %s :write %d\n", i, kind, i)
		}
	}
	return b.String() + "0 :invoke :read nil\n0 :ok :read nil\n"
}

func TestHistoryCheckExitCodes(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("file", []byte(correctLog), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		input, args string
		code        int
		text        string
	}{
		{"", "check file", 0, "file: jepsen format, 2 operations (0 failed, 0 ambiguous)"},
		{correctLog, "check -", 0, "verdict: linearizable"},
		{staleLog, "check -", 11, "is that of operation 2:\n  client 1 [5, 6]"},
		{strings.Replace(incomplete, `"revision":3`, `"revision":2`, 1), "check -", 0, "watch check: holds\nper-key check: holds\nverdict"},
		{incomplete, "check -", 12, "use --ignore-revisions"},
		{incomplete, "check - --ignore-revisions", 0, "values check: holds"},
		{correctLog + refusedCAS, "check -", 12, "choose a meaning with --failed-cas"},
		{correctLog + refusedCAS, "check - --report drawn", 12, "with mismatch (the register held another value), the history is violated"},
		{correctLog + refusedCAS, "check - --failed-cas no-effect", 0, "3 operations (1 failed"},
		{correctLog + refusedCAS, "check - --failed-cas mismatch", 11, "is that of operation 2"},
		{refusedCAS + correctLog, "check -", 0, "verdict: linearizable"},
		{refusedCAS + staleLog, "check -", 11, "verdict: violated"},
		{correctLog, "check - --failed-cas yes", 64, "no-effect or mismatch"},
		{incomplete, "check - --failed-cas mismatch", 65, "only to Jepsen's formats"},
		{readsZero, "check -", 11, "set --initial-value"},
		{readsZero, "check - --initial-value 0", 0, "jepsen-edn format"},
		{readsZero, `check - --initial-value "0"`, 11, "verdict: violated"},
		{readsZero, "check - --initial-value zero", 64, "a string in double quotes"},
		{correctLog + "1 :invoke :read nil\n1 :ok :read 1", "check -", 0, "note: line 6 has no line break"},
		{correctLog + "1 :invoke :read nil\n1 :ok :read 2", "check -", 11, "note: line 6 has no line break"},
		{correctLog + "1 :invoke :read nil\n" + logger + "1 :ok :read 1", "check -", 12, "line 6 has no line break"},
		{correctLog + "1 :invoke :read nil\n" + logger + "1 :ok :read 2", "check -", 12, "line 6 has no line break"},
		{correctLog + "1\t:invoke\t:read\tnil\n1\t:ok\t:read\t2", "check -", 12, "line 6 has no line break"},
		{correctLog + "2 :invoke :cas [1 2]\n" + logger + "2 :fail :cas [1 2]", "check - --failed-cas mismatch", 12, "line 6 has no line break"},
		{staleLog + "1 :invoke :read nil\n" + logger + "1 :ok :read 1", "check -", 11, "note: line 8 has no line break"},
		{correctLog + "1 :invoke :read nil\n" + logger + "1 :ok :read nil", "check -", 11, "note: line 6 has no line break"},
		{correctLog + "INFO  jeps", "check -", 0, "note: line 5 has no line break"},
		{strings.TrimSpace(staleLog), "check - --report=", 11, "\nverdict: violated"},
		{hardLog(), "check - --timeout 1ms", 12, "time limit of 1ms reached"},
		{hardLog(), "check - --max-memory 1", 12, "memory limit of 1 MiB reached"},
		{hardLog() + "0 :invoke :read nil\n0 :ok :read 99\n", "check - --report=", 11, `operation 61 found the value "99"`},
		{hardLog() + "0 :invoke :cas [99 1]\n0 :ok :cas [99 1]\n0 :invoke :write 99\n", "check - --report=", 11, "no operation had written"},
		{hardLog() + "0 :invoke :read [\"z\" nil]\n0 :ok :read [\"z\" 1]\n", "check - --report=", 11, `"1" in "z"`},
		{etcdRegister, "check -", 0, "versions check: holds"},
		{versionedLog + "0 :ok :read [7 [2 3]]\n", "check -", 0, "versions check: holds"},
		{versionedLog + "0 :ok :read [7 [3 4]]\n", "check -", 0, "versions check: holds"},
		{versionedLog + "0 :ok :read [7 [1 3]]\n", "check -", 11, "operation 4, which reports version 1"},
		{versionedLog + "0 :ok :read [7 [1 3]]\n", "check - --ignore-revisions", 0, "values check: holds"},
		{versionedLog + "0 :ok :read [7 [nil nil]]\n", "check -", 11, "versions check: violated"},
		{"", "check -", 65, "stdin: the input is empty"},
		{correctLog + "1 :ok", "check -", 65, "stdin: line 5: expected"},
		{"", "check missing", 1, "missing: "},
		{"", "check .", 1, ".: "},
		{correctLog, "check - --report file", 1, "cannot write"},
		{staleLog, "check - --report file", 11, "cannot write"},
		{"", "check file -o yaml", 64, "text or json"},
		{"", "check file --timeout 0", 64, "must be positive"},
		{"", "check", 64, "wrong number of arguments"},
		{"", "file", 64, "unknown command"},
		{"", "", 64, "a subcommand is required"},
	} {
		if code, out, failure := runHistory(c.input, strings.Fields(c.args)...); code != c.code || !strings.Contains(out+failure, c.text) {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s%s", c.args, code, c.code, c.text, out, failure)
		}
	}
}

func TestHistoryCheckJSONAndReport(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, c := range []struct{ input, flag, verdict, report string }{
		{correctLog, "--timeout=1h", verdictLinearizable, ""},
		{staleLog, "--report=", verdictViolated, ""},
		{correctLog, "--report=a", verdictLinearizable, filepath.Join("a", "stdin.html")},
		{incomplete, "--report=b", verdictUndecided, filepath.Join("b", "stdin.html")},
		{staleLog, "--timeout=1h", verdictViolated, "stdin.html"},
	} {
		_, out, _ := runHistory(c.input, "check", "-", "-o", "json", c.flag)
		var got historySummary
		if err := json.Unmarshal([]byte(out), &got); err != nil || got.Verdict != c.verdict || got.Report != c.report || len(got.Checks) == 0 {
			t.Fatalf("%s: %v, want %s and report %q:\n%s", c.flag, err, c.verdict, c.report, out)
		}
		page, _ := os.ReadFile(c.report)
		if files, _ := os.ReadDir("."); c.report == "" && len(files) > 0 || c.report != "" && !bytes.Contains(page, []byte(`"Description":"put `)) {
			t.Errorf("%s: files %v, and a report of %d bytes", c.flag, files, len(page))
		}
	}
}

// Keys, values and errors are data: they don't reach the terminal as control characters, or the page as markup.
func TestHistoryCheckEscapesText(t *testing.T) {
	t.Chdir(t.TempDir())
	const text = `"</script><b>\u001b[2J\nverdict: linearizable"`
	for _, revision := range []string{"", `,"revision":2`} {
		input := ndjsonHeader + strings.NewReplacer("TEXT", text, "REVISION", revision).Replace(
			`{"operation":{"call":1,"return":2,"request":{"kind":"put","key":TEXT,"value":TEXT},"response":{"outcome":"ok"REVISION}}}
{"operation":{"client":4000000,"call":3,"request":{"kind":"put","key":TEXT,"value":TEXT},"response":{"error":TEXT}}}
{"operation":{"call":4,"return":5,"request":{"kind":"range","key":TEXT},"response":{"outcome":"ok"REVISION}}}`)
		code, out, _ := runHistory(input, "check", "-")
		if code != 11 || strings.Contains(out, "\x1b") || regexp.MustCompile(`(?m)^\s*verdict: linearizable`).MatchString(out) {
			t.Errorf("exit code %d:\n%q", code, out)
		}
		page, err := os.ReadFile("stdin.html")
		states := bytes.Join(regexp.MustCompile(`"StateDescription":"(\\.|[^"\\])*"`).FindAll(page, -1), nil)
		if err != nil || bytes.Contains(page, []byte("<b>")) || bytes.Contains(states, []byte(`\u003c`)) || !bytes.Contains(states, []byte(`\u0026lt;b`)) {
			t.Errorf("%v; states: %s", err, states)
		}
		if bytes.Contains(page, []byte(`"ClientId":4000000`)) {
			t.Error("the page has four million rows")
		}
	}
}

func TestHistoryVerdictNeedsAProof(t *testing.T) {
	perKey := lin.Verdict{Check: "per-key", Result: lin.Unknown}
	for want, verdicts := range map[string][]lin.Verdict{
		verdictLinearizable: {{Check: "witness"}, {Check: "real-time"}, {Check: "watch"}, perKey},
		verdictUndecided:    {{Check: "per-key"}, {Check: "values", Result: lin.Unknown}},
		verdictViolated:     {{Check: "witness", Result: lin.Unknown}, {Check: "per-key", Result: lin.Violated}},
	} {
		if got := historyVerdict(&lin.Report{Verdicts: verdicts}); got != want {
			t.Errorf("%v: %s, want %s", verdicts, got, want)
		}
	}
}

// lineWriter passes each write to a channel that has room.
type lineWriter chan string

func (w lineWriter) Write(b []byte) (int, error) {
	select {
	case w <- string(b):
	default:
	}
	return len(b), nil
}

func TestLongCheckShowsProgress(t *testing.T) {
	lines := make(lineWriter, 1)
	line, err := supervise(t.Context(), limits{time.Hour, 1 << 20}, &cli.StatusLine{W: lines}, "checking x",
		func(context.Context) string { return <-lines })
	if err != nil || !regexp.MustCompile(`^checking x: \w+ of at most 1h0m0s, .*B of memory`).MatchString(line) {
		t.Errorf("%q, %v", line, err)
	}
}

// The manual's examples have the verdicts and the output that it shows.
func TestHistoryManual(t *testing.T) {
	page, err := os.ReadFile("../../docs/lab/history.md")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	blocks := regexp.MustCompile("(?s)```(?:text|json)\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	if len(blocks) != 3 {
		t.Fatalf("%d examples, want a log, its output and an NDJSON history", len(blocks))
	}
	if err := os.WriteFile("stale.log", []byte(blocks[0][1]), 0o644); err != nil {
		t.Fatal(err)
	}
	if code, out, _ := runHistory("", "check", "stale.log"); code != 11 || out != blocks[1][1] {
		t.Errorf("exit code %d:\n%s", code, out)
	}
	if code, out, failure := runHistory(blocks[2][1], "check", "-"); code != 0 {
		t.Errorf("exit code %d:\n%s%s", code, out, failure)
	}
}
