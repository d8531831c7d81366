package admin

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// TestCommands runs the client commands against a member.
func TestCommands(t *testing.T) {
	cluster := servertest.Start(t, 1)
	address, dir := cluster.Addr(0), cluster.Config(0).DataDir
	t.Setenv("HOLDFAST_ENDPOINTS", address)
	for _, c := range []struct {
		args string
		want string
		code int
	}{
		{"get a", "", cli.ExitNo},
		{"put a 1", "OK revision 2\n", 0},
		{"put a 2 -o json", `{"revision":3}` + "\n", 0},
		{"put b 3", "OK revision 4\n", 0},
		{"get a", "2\n", 0},
		{"get a --revision 2", "1\n", 0},
		{"get a --revision 99", "", cli.ExitNo},
		{"get --prefix", "", cli.ExitUsage},
		{"get a --prefix", "a\t2\n", 0},
		{"get a --keys-only", "a\n", 0},
		{"get b -o json", `{"key":"b","value":"3","create_revision":4,"mod_revision":4,"version":1}` + "\n", 0},
		{"del a", "deleted 1\n", 0},
		{"del a", "deleted 0\n", cli.ExitNo},
	} {
		got, err := holdfast(t, strings.Fields(c.args)...)
		code := 0
		if err != nil {
			code = cli.ExitCode(err)
		}
		if got != c.want || code != c.code {
			t.Errorf("%s: %q, code %d (%v); want %q, code %d", c.args, got, code, err, c.want, c.code)
		}
	}
	for _, args := range [][]string{{"put", "piped"}, {"put", "piped", "-"}} {
		value, file := strings.Join(args, " ")+"\n", filepath.Join(t.TempDir(), "value")
		if err := os.WriteFile(file, []byte(value), 0o600); err != nil {
			t.Fatal(err)
		}
		pipe(t, file)
		if _, err := holdfast(t, args...); err != nil {
			t.Errorf("%v: %v", args, err)
		}
		if got, err := holdfast(t, "get", "piped"); got != value+"\n" {
			t.Errorf("%v: %q, %v", args, got, err)
		}
	}
	status, err := holdfast(t, "status")
	if err != nil || !strings.Contains(status, "leader") || !strings.Contains(status, "n1") {
		t.Errorf("status: %v\n%s", err, status)
	}
	verify, err := holdfast(t, "wal", "verify", dir)
	if err != nil || !strings.Contains(verify, "nothing durable is lost") {
		t.Errorf("wal verify: %v\n%s", err, verify)
	}
	cat, err := holdfast(t, "wal", "cat", "--entries", dir)
	if err != nil || !strings.Contains(cat, "command") {
		t.Errorf("wal cat: %v\n%s", err, cat)
	}
}
