package backup

import (
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdfast-db/holdfast/internal/disk/durable"
	"github.com/holdfast-db/holdfast/internal/member/feed"
	"github.com/holdfast-db/holdfast/server"
)

// Rotation removes a backup only if the next backup with the same cluster ID and lineage continues it. A revert of
// the disks keeps both IDs, and so does a restore of etcd. Three more signs therefore count as a break: a lower
// revision, a log that has left the backup's position (logCheck), and contents that contradict each other.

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
	added := indexEntry{backupRecord: backupRecord{Name: name, History: r.History, Revision: r.Revision}, verified: true}
	if last := len(x.Backups) - 1; r.MayBeStale && last >= 0 && x.covers(&x.Backups[last], added) {
		remove = []string{name} // an outage, during which no backup expires, must not fill the disk with copies
		r.File = x.path(x.Backups[last].Name)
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

// add appends the new backup. It returns the previous backup with the same IDs if the new backup has diverged from it.
func (x *backupIndex) add(added indexEntry, check logCheck) *backupRecord {
	x.Backups = append(x.Backups, added)
	same := x.predecessor(len(x.Backups)-1, added.History)
	wasOpen := same != nil && same.Protected == ""
	x.checkLog(check)
	x.markBreaks()
	if wasOpen && same.Protected == keptDiverged {
		return &same.backupRecord
	}
	return nil
}

// compareWithPrevious records how the last of the backups differs from the backup before it.
func (r *backupResult) compareWithPrevious(backups []indexEntry) {
	if len(backups) < 2 {
		return
	}
	previous := &backups[len(backups)-2].backupRecord
	if r.ForeignTo(previous.History) {
		r.HistoryChangedFrom = previous
	}
	if previous.Revision > r.Revision {
		r.WentBackFrom = previous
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
		if b.History != added.History {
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
	case errors.Is(err, server.ErrBadSnapshot) && b.Cluster != "":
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
		_, err = server.VerifySnapshot(x.path(b.Name))
		b.verified = err == nil
	}
	return err
}

// covers reports whether b is intact, and has all data of the new backup. The bytes of etcd's snapshots differ even
// if the data doesn't.
func (x *backupIndex) covers(b *indexEntry, added indexEntry) bool {
	if b.History != added.History || b.Revision != added.Revision || x.verify(b) != nil {
		return false
	}
	s, err := compareFiles(x.path(added.Name), x.path(b.Name))
	return err == nil && s == contains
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
