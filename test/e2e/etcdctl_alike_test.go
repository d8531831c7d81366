package e2e

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/ctl"
	"github.com/holdfast-db/holdfast/internal/cli/cmdline"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// toolResult is the standard output and the exit code of a program.
type toolResult struct {
	out  string
	code int
}

func runTool(t *testing.T, program, line string) (_ toolResult, stderr string) {
	t.Helper()
	cmd := exec.CommandContext(patient(t), program, words(line)...)
	var problems bytes.Buffer
	cmd.Env, cmd.Stderr = toolEnv, &problems
	out, err := cmd.Output()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return toolResult{string(out), cmd.ProcessState.ExitCode()}, problems.String()
}

var (
	helpCommand = regexp.MustCompile(`(?m)^  ([a-z-]+) +[A-Za-z]`)
	helpFlag    = regexp.MustCompile(`(?m)^ +(?:(-\w), )?(--[a-z-]+)(?: (\w+))?`)
)

// etcdctlHelp returns the subcommands in a command's help, and each spelling of its flags with a valid value.
func etcdctlHelp(t *testing.T, line string) (commands, flags []string) {
	help, stderr := runTool(t, etcdctlBinary, line)
	if _, lists, ok := strings.Cut(help.out, " [command]\n"); ok {
		for _, m := range helpCommand.FindAllStringSubmatch(lists, -1) {
			if m[1] != "etcdctl" && m[1] != "help" {
				commands = append(commands, m[1])
			}
		}
	}
	for _, m := range helpFlag.FindAllStringSubmatch(help.out+stderr, -1) {
		value, special := map[string]string{"": "", "duration": "=1s"}[m[3]]
		if m[2] == "--consistency" {
			value = "=s"
		} else if !special {
			value = "=1"
		}
		for name := range strings.FieldsSeq(m[1] + " " + m[2]) {
			flags = append(flags, name+value)
		}
	}
	return commands, flags
}

// Each command, abbreviation and flag in etcdctl's help selects the same command of holdfast. Otherwise the manual
// lists it as refused, and the error names a replacement.
func TestEtcdctlCommandTree(t *testing.T) {
	t.Parallel()
	_, refusals, _ := strings.Cut(string(must(os.ReadFile("../../docs/from-etcd.md"))(t)), "The following are refused")
	refusals = strings.Join(regexp.MustCompile(`(?m)^\|[^|]*`).FindAllString(refusals, -1), "")
	checked := 0
	accepts := func(line, command string, names ...string) bool {
		checked++
		var help bytes.Buffer
		root := ctl.NewCommand()
		root.SetOut(&help)
		err := cmdline.Execute(root, words(line+" --help"))
		if slices.ContainsFunc(names, func(name string) bool { return strings.Contains(refusals, "`"+name+"`") }) {
			if err == nil || !strings.Contains(err.Error(), " use ") {
				t.Errorf("%s: got %v, want a refusal that names a replacement, as the manual says", line, err)
			}
		} else if err != nil || !strings.HasPrefix(help.String(), "Usage:\n  holdfast "+command+" ") {
			t.Errorf("%s: got %v and %.50q, want the command %q, or a row in the manual", line, err, &help, command)
		}
		return err == nil
	}
	_, global := etcdctlHelp(t, "options")
	var visit func(parent string)
	visit = func(parent string) {
		commands, flags := etcdctlHelp(t, parent+"--help")
		if path := strings.TrimSpace(parent); len(commands) == 0 && path != "completion" { // completion needs a shell's name
			for _, flag := range slices.Concat(flags, global) {
				name, _, _ := strings.Cut(flag, "=")
				if accepts(parent+flag, path, name, parent+name) && name != "-h" && name != "--help" && strings.Contains(flag, "=") {
					accepts(strings.Replace(flag, "=", " ", 1)+" "+path, path)
				}
			}
		}
		for _, name := range commands {
			if !accepts(parent+name, parent+name, parent+name) {
				continue
			}
			for n := 1; n < len(name); n++ {
				if !slices.ContainsFunc(commands, func(other string) bool { return other != name && strings.HasPrefix(other, name[:n]) }) {
					accepts(parent+name[:n], parent+name, parent+name[:n])
				}
			}
			visit(parent + name + " ")
		}
	}
	visit("")
	if checked < 1000 {
		t.Errorf("etcdctl's help gave only %d command lines", checked)
	}
}

// inspection has the lines whose output runbooks parse. FORMAT stands for each output format.
const inspection = `-w FORMAT endpoint --cluster status
endpoint status --endpoints SELF -w FORMAT
-wFORMAT endpoint hashkv --rev 3
endpoint health --cluster --write-out=FORMAT
defrag --cluster
member list --consistency s
get a --print-value-only
get a --print-value-only --rev 3 --consistency=s
get missing --print-value-only
get a c --print-value-only
get "" --from-key --print-value-only --sort-by=modify --order=descend --limit 2
get "" --prefix --print-value-only --min-mod-rev 3 --max-mod-rev 4
get "" --prefix --print-value-only --min-create-rev 3 --max-create-rev 3
get b --from-key -w fields
get "" --prefix --count-only -w fields
snap save FILE`

var (
	tookTime = regexp.MustCompile(`[\d.]+(µs|ms|s)\b`)
	padding  = regexp.MustCompile(`( |─)+`)
	// raftIndex matches the indexes in a status, which a member's own entries can advance at any time.
	raftIndex = regexp.MustCompile(`(Index" ?: ?)\d+|(false[ ,│]+\d+)[ ,│]+\d+[ ,│]+\d+`)
)

// sameOutput runs a line with one of etcd's programs and with holdfast.
func sameOutput(t *testing.T, program, prefix, line string, code int) {
	t.Helper()
	for _, format := range []string{"simple", "table", "json", "fields"} {
		run := func(program, line string) (toolResult, string) {
			r, stderr := runTool(t, program, strings.ReplaceAll(line, "FORMAT", format))
			if r.out = raftIndex.ReplaceAllString(r.out, "$1$2"); tookTime.MatchString(r.out) {
				r.out = padding.ReplaceAllString(tookTime.ReplaceAllString(r.out, "TIME"), "$1")
			}
			return r, stderr
		}
		want, _ := run(program, line)
		if got, stderr := run(serverBinary, prefix+line); got != want || got.code != code {
			t.Errorf("%s: got exit code %d and\n%s%s\nwant %d (etcd's program: %d) and\n%s", line, got.code, got.out, stderr, code, want.code, want.out)
		}
		if !strings.Contains(line, "FORMAT") {
			return
		}
	}
}

func TestInspectionMatchesEtcdctl(t *testing.T) {
	t.Parallel()
	needsHoldfast(t)
	endpoint, file := startKeepingAlarms(t, serverBinary, 1, "--quota-backend-bytes=100000").Endpoints()[0], filepath.Join(t.TempDir(), "backup.db")
	c, at := connect(t, endpoint), "--endpoints "+endpoint+" "
	for i, key := range []string{"b", "a", "c", "a", "deleted"} {
		must(c.Put(patient(t), key, fmt.Sprintf("\"%d\"\n\xff", i)))(t)
	}
	must(c.Delete(patient(t), "deleted"))(t)
	for line := range strings.SplitSeq(strings.NewReplacer("SELF", endpoint, "FILE", file).Replace(inspection), "\n") {
		sameOutput(t, etcdctlBinary, "", at+line, 0)
	}
	etcdutl := must(proc.Peer(t.Context(), "etcdutl"))(t)
	sameOutput(t, etcdutl, at, "-w FORMAT snapshot status "+file, 0)
	if r, stderr := runTool(t, serverBinary, at+"--data-dir "+file+".dir snapshot restore "+file+" --cacert unused"); !strings.Contains(r.out, "3 keys") {
		t.Errorf("snapshot restore: got %v %s, want 3 keys", r, stderr)
	}
	if _, err := c.Put(patient(t), "large", strings.Repeat("x", 200_000)); err == nil {
		t.Fatal("a put above the quota succeeded, want the NOSPACE alarm")
	}
	sameOutput(t, etcdctlBinary, "", at+"endpoint health -w FORMAT", 1)
	sameOutput(t, etcdctlBinary, "", at+"endpoint status -w FORMAT", 0)
	sameOutput(t, etcdctlBinary, "", at+"endpoint hashkv --rev 99 -w FORMAT", 1)
}

// A cluster without authentication accepts any password, so a login that took a line of data would go unnoticed.
func TestLoginLeavesInputToTheCommand(t *testing.T) {
	t.Parallel()
	needsHoldfast(t)
	setsid, err := exec.LookPath("setsid")
	if err != nil {
		t.Skip("needs setsid, to detach from the terminal")
	}
	for _, line := range []string{"put k", "lock l -- cat", "user add bob", "user passwd bob", "kv import - --whole k"} {
		cmd := exec.CommandContext(patient(t), setsid, append([]string{serverBinary, "--user=ann", "--endpoints", proc.UnusedAddress(t)}, words(line)...)...)
		cmd.Env, cmd.Stdin = toolEnv, strings.NewReader("first\nsecond\n")
		if out, _ := cmd.CombinedOutput(); !strings.Contains(string(out), "ann needs a password") {
			t.Errorf("%s: got %q, want a request for the password", line, out)
		}
	}
}
