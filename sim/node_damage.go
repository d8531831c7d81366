package sim

import (
	"path"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/wal"
)

// nodeDamage injects damage into one machine's disk and memory, and remembers that damage until it is repaired.
type nodeDamage struct {
	n *Node

	present    bool    // the disk has lost or corrupted data
	ever       bool    // the disk was damaged at some time; harmless damage may remain
	scattered  bool    // every damaged entry is intact on the other members' disks
	unseen     bool    // the damage began during the current start, which may already have read the disk
	stampLost  bool    // the scattered damage may include a term's first entry
	rotten     *rotten // set if the disk's only damage is for the scrubber to find
	repairedAt int64   // when a scrub last left the disk intact, µs

	oldCopy *diskCopy // a saved earlier state of the disk, or nil
	oldDisk *oldDisk  // set if the disk was reverted to such a copy
	memory  memory
}

// markRepaired stops counting the member's disk as damaged, unless the disk has lost writes, an active
// fault will lose some, or the state is corrupt. The simulator limits the number of disks that are damaged at a time, so it may
// then damage another disk.
func (dm *nodeDamage) markRepaired() {
	n := dm.n
	dm.scattered = false
	dm.stampLost = false
	dm.rotten = nil
	dm.present = dm.memory != memorySound ||
		n.checker.hasLostState() || slices.ContainsFunc(n.disk.troubles, func(t *trouble) bool { return t.lost && (t.left > 0 || n.disk.errors > 0) })
}

// rotten tracks injected corruption in a cold file: a snapshot, or a WAL segment that is no longer
// written. A running member reads such a file only during its periodic checksum verification
// (scrubbing).
type rotten struct {
	passes   int64 // the number of completed scrub passes after which the disk is checked
	failures int   // the number of checks that have found the disk still damaged
}

// markRotten records that the simulator has corrupted a file. If the file is a snapshot or an old WAL
// segment, and the disk has no other damage, the member's background verification must find and repair
// the damage (see checkScrubbed).
func (dm *nodeDamage) markRotten(file string) {
	alone := !dm.present
	dm.markDamaged()
	if alone && dm.n.up && dm.n.w.plan.Replica.ScrubTicks > 0 && dm.cold()(file) {
		dm.rotten = &rotten{}
		dm.awaitPass()
	}
}

// awaitPass postpones checkScrubbed until the member has started and completed a new verification pass over its
// files. The pass in progress doesn't count, because it may have read the file before the damage occurred.
func (dm *nodeDamage) awaitPass() { dm.rotten.passes = dm.n.rep.Log.Scrubbed().Passes + 2 }

// cold returns a function that reports whether a file is a snapshot, or a WAL segment other than the newest.
func (dm *nodeDamage) cold() func(file string) bool {
	rows, err := wal.List(dm.n.fs.Clone(), dataDir)
	newest := lastSegment(rows)
	return func(file string) bool {
		return strings.HasSuffix(file, ".snap") || err == nil && strings.HasSuffix(file, ".wal") && path.Base(file) != newest
	}
}
