package kv

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/holdfast-db/holdfast/ctl/internal/keyfile"
	"github.com/holdfast-db/holdfast/ctl/internal/keyspace"
)

// target describes the keys that a command can delete.
type target struct {
	keys      keyspace.Selection // nil if the command deletes nothing; an import has at most one prefix
	separator string             // between the parts of a key, besides /
	rollback  bool               // the command also overwrites keys that the user didn't list
	source    string             // the subject of "... has none of them"
	piped     bool               // standard input is the file to import
	file      *keyfile.File      // nil for a rollback
}

func deletions(changes []keyspace.Change) (keys []string) {
	for _, c := range changes {
		if c.New == nil {
			keys = append(keys, c.Key)
		}
	}
	return keys
}

// hazards describes the signs that a plan comes from a typing mistake, each with the keys that it affects.
func (t target) hazards(p *keyspace.Plan, all bool) (list []string) {
	for _, scope := range t.keys {
		if scope.Prefix {
			list = append(list, t.hazardsIn(scope, p, all)...)
		}
	}
	return append(list, t.absorbed(p.Changes)...)
}

func (t target) hazardsIn(scope keyspace.Scope, p *keyspace.Plan, all bool) (list []string) {
	verb := "deletes"
	if t.rollback {
		verb = "deletes or changes"
	}
	var deleted, affected, outside []string
	kept := p.UnchangedIn[scope]
	for _, c := range p.Changes {
		switch {
		case c.Old == nil || !scope.Has(c.Key):
			continue
		case c.New == nil:
			deleted = append(deleted, c.Key)
		default:
			kept++
		}
		if c.New == nil || t.rollback {
			if affected = append(affected, c.Key); scope.Pattern == "" && splitsName(scope.Key, c.Key, t.separator) {
				outside = append(outside, c.Key)
			}
		}
	}
	add := func(keys []string, format string, args ...any) {
		if len(keys) > 0 {
			list = append(list, fmt.Sprintf(format, args...)+" "+count(len(keys), "key")+": "+nameKeys(keys))
		}
	}
	if kept == 0 {
		add(deleted, "%s has none of the current keys with the %v, so the command deletes", t.source, scope)
	} else if len(deleted) > kept {
		add(deleted, "%s has only %d of the %d current keys with the %v, so the command deletes", t.source, kept, kept+len(deleted), scope)
	}
	if coversRoot(scope) && !all {
		add(affected, "the %v can cover the whole store, and the command %s", scope, verb)
	}
	add(outside, "the %v doesn't end with a separator, so the command also %s", scope, verb)
	return list
}

// isRoot reports whether a prefix names nothing: it is empty, or has only separators.
func isRoot(prefix string) bool { return strings.Trim(prefix, `/\.:`) == "" }

// splitsName reports whether the prefix ends inside a name of the key, as /prod does in /production/x and /prod-eu/x.
func splitsName(prefix, key, separator string) bool {
	rest := key[len(prefix):]
	if rest == "" || !endsInWord(prefix) || rest[0] == '/' || separator != "" && (strings.HasPrefix(rest, separator) || strings.HasSuffix(prefix, separator)) {
		return false
	}
	return strings.Contains(key, "/") || rest[0] != '.' && rest[0] != ':'
}

// keysListed bounds the keys in a warning.
const keysListed = 20

func nameKeys(keys []string) string { return nameFirstKeys(keys, len(keys)) }

// nameFirstKeys names the start of a list of total keys.
func nameFirstKeys(keys []string, total int) string {
	var names []string
	for _, key := range keys[:min(len(keys), keysListed)] {
		names = append(names, keyspace.Text(key))
	}
	if total > keysListed {
		names = append(names, fmt.Sprintf("and %d more", total-keysListed))
	}
	return strings.Join(names, ", ")
}

// refusal means that a guard stopped a plan before its first write.
type refusal struct{ error }

// guard enforces --max-deletes, and asks for confirmation if there are hazards and a terminal.
func (f *changeFlags) guard(cmd *cobra.Command, t target, p *keyspace.Plan, hazards []string) error {
	if keys := deletions(p.Changes); cmd.Flags().Changed("max-deletes") && uint(len(keys)) > f.maxDeletes {
		return refusal{fmt.Errorf("the command would delete %s (%s), but --max-deletes is %d: check the source and the prefix, or raise the limit",
			count(len(keys), "key"), nameKeys(keys), f.maxDeletes)}
	}
	if len(hazards) == 0 || f.dryRun || f.yes {
		return nil
	}
	terminal := openTerminal(cmd, t.piped)
	if terminal == nil {
		return nil
	}
	defer terminal.Close()
	fmt.Fprintf(cmd.ErrOrStderr(), "Write %v? [y/N] ", tallyOf(p.Changes))
	line, err := bufio.NewReader(terminal).ReadString('\n')
	if err != nil {
		fmt.Fprintln(cmd.ErrOrStderr())
	}
	if line = strings.ToLower(strings.TrimSpace(line)); line != "y" && line != "yes" {
		return refusal{errors.New("not confirmed: --dry-run prints all changes, and --yes skips the question")}
	}
	return nil
}

// openTerminal returns the user's keyboard, or nil if the command runs unattended. Some CI services give their jobs a
// terminal at which nobody responds; they set $CI. Tests replace this function.
var openTerminal = func(cmd *cobra.Command, piped bool) io.ReadCloser {
	if ci := os.Getenv("CI"); ci != "" && ci != "false" || !isTerminal(cmd.ErrOrStderr()) || !piped && !isTerminal(cmd.InOrStdin()) {
		return nil
	}
	if !piped {
		return io.NopCloser(cmd.InOrStdin())
	}
	device := "/dev/tty"
	if runtime.GOOS == "windows" {
		device = "CONIN$"
	}
	terminal, err := os.Open(device)
	if err != nil {
		return nil
	}
	return terminal
}

// isTerminal differs from cli.IsTerminal, which also accepts /dev/null.
func isTerminal(stream any) bool {
	file, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}
