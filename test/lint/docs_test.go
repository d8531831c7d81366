package lint

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

var (
	codeBlock  = regexp.MustCompile("(?ms)^```sh\n(.*?)^```")
	inlineCode = regexp.MustCompile("`([^`\n]+(?:\n[^`\n]+)?)`")
	makeTarget = regexp.MustCompile(`\bmake ([a-z][a-z0-9-]*)`)
	subcommand = regexp.MustCompile(`(?:-u holdfast )?\bholdfast ([a-z][a-z0-9-]*)((?: --[a-z][a-z-]*)*)`)
	link       = regexp.MustCompile(`\]\(([^)#]+)(?:#[^)]*)?\)`)
)

// documents lists the pages that show commands to type.
var documents = []string{
	"README.md", "CONTRIBUTING.md", "DESIGN.md", "SECURITY.md", "docs/lab/benchmarks.md", "docs/reference/log-format.md",
	"docs/install.md", "docs/members.md", "docs/monitoring.md", "docs/faq.md", "docs/glossary.md", "docs/data-model.md", "docs/cluster.md",
	"docs/operate.md", "docs/contexts.md", "docs/tls.md", "docs/capacity.md", "docs/backup.md", "docs/upgrade.md", "docs/recovery.md",
	"docs/README.md", "docs/tutorial.md", "docs/troubleshooting.md", "docs/reference/log-messages.md", "docs/guarantees.md", "docs/from-etcd.md",
	"docs/reference/disk-faults.md", "docs/reference/procedures.md", "docs/reference/platforms.md", "docs/kubeadm.md",
	"docs/reference/recovery-rules.md", "docs/reference/backups.md", "docs/reference/releases.md", "docs/reference/etcd-data.md",
	"docs/reference/memory.md", "docs/reference/failures.md", "docs/releasing.md", "test/long/README.md",
}

// commands collects a document's code blocks and code spans.
func commands(text string) []string {
	var out []string
	for _, m := range codeBlock.FindAllStringSubmatch(text, -1) {
		out = append(out, strings.Split(m[1], "\n")...)
	}
	for _, m := range inlineCode.FindAllStringSubmatch(codeBlock.ReplaceAllString(text, ""), -1) {
		out = append(out, strings.ReplaceAll(m[1], "\n", " "))
	}
	return out
}

// TestDocumentsNameWhatExists: make targets, and subcommands with their flags, in the documents are there.
func TestDocumentsNameWhatExists(t *testing.T) {
	makefile := readProject(t, "Makefile")
	t.Setenv(proc.BinaryVariable, "") // the documents describe Holdfast
	binary, err := proc.ServerUnderTest(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	help := func(sub string) string {
		out, err := exec.Command(binary, sub, "--help").CombinedOutput()
		if err != nil || strings.Contains(string(out), "unknown command") {
			return ""
		}
		return string(out)
	}
	seen := 0
	for _, path := range documents {
		text := readProject(t, path)
		for _, command := range commands(text) {
			for _, m := range makeTarget.FindAllStringSubmatch(command, -1) {
				seen++
				if !strings.Contains(makefile, "\n"+m[1]+":") {
					t.Errorf("%s: the Makefile has no target %q (%s)", path, m[1], command)
				}
			}
			for _, m := range subcommand.FindAllStringSubmatch(command, -1) {
				seen++
				checkSubcommand(t, path, m[1], strings.Fields(m[2]), help(m[1]))
			}
		}
	}
	if seen < 15 {
		t.Errorf("only %d commands were found in the documents: the patterns no longer match", seen)
	}
}

func checkSubcommand(t *testing.T, path, sub string, flags []string, help string) {
	if help == "" {
		t.Errorf("%s: holdfast has no command %q", path, sub)
		return
	}
	for _, flag := range flags {
		if flag != "--help" && !strings.Contains(help, flag) {
			t.Errorf("%s: holdfast %s has no flag %s", path, sub, flag)
		}
	}
}

// TestGuidesStayShort limits the two pages that every contributor reads first. It counts words as wc -w does.
func TestGuidesStayShort(t *testing.T) {
	for path, limit := range map[string]int{"DESIGN.md": 6000, "CONTRIBUTING.md": 1500} {
		if words := len(strings.Fields(readProject(t, path))); words > limit {
			t.Errorf("%s has %d words, and the limit is %d: move details to the doc.go of their package", path, words, limit)
		}
	}
}

// TestMakefileTestsEverything: each package with tests is run by `make test-full`, and once.
func TestMakefileTestsEverything(t *testing.T) {
	out, err := exec.Command("make", "-s", "--no-print-directory", "-C", "../..", "test-packages").Output()
	if err != nil {
		t.Fatal(err)
	}
	patterns := strings.Fields(string(out))
	for _, p := range list(t) {
		tests, err := filepath.Glob(filepath.Join(p.Dir, "*_test.go"))
		if err != nil {
			t.Fatal(err)
		}
		var by []string
		for _, pattern := range patterns {
			if matches(p.name(), strings.TrimPrefix(pattern, "./")) {
				by = append(by, pattern)
			}
		}
		if len(by) != 1 && len(tests) > 0 {
			t.Errorf("%s is tested by %v of the groups in test/plan, want exactly one", p.name(), by)
		}
	}
}

func TestCommandsAreFound(t *testing.T) {
	text := "Run `make test`, then\n\n```sh\nbin/holdfast sim --seed 7 --nodes 3\n```\n\nor `holdfast\nstatus`.\n"
	if got := commands(text); !slices.Equal(got, []string{"bin/holdfast sim --seed 7 --nodes 3", "", "make test", "holdfast status"}) {
		t.Errorf("%q", got)
	}
}

func readProject(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../..", path))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
