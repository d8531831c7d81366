package app

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/holdfast-db/holdfast/internal/cli/cmdline"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/server/options"
)

func TestHelpIsGrouped(t *testing.T) {
	help := answer(t, "help all")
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
		if last := help[strings.LastIndex(help, "\n\n")+2:]; cmd.HasParent() && !strings.HasPrefix(last, "Exit codes:") {
			t.Errorf("%s: the last paragraph is %q, want the exit codes", cmd.CommandPath(), last)
		}
		for paragraph := range strings.SplitSeq(cmd.Long, "\n\n") {
			if !strings.Contains(help, strings.TrimSpace(paragraph)) {
				t.Errorf("%s: the help lacks %q", cmd.CommandPath(), paragraph)
			}
		}
	})
}

func TestHelpHasTheDailyCommandsInFiftyLines(t *testing.T) {
	for _, width := range []int{0, 80} {
		help := cmdline.HelpText(newRoot(), width)
		if lines := strings.Count(help, "\n") + 1; lines > 50 {
			t.Errorf("%d lines at width %d:\n%s", lines, width, help)
		}
		for name := range strings.FieldsSeq("serve init put get status member backup sim explore bench") {
			if !strings.Contains(help, "\n  "+name+" ") {
				t.Errorf("%s is not listed:\n%s", name, help)
			}
		}
	}
}

func TestLastScreenShowsWhatToType(t *testing.T) {
	root := newRoot()
	lines := strings.Split(cmdline.HelpText(root, 80), "\n")
	screen := strings.Join(lines[len(lines)-23:], "\n") // the prompt takes the 24th line
	for _, want := range []string{"Examples:\n", "\n  holdfast\n", "holdfast put ", "compare-and-swap", "--if-revision", "COMMAND --help", "holdfast help all"} {
		if !strings.Contains(screen, want) {
			t.Errorf("the last screen lacks %q:\n%s", want, screen)
		}
	}
	help := answer(t, "help all")
	for _, cmd := range root.Commands() {
		if !cmd.Hidden && !strings.Contains(help, "\n  "+cmd.Name()+" ") {
			t.Errorf("%s is not listed", cmd.Name())
		}
	}
	if code := "\n  64  invalid command line, or an unknown key in the configuration file\n"; strings.Contains(help, code) || !strings.Contains(answer(t, "help exit-codes"), code) {
		t.Error(`want the exit codes only in "help exit-codes"`)
	}
}

func TestConnectionFlagsStandApart(t *testing.T) {
	shared := &cobra.Command{}
	new(conn.Flags).Bind(shared)
	topic := answer(t, "help connection")
	visit(newRoot(), func(cmd *cobra.Command) {
		cmd.InitDefaultHelpFlag()
		for _, width := range []int{0, 80} {
			own, connection, _ := strings.Cut(cmdline.HelpText(cmd, width), "\n\nConnection flags")
			cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
				namesake := shared.Flag(f.Name)
				isShared := namesake != nil && namesake.Usage == f.Usage
				row := regexp.MustCompile(`(?m)^  (-\w, |    )--` + f.Name + `( |\[|$)`)
				switch {
				case f.Hidden || cmd.DisableFlagParsing || !cmd.HasParent(): // "help all" has the root's flags
				case isShared && (row.MatchString(own) || !strings.Contains(connection, "--"+f.Name) || !strings.Contains(topic, f.Usage)):
					t.Errorf("%s, %d columns: --%s is not among the connection flags", cmd.CommandPath(), width, f.Name)
				case !isShared && !row.MatchString(own):
					t.Errorf("%s, %d columns: --%s is not among the command's own flags", cmd.CommandPath(), width, f.Name)
				}
			})
		}
	})
}

// Wrapping loses no word, and only a quoted word of an example may exceed the width.
func TestHelpFitsTheTerminal(t *testing.T) {
	words := func(help string) []string {
		all := slices.DeleteFunc(strings.Fields(help), func(word string) bool { return word == `\` || word == "#" })
		slices.Sort(all) // a comment may move above its command
		return all
	}
	visit(newRoot(), func(cmd *cobra.Command) {
		for _, width := range []int{80, 120} {
			help := cmdline.HelpText(cmd, width)
			for line := range strings.SplitSeq(help, "\n") {
				if utf8.RuneCountInString(line) > width && len(strings.Fields(line)) > 1 && !strings.HasPrefix(line, "    '") {
					t.Errorf("%s: wider than %d columns: %s", cmd.CommandPath(), width, line)
				}
			}
			if !slices.Equal(words(help), words(cmdline.HelpText(cmd, 10000))) {
				t.Errorf("%s: other words at %d columns:\n%s", cmd.CommandPath(), width, help)
			}
		}
	})
}

// A flag's help needs two words that are neither in the flag's name nor mere filler.
func TestFlagHelpSaysMoreThanTheName(t *testing.T) {
	filler := strings.Fields(`a all an and at by for in is it its of on or that the this to with
		address addresses comma-separated file level list maximum member members minimum number s set traffic use`)
	check := func(where, name, help string) {
		help, _, _ = strings.Cut(strings.ToLower(help), "($")
		said := slices.DeleteFunc(strings.FieldsFunc(help, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) && r != '-' }), func(word string) bool {
			return slices.Contains(filler, word) || slices.ContainsFunc(strings.Split(name, "-"), func(part string) bool {
				return strings.HasPrefix(word, strings.TrimSuffix(part, "s"))
			})
		})
		if len(said) < 2 {
			t.Errorf("%s --%s: %q says little more than the name", where, name, help)
		}
	}
	visit(newRoot(), func(cmd *cobra.Command) {
		cmd.InitDefaultHelpFlag()
		cmd.InitDefaultVersionFlag()
		cmdline.HelpText(cmd, 0) // describes those two flags
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden {
				check(cmd.CommandPath(), f.Name, f.Usage)
			}
		})
	})
	for _, group := range options.Table() {
		for _, o := range group.Options {
			if !o.FileOnly {
				check("holdfast serve", o.Name, o.Help+" "+o.Why)
			}
		}
	}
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
