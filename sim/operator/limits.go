package operator

import (
	"time"

	"github.com/holdfast-db/holdfast/raft"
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
		return c.Member == uint64(row.ID) && c.known.lineage == lost.lineage && c.known.includes(lost)
	})
}

// divergedAt returns when a leader first extended p's log although the log lacked a committed entry.
func (w *world) divergedAt(p *process, lost *entry) time.Duration {
	at := w.now
	for e := p.volume.last; e.depth >= lost.depth && e.created >= lost.committed; e = e.parent {
		at = e.created
	}
	return at
}
