package offline

import (
	"path/filepath"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/server/offline/datadir"
	"github.com/holdfast-db/holdfast/server/offline/setaside"
	"github.com/holdfast-db/holdfast/wal"
)

// A restored cluster must continue above every revision that clients have seen, or their watches
// would silently miss writes. Two sources bound those revisions: a member's earlier data, and the
// clock, which also covers earlier restores that no remaining disk shows.
//
// All members must store the same content, so each member stores its bound separately, as the
// revision floor of its initial configuration. The first leader commits the highest floor among
// its own, its peers' and its clock reading.

var revisionEpoch = time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)

const (
	// revisionsPerSecond is the rate of the clock reading. Lua clients keep only 14 digits, so
	// revisions must stay below 10^14.
	revisionsPerSecond = 25_000
	// clockReadingMax is the reading in the year 2140. A later date is treated as a wrong clock.
	clockReadingMax = 9e13
	// clockReadingMin separates clock readings from revisions that only writes have produced.
	clockReadingMin = 1e11
	// revisionMargin covers the writes that a backup or a disk has missed.
	revisionMargin = 1e9
)

// RevisionFloor converts the time to a revision. It returns 1 if the clock is implausible.
func RevisionFloor(now time.Time) int64 {
	reading := (now.UnixMicro() - revisionEpoch.UnixMicro()) / (1e6 / revisionsPerSecond)
	if reading < 1 || reading > clockReadingMax {
		return 1
	}
	return reading
}

// floorAbove returns a revision floor that exceeds an earlier revision. It prefers the clock
// reading, because a later restore onto empty disks exceeds only revisions below the clock.
func floorAbove(earlier int64, now time.Time) int64 {
	if reading := RevisionFloor(now); reading > earlier {
		return reading
	}
	return earlier + revisionMargin
}

// recoveryRaise is the number of revisions that restore and recover skip on the disk, before any
// leader runs. A revision that is a clock reading already must not get ahead of the clock.
func recoveryRaise(revision int64) int64 {
	if revision >= clockReadingMin {
		return 1
	}
	return revisionMargin
}

// setAsideRevision returns the highest revision that a member's set-aside data shows, or 0.
func setAsideRevision(fs disk.FS, p datadir.Place) (highest int64) {
	copies, _ := setaside.List(p.Files, p.WAL) // unreadable data shows no revision
	for _, c := range copies {
		old := datadir.Place{Files: filepath.Join(p.Files, c.Name), WAL: filepath.Join(p.WAL, c.Name)}
		highest = max(highest, dataRevision(fs, old), storedFloor(fs, old))
	}
	return highest
}

// dataRevision ignores errors, because damaged data must not prevent a restore.
func dataRevision(fs disk.FS, p datadir.Place) int64 {
	found, err := replica.Salvage(fs, p.Files, p.WAL)
	if err != nil {
		found, err = replica.SalvageSnapshot(fs, p.Files)
	}
	if err != nil {
		return 0
	}
	return found.Revision
}

// storedFloor returns the floor of an earlier restore. The floor exceeds the data's revision if
// the member has not started since, or if the entry that raised the revision is damaged.
func storedFloor(fs disk.FS, p datadir.Place) int64 {
	config, _ := wal.LastKnown(fs, p.WAL)
	return int64(config.Lineage.RevisionFloor)
}
