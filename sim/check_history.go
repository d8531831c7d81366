package sim

import (
	"path"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

const (
	checkLastCopy   = "H1 no automatic step destroys data that may be unique"
	checkOneHistory = "H2 one lineage, one history"
)

const setAsideDir = dataDir + "/set-aside"

// checkKept is H1 for each disk operation of a member: a file that was set aside is never
// changed, replaced or removed.
func (n *Node) checkKept(op disk.Op) {
	if op.Kind == disk.OpRename && strings.HasPrefix(op.NewName, setAsideDir) {
		op.Name = op.NewName
	}
	if len(n.setAside) > 0 && op.Kind.Changes() && op.Kind != disk.OpSync && slices.Contains(n.setAside, op.Name) {
		n.w.unsafe(checkLastCopy, uint8(n.id), "%v changes a file that was set aside", op)
	}
}

// dataFiles lists the WAL segments and snapshots in a directory, relative to it.
func dataFiles(fs *disk.Mem, dir string) (files []string) {
	for _, sub := range []string{"", path.Base(snapDir)} {
		names, _ := fs.List(path.Join(dir, sub)) // a missing directory has no files
		for _, name := range names {
			if ext := path.Ext(name); ext == ".wal" || ext == ".snap" {
				files = append(files, path.Join(sub, name))
			}
		}
	}
	return files
}

// noteFiles records the durable data files of a waiting member.
func (n *Node) noteFiles() {
	n.fs.SetInjector(nil) // the check's operations are not the member's
	defer n.attachInjector()
	volatile := n.fs.Volatile()
	n.waitedWith = slices.DeleteFunc(dataFiles(n.fs, dataDir), func(file string) bool { return slices.Contains(volatile, path.Join(dataDir, file)) })
}

// checkSetAside is H1 for a member that has rejoined: the files that it held while it waited
// are all set aside. A member can't know which of them hold the last copy of a write.
func (n *Node) checkSetAside(held []string) {
	fs := n.fs.Clone()
	dirs, _ := fs.List(setAsideDir) // missing if the disk was empty
	for _, dir := range dirs {
		for _, file := range dataFiles(fs, path.Join(setAsideDir, dir)) {
			if name := path.Join(setAsideDir, dir, file); !slices.Contains(n.setAside, name) {
				n.setAside = append(n.setAside, name)
				held = slices.DeleteFunc(held, func(h string) bool { return h == file })
				n.w.count.add("files set aside")
			}
		}
	}
	if len(held) > 0 {
		n.w.unsafe(checkLastCopy, uint8(n.id), "n%d rejoined without setting aside %v", n.id, held)
	}
}

// checkRewritten is H1 for a log that a repair or --force-new-cluster has changed: the term,
// the vote and all committed entries are still there.
func (n *Node) checkRewritten(found raft.Status) {
	if !n.shadow.keeps(found) {
		n.w.unsafe("S1 recovery finds what was synced", uint8(n.id), "term %d vote %v, synced was %s", found.Term, found.Vote, n.shadow.text())
	}
	for i := range n.w.oracle.log {
		id := raft.EntryID{Index: raft.Index(i + 1), Term: n.w.oracle.log[i].term}
		if id.Index >= found.First && n.shadow.holds(id) && !holdsEntry(raftOf(n.rep), id) {
			n.w.unsafe(checkLastCopy, uint8(n.id), "n%d dropped the committed entry %v during its start", n.id, id)
		}
	}
}

// checkRefusal is H2 for connections. An unavoidable fork ends the run, so all members of
// a run have one history, and a member refuses only removed peers and replaced disks.
func (n *Node) checkRefusal(peer *Node, refusal *transport.Refusal) {
	switch {
	case refusal.Code == transport.RefusedRemoved:
		n.w.count.add("removed members refused")
	case len(peer.disks.lost) > 0 && refusal.Code == transport.RefusedIncarnation:
		n.w.count.add("replaced disks refused")
	case n.predatesForce() || peer.predatesForce():
	default:
		n.w.unsafe(checkOneHistory, uint8(n.id), "n%d refuses n%d: %s", n.id, peer.id, refusal.Reason)
	}
}

// checkConflict is H2 for messages: no leader contradicts a member's committed entries.
func (n *Node) checkConflict(ev *raft.Event) {
	if ev.Kind == raft.EventConflict {
		n.w.unsafe(checkOneHistory, uint8(n.id), "n%d halts: %v", n.id, ev)
	}
}

// checkLineage is H2 for committed configurations: only an operator replaces a lineage.
func (o *oracle) checkLineage(n *Node, e *raft.Entry, next raft.Configuration) {
	switch before := o.config.Lineage; {
	case before == next.Lineage:
	case before.ID == 0 || o.w.forcedAt(e, &next):
		o.w.count.add("lineages begun")
	default:
		o.w.unsafe(checkOneHistory, uint8(n.id), "lineage %+v replaces %+v at %v", next.Lineage, before, e.ID())
	}
}
