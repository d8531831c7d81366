package kv

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/guard"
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
			if affected = append(affected, c.Key); scope.Pattern == "" && guard.SplitsName(scope.Key, c.Key, t.separator) {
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

func nameKeys(keys []string) string { return guard.NameKeys(keys, len(keys)) }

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
	if !guard.Confirm(cmd, openTerminal(cmd, t.piped), fmt.Sprintf("Write %v?", tallyOf(p.Changes))) {
		return refusal{errors.New("not confirmed: --dry-run prints all changes, and --yes skips the question")}
	}
	return nil
}

// openTerminal is replaced by tests.
var openTerminal = guard.OpenTerminal
