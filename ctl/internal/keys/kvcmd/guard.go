package kvcmd

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/importexport"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/safeguard"
	"github.com/holdfast-db/holdfast/internal/cli"
)

// target describes the keys that a command can delete.
type target struct {
	importexport.Target
	piped bool // standard input is the file to import
}

func nameKeys(keys []string) string { return safeguard.NameKeys(keys, len(keys)) }

// refusal means that a guard stopped a plan before its first write.
type refusal struct{ error }

func (r refusal) Unwrap() error { return r.error }

// guard enforces --max-deletes, and refuses a plan that looks like a mistake unless the user accepts it.
func (f *changeFlags) guard(cmd *cobra.Command, t target, p *changeset.Plan, hazards []string) error {
	limited := cmd.Flags().Changed("max-deletes")
	if keys := importexport.Deletions(p.Changes); limited && uint(len(keys)) > f.maxDeletes {
		return refusal{fmt.Errorf("the command would delete %s (%s), but --max-deletes is %d: check the source and the prefix, or raise the limit",
			count(len(keys), "key"), nameKeys(keys), f.maxDeletes)}
	}
	doubt := f.doubt(t, p)
	if doubt == nil && len(hazards) == 0 || f.dryRun || f.yes {
		return nil
	}
	question := fmt.Sprintf("Write %v?", tallyOf(p.Changes))
	if len(p.Changes) > 0 && safeguard.Confirm(cmd, openTerminal(cmd, t.piped), question, limited && doubt == nil) {
		return nil
	}
	return refusal{cmp.Or(doubt, safeguard.ErrUnconfirmed)}
}

// doubt returns the reason why the keys wouldn't be as the user wants, or nil. A limit on deletions accepts no such result.
func (f *changeFlags) doubt(t target, p *changeset.Plan) error {
	if t.Misread {
		return cli.ExitWith(cli.ExitData, errors.New("the keys would probably not be as intended: correct the cause of the warning, or accept it with --yes"))
	}
	if len(p.Expiring) > 0 && (t.Rollback || !f.leased) { // with --leased, an import is meant for keys with a lease
		return fmt.Errorf("%s would still expire: remove the lease with holdfast put, or accept the expiry with --yes; only --leased changes a key that has a lease", count(len(p.Expiring), "key"))
	}
	for _, scope := range t.Keys {
		if _, found := slices.BinarySearch(p.Leased, scope.Key); found && !scope.Prefix {
			return fmt.Errorf("key %s has or had a lease, so it would be left alone: pass --leased", changeset.Text(scope.Key))
		}
	}
	return nil
}

// openTerminal is replaced by tests.
var openTerminal = safeguard.OpenTerminal
