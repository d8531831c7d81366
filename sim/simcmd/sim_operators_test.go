package simcmd

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
)

func runSimOperators(args ...string) (out string, code int) {
	var stdout, stderr strings.Builder
	c := newSimOperators()
	c.SetOut(&stdout)
	c.SetErr(&stderr)
	c.SilenceUsage, c.SilenceErrors = true, true
	c.SetArgs(args)
	if err := c.Execute(); err != nil {
		code = cli.ExitCode(err)
	}
	return stdout.String(), code
}

func TestSimOperators(t *testing.T) {
	for _, tc := range []struct {
		args []string
		want string
		code int
	}{
		{[]string{"--depth=0"}, "3 passed, 0 failed", 0},
		{[]string{"--seeds=3..4", "--members=5"}, "2 passed, 0 failed", 0},
		{[]string{"--reverts", "--seeds=3..4"}, "2 passed, 0 failed", 0},
		{[]string{"--auth", "fresh: closed all"}, "1 passed, 0 failed", 0},
		{[]string{"fresh: closed all"}, "admits a stranger", 12},
		{[]string{"--reverts"}, "", cli.ExitUsage},
		{[]string{"twin"}, "== remount 1", 0},
		{[]string{"fresh: stop 3; serves 3"}, "sim operators 'fresh: stop 3; serves 3'", 12},
		{[]string{"fresh: halt 3"}, "", cli.ExitUsage},
		{[]string{"twin", "--depth=1"}, "", cli.ExitUsage},
		{[]string{"--seeds=1..2", "--depth=1"}, "", cli.ExitUsage},
		{[]string{"--seeds=2..1"}, "", cli.ExitUsage},
		{[]string{"--members=4"}, "", cli.ExitUsage},
	} {
		if out, code := runSimOperators(tc.args...); code != tc.code || !strings.Contains(out, tc.want) {
			t.Errorf("%q: exit code %d, want %d and %q in:\n%s", tc.args, code, tc.code, tc.want, out)
		}
	}
}

func TestSimOperatorsJSON(t *testing.T) {
	out, _ := runSimOperators("-o", "json", "fresh: wipe all; stop 3; serves 3")
	var sum operatorSummary
	if err := json.Unmarshal([]byte(out), &sum); err != nil || sum.Limits.Refounded != 1 || len(sum.Failures) != 1 || sum.Failures[0].Verdict != "stuck" {
		t.Errorf("%v in:\n%s", err, out)
	}
}
