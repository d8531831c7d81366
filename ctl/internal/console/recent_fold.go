package console

import (
	"cmp"
	"context"
	"slices"
	"strings"
)

// Locks and registrations change all the time, under ever new names. The list of recent changes therefore folds the keys
// with leases into one row for each folder, and gives such rows their own limit.

// leaseLookupsMax bounds the reads for one list. Any further deletion counts as that of a key without a lease.
const leaseLookupsMax = 100

// markLeasedDeletions finds out which deleted keys had a lease, since the event of a deletion doesn't say. The key's previous
// change usually does. Previous values in the watch would make the server read every key of a large deletion.
func (c *session) markLeasedDeletions(ctx context.Context, newestFirst []recentChange) error {
	unknown := map[key]*recentChange{}
	for i := range newestFirst {
		change := &newestFirst[i]
		if deletion := unknown[change.Key]; deletion != nil && deletion.previous == change.Revision {
			deletion.leased = change.leased
			delete(unknown, change.Key)
		}
		if change.Kind == "delete" && !change.excess {
			unknown[change.Key] = change
		}
	}
	var lookups []*recentChange
	for i := range newestFirst {
		if change := &newestFirst[i]; unknown[change.Key] == change && len(lookups) < leaseLookupsMax {
			lookups = append(lookups, change)
		}
	}
	return inParallel(lookups, func(deletion *recentChange) error {
		before, err := c.readKey(ctx, deletion.Key, deletion.Revision-1)
		if unanswered(err) {
			return err
		}
		deletion.leased = before.GetLease() != 0 // unknown if the revision is compacted
		return nil
	})
}

// listedOf keeps at most recentPerRevisionMax changes of each revision. Keys without a lease come first, so that a fold
// never hides such a key, as it could after the deletion of a folder with both kinds of keys.
func listedOf(newestFirst []recentChange) (listed []recentChange) {
	count := map[int64]int{}
	for _, leased := range []bool{false, true} {
		for _, c := range newestFirst {
			if c.leased == leased && count[c.Revision] < recentPerRevisionMax {
				count[c.Revision]++
				listed = append(listed, c)
			}
		}
	}
	slices.SortStableFunc(listed, func(a, b recentChange) int { return cmp.Compare(b.Revision, a.Revision) })
	return listed
}

// foldOf returns a key's folder, or the key if it is in no folder.
func foldOf(k key) key {
	if slash := strings.LastIndexByte(string(k), '/'); slash > 0 {
		return k[:slash+1]
	}
	return k
}

// editedKeys returns the keys that were written without a lease. Such a key is no lock or registration, so it keeps its
// own row when it gains a lease.
func editedKeys(changes []recentChange) map[key]bool {
	edited := map[key]bool{}
	for _, c := range changes {
		if !c.leased && c.Kind != "delete" {
			edited[c.Key] = true
		}
	}
	return edited
}

// rowsOf lists each key and each fold at most once, with its latest change. A change may be a row of an earlier list.
func rowsOf(newestFirst []recentChange, latest latestRevisions) []recentChange {
	rows := []recentChange{}
	edited := editedKeys(newestFirst)
	counted := map[key]int64{} // the last revision that a fold has counted
	for _, c := range newestFirst {
		folded := c.leased && !edited[c.Key]
		if folded {
			c.Fold = foldOf(c.Key)
		}
		edits, folds := countRows(rows, 0)
		fold := slices.IndexFunc(rows, func(row recentChange) bool { return row.Fold == c.Fold })
		switch {
		case folded && fold >= 0:
			if counted[c.Fold] != c.Revision {
				rows[fold].Repeats += 1 + c.Repeats
			}
		case c.Revision < latest[c.Key]:
		case folded && folds < recentFoldsMax, !folded && edits < recentKeysMax:
			rows = append(rows, c)
		}
		counted[c.Fold] = c.Revision
	}
	return rows
}

// countRows counts the rows of the changes after a revision.
func countRows(rows []recentChange, since int64) (edits, folds int) {
	for _, row := range rows {
		switch {
		case row.Revision <= since:
		case row.Fold == "":
			edits++
		default:
			folds++
		}
	}
	return edits, folds
}
