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

// undoKeys returns the changed keys, or nil if a command line can't list them. A prefix is no substitute, because its
// rollback would also revert later writes to other keys.
func undoKeys(changes []changeset.Change) (keys changeset.Selection) {
	var bytes int
	for _, c := range changes {
		bytes += len(c.Key)
		if bytes > undoNamesBytesMax || strings.Contains(c.Key, "\x00") {
			return nil
		}
		keys = append(keys, changeset.Scope{Key: c.Key})
	}
	return keys
}

// undoCommand returns the command that reverts the reported changes. It returns "" if the changes delete nothing, or if
// a command line can't list the changed keys.
func (f *changeFlags) undoCommand(cmd *cobra.Command, r report) string {
	changes := r.sent()
	keys := undoKeys(changes)
	if len(importexport.Deletions(changes)) == 0 || keys == nil {
		return ""
	}
	var args, flags []string
	var bytes int
	reverse := &changeset.Plan{UnchangedIn: r.plan.UnchangedIn}
	for _, c := range changes {
		args = append(args, c.Key)
		reverse.Changes = append(reverse.Changes, changeset.Change{Key: c.Key, Old: c.New, New: c.Old})
		bytes += 2 * len(c.Key)
		if c.Old != nil {
			bytes += len(c.Old.Value)
		}
	}
	add := func(needed bool, words ...string) {
		if needed {
			flags = append(flags, words...)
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
