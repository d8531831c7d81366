package sim

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// run is a range of entries.
type run struct{ first, last raft.Index }

func (r run) meets(o run) bool { return r.first <= o.last && o.first <= r.last }

// scatteredDamage takes the power from all machines and damages the logs of all voters, each
// at other entries. That is more than the damage budget, but each entry stays intact on all
// other disks: nothing may be lost, and members mend their logs from each other.
func (f *faultPlanner) scatteredDamage() bool {
	voters := f.soundVoters()
	if len(voters) < 3 {
		return false
	}
	for _, n := range voters {
		f.w.perform(Action{Verb: "crash", Who: byID(n.id), For: f.outage()})
	}
	from := raft.Index(0) // all logs hold what was committed from here on
	batches := make([][]run, len(voters))
	for i, n := range voters {
		var first raft.Index
		batches[i], first = n.payloads()
		from = max(from, first)
	}
	var taken []run
	for k, n := range voters {
		spots := batches[k]
		for _, i := range f.d.Perm(len(spots)) {
			if spots[i].first < from || slices.ContainsFunc(taken, spots[i].meets) || !f.w.heldByAll(voters, spots[i].last) {
				continue
			}
			if f.w.perform(Action{Verb: "rot", Who: byID(n.id), Word: "payload", How: "bit", Count: int64(i), Scattered: true}) {
				taken = append(taken, spots[i])
			}
			break
		}
	}
	if len(taken) > len(voters)/2 {
		f.w.count.add("damage on most disks at once")
	}
	return len(taken) > 0
}

// soundVoters returns the voters if all of them are up and none has a damaged disk.
func (f *faultPlanner) soundVoters() (voters []*Node) {
	if !f.noChangePending() {
		return nil
	}
	for _, m := range f.w.oracle.config.Members {
		n := f.w.node(m.ID)
		if n.damaged || n.outForGood() || !n.up || n.armed() || len(n.disk.troubles) > 0 {
			return nil
		}
		if m.Voter {
			voters = append(voters, n)
		}
	}
	return voters
}

// payloads lists the entries of the batches that rot can strike, in the order of
// spots("payload"), and returns where the log starts.
func (n *Node) payloads() (list []run, first raft.Index) {
	fs, report, ok := n.proven()
	if !ok {
		return nil, 0
	}
	err := wal.Cat(fs, dataDir, func(r wal.BatchRow) error {
		end := wal.Pos{Seq: r.At.Seq, Block: r.At.Block + uint32(r.Bytes/4096)}
		if _, ok := batchSpot("payload", &r); ok && !r.Gap && !report.Proven.Before(end) {
			list = append(list, run{r.Entries[0].ID.Index, r.Entries[len(r.Entries)-1].ID.Index})
		}
		return nil
	})
	if err != nil {
		return nil, 0
	}
	return list, report.First.Index
}

// heldByAll reports whether an entry is committed, and durable on each of these members.
func (w *World) heldByAll(members []*Node, i raft.Index) bool {
	if int(i) > len(w.oracle.log) {
		return false
	}
	id := raft.EntryID{Index: i, Term: w.oracle.log[i-1].term}
	return !slices.ContainsFunc(members, func(n *Node) bool { return !n.shadow.holds(id) })
}
