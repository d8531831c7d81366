package kv

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/guard"
	"github.com/holdfast-db/holdfast/ctl/internal/keyspace"
	"github.com/holdfast-db/holdfast/ctl/internal/transfer"
)

// target describes the keys that a command can delete.
type target struct {
	transfer.Target
	piped bool // standard input is the file to import
}

func nameKeys(keys []string) string { return guard.NameKeys(keys, len(keys)) }

// refusal means that a guard stopped a plan before its first write.
type refusal struct{ error }

// guard enforces --max-deletes, and asks for confirmation if there are hazards and a terminal.
func (f *changeFlags) guard(cmd *cobra.Command, t target, p *keyspace.Plan, hazards []string) error {
	if keys := transfer.Deletions(p.Changes); cmd.Flags().Changed("max-deletes") && uint(len(keys)) > f.maxDeletes {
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
