package app

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/cmdline"
)

func wantUsageError(t *testing.T, args, want string) {
	t.Helper()
	if err := execute(strings.Fields(args)); err == nil || cli.ExitCode(err) != cli.ExitUsage || !strings.Contains(err.Error(), want) {
		t.Errorf("holdfast %s: %v; want a usage error with %q", args, err, want)
	}
}

func TestMistypedSubcommand(t *testing.T) {
	root := newRoot()
	root.InitDefaultCompletionCmd()
	var walk func(cmd *cobra.Command)
	walk = func(cmd *cobra.Command) {
		if cmd.HasSubCommands() && cmd.Name() != "explore" { // explore takes an argument
			path := strings.TrimPrefix(cmd.CommandPath(), "holdfast")
			want := fmt.Sprintf(`unknown command "tpyo" for %q`, cmd.CommandPath())
			wantUsageError(t, path+" tpyo", want)
			wantUsageError(t, path+" tpyo n1 --endpoints 127.0.0.1:1", want)
			if cmd != root {
				wantUsageError(t, path+" --endpoints 127.0.0.1:1 tpyo", want)
			}
		}
		for _, sub := range cmd.Commands() {
			walk(sub)
		}
	}
	walk(root)
}

func TestValidCommandLinesPassTheCheck(t *testing.T) {
	for _, args := range []string{
		"member", "member --help", "member -h list", "member --endpoints 127.0.0.1:1 list", "help member", "completion bash", "__complete member re",
		"sim --seed 3 --twice --scenario file", "explore file", "put delete snapshot", "serve --name lock",
	} {
		if err := checkCommand(newRoot(), strings.Fields(args)); err != nil {
			t.Errorf("holdfast %s: %v", args, err)
		}
	}
}

func TestAdviceForEtcdctlUsers(t *testing.T) {
	for args, want := range map[string]string{
		"--endpoints 127.0.0.1:1 get":                       "usage: holdfast get KEY",
		"--endpoints=127.0.0.1:1 member lst":                "use one of: list",
		"--insecure-skip-tls-verify --user a:b -w json del": "usage: holdfast del KEY",
		"--peer-urls http://127.0.0.1:1 member add":         "usage: holdfast member add",
		"--endpoints 127.0.0.1:1 local":                     "before its flags: holdfast local",
		"--endpoints 127.0.0.1:1 make-mirror":               `"etcdctl make-mirror"`,
		"delete k":                                          `"holdfast del"`,
		"snap sa":                                           "usage: holdfast snapshot save FILE",
		"member re n1":                                      "use one of: list",
		"endpoint nonsense":                                 "use one of: status",
		"compact":                                           "usage: holdfast compaction {--keep N | REVISION}",
		"make-mirror":                                       `"etcdctl make-mirror"`,
		"history /app/x":                                    `"holdfast kv history KEY"`,
	} {
		wantUsageError(t, args, want)
	}
	if err := execute([]string{"--nmae", "local"}); err == nil || strings.Contains(err.Error(), "before its flags") {
		t.Errorf("a flag's value was taken for a command: %v", err)
	}
}

func TestServerFlagValuesAreNotCommands(t *testing.T) {
	for _, args := range []string{"--name get", "-wal-dir snapshot", "--force-new-cluster --name m", "--discovery-srv user --data-dir lock", "--max-request-bytes 9 -name p"} {
		if err := execute(strings.Fields(args + " --log-level loud")); err == nil || cli.ExitCode(err) != cli.ExitConfig {
			t.Errorf("holdfast %s: %v; want the server's refusal of the configuration", args, err)
		}
	}
}

func TestPutWithoutValue(t *testing.T) {
	null, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	defer null.Close()
	defer func(stdin *os.File) { os.Stdin = stdin }(os.Stdin)
	os.Stdin = null
	wantUsageError(t, "put k --endpoints 127.0.0.1:1", "no VALUE was given, and standard input is not a pipe")
	wantUsageError(t, "put --endpoints 127.0.0.1:1", "got 0, want 1 or 2")
}

func TestHoldfastdNamesHoldfastForMissingCommands(t *testing.T) {
	missing := 0
	for _, cmd := range newRoot().Commands() {
		small, args := ctl.NewCommand(), []string{cmd.Name(), "--help"}
		if found, _, _ := small.Find(args); found != small {
			continue
		}
		missing++
		err := cmdline.Execute(small, args)
		if want := fmt.Sprintf("run %q", cmd.CommandPath()); err == nil || cli.ExitCode(err) != cli.ExitUsage || !strings.Contains(err.Error(), want) {
			t.Errorf("holdfastd %s: %v; want a usage error with %s", cmd.Name(), err, want)
		}
	}
	if missing == 0 {
		t.Error("holdfastd has every command of holdfast")
	}
}
