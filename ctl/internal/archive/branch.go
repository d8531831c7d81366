package archive

import (
	"fmt"
	"slices"
	"strings"
)

// A follower whose disk was reverted continues from an earlier file. A copy of the archive also has the files that the
// revert has erased, so its files form a tree:
//
//	1.base - 1.log - 70.log - 71.log     the history
//	              \- 2.log - 3.base      a branch
//
// The path to the newest file is the history, as in the follower's own directory. The path to any other leaf is a
// branch. A branch may have the only copy of some changes. It is never joined with the history, because the cluster may
// have been reverted too, and is read only if the user selects it.

// findBranches divides a history's listed files into its own files and branches.
func (a *Archive) findBranches(h *History) {
	files := a.withoutRecoveredJournals(h.listed)
	seen := map[*file]bool{}
	for leaf, f := range slices.Backward(files) {
		if seen[f] {
			continue
		}
		var path []*file
		for i := leaf; i >= 0; i = parent(files, i) {
			path, seen[files[i]] = append(path, files[i]), true
		}
		slices.Reverse(path)
		if h.files == nil {
			h.files = path
		} else {
			h.branches = slices.Insert(h.branches, 0, &History{files: path})
		}
	}
	for i, b := range h.branches {
		b.ID = fmt.Sprintf("%s.%d", h.ID, i+1)
	}
}

// parent returns the index of the file that precedes files[i] on its path, or -1.
func parent(files []*file, i int) int {
	f, forked := files[i], false
	if i > 0 && f.forgets(files[i-1]) {
		for j, earlier := range slices.Backward(files[:i]) {
			if earlier.To.Index != 0 && earlier.To.Bytes == f.From.Bytes {
				return j
			}
		}
	}
	for j := i - 1; j >= 0 && f.Continues; j-- {
		switch end := &files[j].To; {
		case forked && *end == f.From:
			return j
		case !forked && end.Position == f.From.Position:
			return i - 1
		case end.Index != 0: // an unreadable header is no evidence of a fork
			forked = true
		}
	}
	return i - 1
}

// forgets reports whether f is a base after a gap, whose follower lacked entries of the previous file. Such a base
// continues no position, but has the count of bytes of the follower's last file.
func (f *file) forgets(previous *file) bool {
	return !f.Continues && f.From.Index != 0 && f.From.Bytes < previous.To.Bytes
}

// withoutRecoveredJournals omits each journal that a restarted follower has replaced with the next file.
func (a *Archive) withoutRecoveredJournals(files []*file) (kept []*file) {
	for i, f := range files {
		if f.ext != journalExt || i == len(files)-1 || !a.replaces(files[i+1], f) {
			kept = append(kept, f)
		}
	}
	return kept
}

// replaces reports whether a segment has all usable batches of a journal.
func (a *Archive) replaces(segment, journal *file) bool {
	if segment.isBase() || journal.From.Index == 0 || segment.From != journal.From {
		return false
	}
	return journal.To == journal.From || a.eachBatch(segment, func(b *batch) error {
		if b.end == journal.To {
			return errStop
		}
		return nil
	}) == errStop
}

// withBranches returns all histories, each preceded by its branches.
func (a *Archive) withBranches() (all []*History) {
	for _, h := range a.Histories {
		all = append(append(all, h.branches...), h)
	}
	return all
}

// checkOneLine returns an error if the archive has files from both before and after a revert of the follower's disk.
func (a *Archive) checkOneLine() error {
	var found []string
	for _, h := range a.Histories {
		found = append(found, h.branchWarnings()...)
		if newest := last(a.Histories); h.outlasts(newest) {
			found = append(found, fmt.Sprintf("the follower returned to history %s after history %s, as after a revert of its disk", h.ID, newest.ID))
		}
	}
	if found == nil {
		return nil
	}
	return fmt.Errorf("the archive joins two branches:\n  %s\nKeep this copy for the abandoned files, and copy the follower's directory to a new destination", strings.Join(found, "\n  "))
}

// outlasts reports whether h has a later file than other.
func (h *History) outlasts(other *History) bool {
	return last(h.files).ID.Number > last(other.files).ID.Number
}

// branchWarnings describes the branches of a history.
func (h *History) branchWarnings() (list []string) {
	for _, b := range h.branches {
		end := last(b.files).To
		list = append(list, fmt.Sprintf("the follower of history %s went back to an earlier file, as after a revert of its disk. The abandoned files reach revision %d (%v): to read them, pass --history %s",
			h.ID, end.Revision, end.Received, b.ID))
	}
	return list
}
