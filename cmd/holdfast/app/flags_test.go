package app

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

func TestDefaultCommand(t *testing.T) {
	for args, want := range map[string]string{
		"": "serve", "--name a": "serve --name a", "get k": "get k", "--help": "--help", "-h": "-h",
		"--version": "--version", "serve -name a": "serve -name a", "-name a": "serve -name a", "-version": "--version", "local --nodes 3": "local --nodes 3",
	} {
		if got := withDefaultCommand(strings.Fields(args)); !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%q: %q, want %q", args, got, want)
		}
	}
}

func TestExitCodes(t *testing.T) {
	for args, want := range map[string]int{
		"put onlykey":            cli.ExitUsage,
		"--nonsense":             cli.ExitUsage,
		"nonsense":               cli.ExitUsage,
		"get k -o xml":           cli.ExitUsage,
		"wal ls /does/not/exist": cli.ExitNo,
		"serve --log-level loud": cli.ExitConfig,
		"--election-timeout 1":   cli.ExitConfig,
		"get k --timeout 100ms --endpoints " + proc.UnusedAddress(t): cli.ExitUnavailable,
		"local --nodes 0":                cli.ExitUsage,
		"config show --nonsense":         cli.ExitUsage,
		"config show --max-txn-ops 0":    cli.ExitConfig,
		"serve --v2-deprecation not-yet": cli.ExitUsage,
	} {
		err := execute(strings.Fields(args))
		if err == nil || cli.ExitCode(err) != want {
			t.Errorf("%q: %v; want code %d", args, err, want)
		}
	}
}

// answer runs a command and returns what it prints.
func answer(t *testing.T, args string) string {
	t.Helper()
	var out bytes.Buffer
	root := newRoot()
	root.SetArgs(withDefaultCommand(strings.Fields(args)))
	root.SetOut(&out)
	if err := root.Execute(); err != nil {
		t.Fatalf("%s: %v", args, err)
	}
	return out.String()
}

func TestAnswers(t *testing.T) {
	for args, want := range map[string]string{
		"--version":                            "etcd Version: 3.7.5\nGit SHA: ",
		"--name a --version":                   "etcd Version: 3.7.5\nGit SHA: ",
		"serve --help":                         "  --name 'default'\n    Identifies this member in --initial-cluster,",
		"help serve":                           "  --snapshot-catchup-entries '5000'\n",
		"config show --name a":                 "name: \"a\"\n",
		"config show --origin --max-txn-ops=7": "max-txn-ops: 7                                               # flag\n",
		"config show --help":                   "--origin",
	} {
		if got := answer(t, args); !strings.Contains(got, want) {
			t.Errorf("%s: no %q in\n%s", args, want, got)
		}
	}
}

// TestCommandsHaveHelp: every command has a description, and an example unless it
// only prints.
func TestCommandsHaveHelp(t *testing.T) {
	for _, cmd := range newRoot().Commands() {
		if cmd.Short == "" {
			t.Errorf("%s has no description", cmd.Name())
		}
		if cmd.Example == "" && cmd.Name() != "version" && cmd.Name() != "sim" && cmd.Name() != "help" && cmd.Name() != "completion" {
			t.Errorf("%s has no example", cmd.Name())
		}
	}
}

func TestLeadingZeros(t *testing.T) {
	for _, c := range []struct{ command, flag, text, want string }{
		{"kv rollback", "to", "050", "50"},
		{"kv rollback", "to", "0x50", "80"},
		{"kv export", "revision", "0089", "89"},
		{"kv export", "revision", "-010", "-10"},
		{"kv diff", "to", "00", "0"},
		{"kv import", "max-deletes", "012", "12"},
		{"get", "limit", "100", "100"},
		{"recover", "bump-revision", "0100", "100"},
		{"bench storage", "wal-mib", "0,010,100", "[0,10,100]"},
		{"sim", "seed", "010", "10"},
		{"grpc-proxy start", "resolver-ttl", "010", "8"}, // as in etcd
	} {
		cmd, _, err := newRoot().Find(strings.Fields(c.command))
		if err == nil {
			err = cmd.ParseFlags([]string{"--" + c.flag, c.text})
		}
		if err != nil {
			t.Errorf("%+v: %v", c, err)
		} else if got := cmd.Flag(c.flag).Value.String(); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
