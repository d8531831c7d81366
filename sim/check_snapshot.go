package sim

import (
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
)

// snapshotOrigin distinguishes the two snapshots that a member can store at the same time.
type snapshotOrigin uint8

const (
	snapshotWritten snapshotOrigin = iota
	snapshotReceived
)

func (o snapshotOrigin) String() string { return [...]string{"written", "received"}[o] }

// noteSnapshotName records that a snapshot got its final name, which need not be durable
// until the member reports the snapshot.
func (d *diskState) noteSnapshotName(old, name string) {
	origin := snapshotWritten
	if strings.HasSuffix(old, ".part") {
		origin = snapshotReceived
	}
	d.unreported[origin] = name
}

// checkSnapshots is a part of S1: a member that reports a snapshot as written,
// or received, has it for good. No power loss takes the file or its name away
// any more, so that the log may drop what the snapshot holds.
func (n *Node) checkSnapshots(origin snapshotOrigin) {
	n.disk.unreported[origin] = ""
	if n.damaged || n.disk.errors > 0 {
		return // its disk loses writes that it has acknowledged, or has returned an error
	}
	for _, name := range n.fs.Volatile() {
		if strings.HasSuffix(name, ".snap") && !slices.Contains(n.disk.unreported[:], name) {
			n.w.unsafe("S1 a reported snapshot is durable", uint8(n.id), "a snapshot was %v, and a power loss could still take %s", origin, name)
		}
	}
	n.w.count.add("snapshots compared with the disk")
}

// checkCut is the other half: the log drops what a snapshot holds only when the
// member's own log reaches the snapshot's end durably. A member applies what a
// quorum holds, so its snapshots can be ahead of its disk.
func (n *Node) checkCut(events []replica.Event) {
	for _, ev := range events {
		meta := replica.CompactOf(ev)
		if meta == nil {
			continue
		}
		if n.cutFor = meta.Last; !n.damaged && !n.shadow.holds(meta.Last) {
			n.w.unsafe("S1 the log is cut below what is durable", uint8(n.id), "for a snapshot at %v, while the log is durable up to %v", meta.Last, n.shadow.end())
		}
	}
}

// noteUnread follows what the core learns of snapshots: which can't be read,
// and that another one is written, perhaps in its place.
func (n *Node) noteUnread(batch []replica.Event) {
	for _, ev := range batch {
		switch ev := ev.(type) {
		case replica.SnapshotSentEvent:
			if ev.Unreadable {
				n.unread = ev.Last
			}
		case replica.JobDoneEvent:
			if ev.Job.Name == "snapshot" && ev.Err == nil {
				n.unread = raft.EntryID{}
			}
		}
	}
}

// checkOffers is a part of V1: a member that needs a snapshot would be offered
// an unreadable one for ever. Another one is written instead.
func (n *Node) checkOffers(orders []replica.SnapshotOrder) {
	for _, o := range orders {
		if o.Last == n.unread {
			n.w.fail(Stuck, "V1 an unreadable snapshot is not offered again", uint8(n.id), "snapshot %v, to n%v", o.Last, o.To)
		}
	}
}
