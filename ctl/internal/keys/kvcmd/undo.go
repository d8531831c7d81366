package kvcmd

import (
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/importexport"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/safeguard"
)

// undoBytesMax is the size of restored keys and values up to which one transaction is within the server's default limit.
const undoBytesMax = 1 << 20

// undoNamesBytesMax bounds the keys that one command line lists.
const undoNamesBytesMax = 16 << 10

// undoSelection returns only the changed keys, so that the undo keeps later writes to other keys. If a command line
// can't list the changed keys, undoSelection returns all that the command has selected.
func undoSelection(selected changeset.Selection, changes []changeset.Change) (changed changeset.Selection) {
	var bytes int
	for _, c := range changes {
		changed = append(changed, changeset.Scope{Key: c.Key})
		bytes += len(c.Key)
	}
	if bytes > undoNamesBytesMax || slices.ContainsFunc(changed, hasNUL) {
		return selected
	}
	return changed
}

// hasNUL reports whether no argument can name a scope.
func hasNUL(s changeset.Scope) bool { return strings.Contains(s.Key, "\x00") }

// undoCommand returns the command that reverts the reported changes. It returns "" if the changes delete nothing, or if
// no argument can name a scope.
func (f *changeFlags) undoCommand(cmd *cobra.Command, selected changeset.Selection, r report) string {
	changes := r.sent()
	keys := undoSelection(selected, changes)
	if len(importexport.Deletions(changes)) == 0 || slices.ContainsFunc(keys, hasNUL) {
		return ""
	}
	var bytes int
	reverse := &changeset.Plan{UnchangedIn: r.plan.UnchangedIn}
	for _, c := range changes {
		reverse.Changes = append(reverse.Changes, changeset.Change{Key: c.Key, Old: c.New, New: c.Old})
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
	suspicious := len(importexport.Target{Keys: keys, Rollback: true}.Hazards(reverse, true)) > 0
	add(suspicious, "--max-deletes", strconv.Itoa(len(importexport.Deletions(reverse.Changes))))
	add(slices.ContainsFunc(keys, importexport.CoversRoot), "--all")
	add(f.steps || bytes > undoBytesMax, "--in-steps")
	add(slices.ContainsFunc(changes, func(c changeset.Change) bool { return c.Old != nil && c.Old.Lease != 0 }), "--leased")
	return safeguard.RollbackCommand(cmd, &f.Flags, args, flags)
}
