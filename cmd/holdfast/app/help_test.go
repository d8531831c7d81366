package app

import (
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestHelpIsGrouped(t *testing.T) {
	help := answer(t, "--help")
	for heading, first := range map[string]string{
		"Server": "serve", "Keys": "put", "Cluster": "status", "Backup and recovery": "backup", "Simulation and testing": "sim", "Benchmarks": "bench",
	} {
		if !strings.Contains(help, "\n"+heading+":\n  "+first+" ") {
			t.Errorf("no group %q that begins with %s:\n%s", heading, first, help)
		}
	}
	for _, cmd := range newRoot().Commands() {
		if cmd.GroupID == "" && cmd.Name() != "version" {
			t.Errorf("%s is in no group", cmd.Name())
		}
	}
}

func TestHelpBeginsWithUsageAndEndsWithExitCodes(t *testing.T) {
	visit(newRoot(), func(cmd *cobra.Command) {
		help := answer(t, strings.TrimPrefix(cmd.CommandPath(), "holdfast")+" --help")
		if !strings.HasPrefix(help, "Usage:\n  "+cmd.CommandPath()) {
			t.Errorf("want the usage line first:\n%s", help)
		}
		if last := help[strings.LastIndex(help, "\n\n")+2:]; !strings.HasPrefix(last, "Exit codes:") {
			t.Errorf("%s: the last paragraph is %q, want the exit codes", cmd.CommandPath(), last)
		}
		for paragraph := range strings.SplitSeq(cmd.Long, "\n\n") {
			if !strings.Contains(help, strings.TrimSpace(paragraph)) {
				t.Errorf("%s: the help lacks %q", cmd.CommandPath(), paragraph)
			}
		}
	})
}

func TestBooleanFlagsPrintWithoutValue(t *testing.T) {
	suffix := regexp.MustCompile(`--\S+\[=true.*`)
	visit(newRoot(), func(cmd *cobra.Command) {
		args := strings.TrimPrefix(cmd.CommandPath(), "holdfast") + " --help"
		if line := suffix.FindString(answer(t, args)); line != "" {
			t.Errorf("holdfast%s prints %s", args, line)
		}
	})
	if help := answer(t, "member replace --help"); !regexp.MustCompile(`--wait +\w.*\(default true\)`).MatchString(help) {
		t.Errorf("the default of --wait is missing:\n%s", help)
	}
}

// visit calls do for cmd and all commands below it that the help lists.
func visit(cmd *cobra.Command, do func(*cobra.Command)) {
	do(cmd)
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			visit(sub, do)
		}
	}
}
