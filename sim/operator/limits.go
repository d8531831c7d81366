package operator

import (
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/wal"
)

// Limits tells which of the documented, unavoidable losses a run has met.
type Limits struct {
	// Refounded: empty disks that reached no member with data founded a second cluster.
	Refounded bool
	// Forked: disks that had forgotten entries formed a quorum, and no reachable member knew
	// those entries to be committed.
	Forked bool
	// Truncated: the last holder of a write dropped it, not knowing that it was committed.
	Truncated bool
	// Undetected: a history forked before it had a lineage ID, and the members merged the two
	// sides or raised no alarm; or a member could not tell that its snapshot belongs to another
	// history than its WAL, or that a segment or a peer belongs to the other side of a fork. The run ends at that point.
	Undetected bool
}

// undetectable reports whether a failure is the limit Undetected.
func (w *world) undetectable(f *Failure) bool {
	switch f.Check {
	case merged.name:
		return w.mixedBlindly || w.forkedEarly || w.mayMixForks
	case lastCopy.name:
		return w.droppedBlindly
	}
	return w.mixedBlindly || w.forkedEarly && f.Check == noAlarm.name
}

// mayMixHistories reports whether a volume may lack the evidence that its snapshots and its WAL belong to different
// histories: a lineage has forked, or the WAL or a snapshot precedes the lineage ID.
func (w *world) mayMixHistories(v *volume) bool {
	log, err := wal.OpenSalvage(v.fs, w.logDir())
	w.must(err)
	defer log.Close()
	early := log.Recovered().Snapshot.Config.Config.Lineage.ID == 0
	w.eachSnapshot(v, dataDir, func(r *snapshot.Reader) { early = early || r.Meta().Config.Config.Lineage.ID == 0 })
	return early || w.limits.Forked
}

// lacksStamps reports whether a volume has a WAL that no longer holds the first entry of a term.
func (w *world) lacksStamps(v *volume) bool {
	log, err := wal.OpenSalvage(v.fs, w.logDir())
	if err != nil {
		return false
	}
	defer log.Close()
	rec := log.Recovered()
	return !slices.ContainsFunc(rec.Terms, func(first raft.EntryID) bool { return first.Term > rec.Prev.Term })
}

// couldForget reports whether the operator has enabled a quorum to forget the successors of e:
// an older disk came back, or a disk was wiped and e's configuration has yet to bind a voter.
func (w *world) couldForget(e *entry) bool {
	unbound := func(m raft.Member) bool { return m.Voter && m.Incarnation == 0 }
	return w.reverted || w.wiped && slices.ContainsFunc(e.config.Members, unbound)
}

// witness returns a process that p could have asked at a given time and ever since, and whose
// data satisfies knows. The process runs at the address of a voter in the configuration after e.
func (w *world) witness(p *process, e *entry, at time.Duration, knows func(*process, raft.Member) bool) *process {
	if at < w.rewired+redialPause+2*tick {
		return nil
	}
	for _, q := range w.running() {
		row, _ := e.rowAt(q.machine)
		if q != p && row.Voter && p.reaches(q.machine) && firstContact(p, q) < at && knows(q, row) {
			return q
		}
	}
	return nil
}

// firstContact returns the time by which p has dialled q. A Hello from q makes p dial at once,
// but only if q expects p's member at p's address.
func firstContact(p, q *process) time.Duration {
	ours, _ := q.volume.last.rowAt(p.machine)
	theirs, _ := p.volume.last.rowAt(q.machine)
	if q.opened <= p.opened || ours.ID == p.Config.Member && theirs.ID == q.Config.Member && p.Config.Cluster == q.Config.Cluster {
		return q.opened + 2*dialDelayMax
	}
	return q.opened + p.sockets.Backoff(q.opened) + 2*tick
}

// witnessOf returns a witness that knows an entry to be committed, in that entry's lineage.
func (w *world) witnessOf(p *process, lost *entry, at time.Duration) *process {
	return w.witness(p, p.volume.last, at, func(q *process, row raft.Member) bool {
		c := q.volume
		return c.Member == uint64(row.ID) && c.known.lineage == lost.lineage && c.known.includes(lost) && !strangers(p.volume, c, at)
	})
}

// strangers reports whether nothing showed, at a given time, that an old disk and a newer disk have a common past. Their
// last common entry precedes the lineage ID and records the old disk. The newer log had since replaced every disk that
// this entry records, and every disk that the old log recorded at that time.
func strangers(old, newer *volume, at time.Duration) bool {
	common := old.last
	for common != nil && !newer.last.includes(common) {
		common = common.parent
	}
	if !common.records(old.Incarnation) || common.config.Lineage.ID != 0 {
		return false
	}
	theirs := newer.last.before(at)
	return !common.sharesDisk(theirs) && !old.last.before(at).sharesDisk(theirs)
}

// divergedAt returns when a leader first extended p's log although the log lacked a committed entry.
func (w *world) divergedAt(p *process, lost *entry) time.Duration {
	at := w.now
	for e := p.volume.last; e.depth >= lost.depth && e.created >= lost.committed; e = e.parent {
		at = e.created
	}
	return at
}
