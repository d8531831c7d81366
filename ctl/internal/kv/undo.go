package kv

import (
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/guard"
	"github.com/holdfast-db/holdfast/ctl/internal/keyspace"
	"github.com/holdfast-db/holdfast/ctl/internal/transfer"
)

// undoBytesMax is the size of restored keys and values up to which one transaction is within the server's default limit.
const undoBytesMax = 1 << 20

// undoCommand returns the command that returns a selection to its state before the reported changes. It
// returns "" if the changes delete nothing, or if no argument can name a scope.
func (f *changeFlags) undoCommand(cmd *cobra.Command, keys keyspace.Selection, r report) string {
	changes := r.sent()
	if len(transfer.Deletions(changes)) == 0 || slices.ContainsFunc(keys, func(s keyspace.Scope) bool { return strings.Contains(s.Key, "\x00") }) {
		return ""
	}
	var bytes int
	reverse := &keyspace.Plan{UnchangedIn: r.plan.UnchangedIn}
	for _, c := range changes {
		reverse.Changes = append(reverse.Changes, keyspace.Change{Key: c.Key, Old: c.New, New: c.Old})
		bytes += 2 * len(c.Key)
		if c.Old != nil {
			bytes += len(c.Old.Value)
		}
	}
	var args, flags []string
	add := func(needed bool, words ...string) {
		if needed {
			flags = append(flags, words...)
		}
	}
	for _, scope := range keys {
		add(scope.Pattern != "", "--pattern", scope.Pattern)
		if scope.Pattern == "" {
			add(scope.Prefix && args == nil, "--prefix") // the arguments are all keys or all prefixes
			args = append(args, scope.Key)
		}
	}
	add(true, "--to", strconv.FormatInt(r.before(), 10))
	suspicious := len(transfer.Target{Keys: keys, Rollback: true}.Hazards(reverse, true)) > 0
	add(suspicious, "--max-deletes", strconv.Itoa(len(transfer.Deletions(reverse.Changes))))
	add(slices.ContainsFunc(keys, transfer.CoversRoot), "--all")
	add(f.steps || bytes > undoBytesMax, "--in-steps")
	add(slices.ContainsFunc(changes, func(c keyspace.Change) bool { return c.Old != nil && c.Old.Lease != 0 }), "--leased")
	return guard.RollbackCommand(cmd, &f.Flags, args, flags)
}
