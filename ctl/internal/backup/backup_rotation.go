package backup

import (
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdfast-db/holdfast/internal/disk/durable"
	"github.com/holdfast-db/holdfast/member/feed"
	"github.com/holdfast-db/holdfast/server/offline/interchange"
)

// Rotation removes a backup only if the next confirmed backup with the same cluster ID and lineage continues it. A
// revert of the disks keeps both IDs, and so does a restore of etcd. Three more signs therefore count as a break:
// a lower revision, a log that has left the backup's position (logCheck), and contents that contradict each other.

// Reasons why rotation keeps a backup beyond --keep.
const (
	keptOtherHistory   = "other-history"
	keptUnknownHistory = "unknown-history"
	keptHigherRevision = "higher-revision"
	keptDiverged       = "diverged"
	keptUnreadable     = "unreadable"
)

type protectedBackup struct {
	Name   string `json:"name"`
	Reason string `json:"reason"`
}

// rotate records the new backup, which has been verified, and only then removes superseded backups.
func (r *backupResult) rotate(keep int, check logCheck) error {
	dir, name := filepath.Dir(r.File), filepath.Base(r.File)
	x, err := loadBackupIndex(dir, name)
	if err != nil {
		return err
	}
	var remove []string
	added := indexEntry{backupRecord: backupRecord{Name: name, History: r.History, Revision: r.Revision}, MayBeStale: r.MayBeStale, verified: true}
	if last := len(x.Backups) - 1; r.MayBeStale && last >= 0 && r.useInstead(x.Backups[last].backupRecord) {
		remove = []string{name} // an outage must neither fill the disk with copies, nor make old data the newest file
	} else {
		r.DivergedFrom = x.add(added, check)
	}
	r.compareWithPrevious(x.Backups)
	if err := x.save(); err != nil {
		return err
	}
	if r.FromMemory || r.MayBeStale {
		keep = 0 // copies of one frozen state must not displace the older backups
	}
	r.Removed, r.Protected = x.expired(keep)
	for _, old := range append(remove, r.Removed...) {
		if err := os.Remove(x.path(old)); err != nil {
			return err
		}
	}
	r.Kept, r.Unindexed, r.indexDamage = len(x.Backups)+len(x.unreadable)-len(r.Removed), x.adopted, x.damage
	return durable.SyncName(r.File)
}

// useInstead makes r describe the previous backup, if that file is intact and the new backup adds nothing to it. After a
// compaction the files can't prove that. The IDs then suffice, as long as the member's disk has the data too.
func (r *backupResult) useInstead(previous backupRecord) bool {
	if r.ForeignTo(previous.History) || r.Revision > previous.Revision {
		return false
	}
	path := filepath.Join(filepath.Dir(r.File), previous.Name)
	found, err := interchange.Verify(path)
	if err != nil {
		return false
	}
	needsProof := r.FromMemory || r.History != previous.History
	s, err := compareFiles(r.File, path)
	if err != nil || s == contradicts || needsProof && s != contains {
		return false
	}
	r.SourceRevision = r.Revision
	r.File = path
	r.Bytes = found.Bytes
	r.Revision = found.Revision
	r.Versions = found.Versions
	r.NewerEndpoints = slices.DeleteFunc(r.NewerEndpoints, func(n newerEndpoint) bool { return n.Revision <= r.Revision })
	return true
}

// add appends the new backup. It returns the last of the backups from which the new backup has diverged, or nil.
func (x *backupIndex) add(added indexEntry, check logCheck) (diverged *backupRecord) {
	x.Backups = append(x.Backups, added)
	open := slices.DeleteFunc(x.predecessors(len(x.Backups)-1), func(b *indexEntry) bool { return b.Protected != "" })
	x.checkLog(check)
	x.markBreaks()
	for _, b := range open {
		if b.Protected == keptDiverged {
			diverged = &b.backupRecord
		}
	}
	return diverged
}

// compareWithPrevious records how the last of the backups differs from the backup before it. A fall of the revision
// also counts since the last confirmed backup.
func (r *backupResult) compareWithPrevious(backups []indexEntry) {
	if len(backups) < 2 {
		return
	}
	earlier := backups[:len(backups)-1]
	if previous := &earlier[len(earlier)-1].backupRecord; r.ForeignTo(previous.History) {
		r.HistoryChangedFrom = previous
	}
	for _, b := range slices.Backward(earlier) {
		if b.Revision > r.Revision {
			r.WentBackFrom = &b.backupRecord
		}
		if r.WentBackFrom != nil || !b.MayBeStale {
			return
		}
	}
}

// checkLog checks the last recorded position since the last known break, and records the new backup's position.
// The backups after that position have none, so a break may follow any of them.
func (x *backupIndex) checkLog(check logCheck) {
	added := &x.Backups[len(x.Backups)-1]
	var open []*indexEntry
	var earlier feed.Position
	for i := range slices.Backward(x.Backups[:len(x.Backups)-1]) {
		b := &x.Backups[i]
		if b.History != added.History || b.MayBeStale && b.Protected != "" {
			continue
		}
		if b.Protected != "" || earlier != (feed.Position{}) {
			break
		}
		open, earlier = append(open, b), b.Position
	}
	diverged, now := check(earlier)
	added.Position = now
	for _, b := range open {
		if diverged && b.Revision <= added.Revision { // markBreaks has a more specific reason for the others
			b.Protected = keptDiverged
		} else if diverged {
			b.Protected = keptHigherRevision
		}
	}
}

// markBreaks protects each backup that its successor doesn't continue.
func (x *backupIndex) markBreaks() {
	for i := range x.Backups {
		switch b, next := &x.Backups[i], x.successor(i); {
		case b.Protected != "":
		case next == nil && b.Cluster == "":
			b.Protected = keptUnknownHistory
		case next == nil, next.Name == b.ContinuedBy:
		case next.Revision < b.Revision:
			b.Protected = keptHigherRevision
		default:
			x.compareContents(b, next)
		}
	}
}

// compareContents requires proof if the IDs are unknown, and otherwise only the absence of a contradiction.
func (x *backupIndex) compareContents(b, next *indexEntry) {
	s := mayContinue
	err := errors.Join(x.verify(b), x.verify(next))
	if err == nil {
		s, err = compareFiles(x.path(b.Name), x.path(next.Name))
	}
	switch {
	case errors.Is(err, interchange.ErrBadFile) && b.Cluster != "":
		// The file may have been encrypted in place, like every other, so the index alone decides.
	case err != nil:
		b.unreadable = true
	case b.Cluster == "" && s != contains:
		b.Protected = keptUnknownHistory
	case s == contradicts:
		b.Protected = keptDiverged
	default:
		b.ContinuedBy = next.Name
	}
}

func (x *backupIndex) verify(b *indexEntry) (err error) {
	if !b.verified {
		_, err = interchange.Verify(x.path(b.Name))
		b.verified = err == nil
	}
	return err
}

// expired divides the backups before the newest keep (0: all) into those that a later backup of
// the same history supersedes, and those that must stay.
func (x *backupIndex) expired(keep int) (remove []string, protected []protectedBackup) {
	for i := 0; keep > 0 && i < len(x.Backups)-keep; i++ {
		switch b := x.Backups[i]; {
		case b.Protected != "":
			protected = append(protected, protectedBackup{b.Name, b.Protected})
		case b.unreadable:
			protected = append(protected, protectedBackup{b.Name, keptUnreadable})
		case x.successor(i) == nil:
			protected = append(protected, protectedBackup{b.Name, keptOtherHistory})
		default:
			remove = append(remove, b.Name)
		}
	}
	return remove, append(protected, x.unreadable...)
}
