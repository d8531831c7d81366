package operator

import (
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
)

// intact reports whether a machine has the very disk that a history expects at its address.
func (w *world) intact(m *machine, head *entry) bool {
	row, listed := head.rowAt(m)
	if !listed || !m.enabled || m.volume.damaged || m.volume.interrupted {
		return false
	}
	c := w.contentOf(m.volume)
	return c.last != nil && c.Incarnation == row.Incarnation && !w.suspect[c.Incarnation] &&
		c.last.lineage == head.lineage && head.includes(c.known)
}

// majority returns the intact voters of a history that satisfy a condition, or nil if they are no
// quorum. They must also be a quorum in each uncommitted configuration that one of them holds.
func (w *world) majority(head *entry, counts func(*machine) bool) (group []*machine) {
	for _, m := range w.machines {
		if row, _ := head.rowAt(m); (row.Voter || row.OldVoter) && counts(m) && w.intact(m, head) {
			group = append(group, m)
		}
	}
	present := func(id raft.NodeID) bool {
		return slices.ContainsFunc(group, func(m *machine) bool { return m.volume.Member == uint64(id) })
	}
	blocked := func(m *machine) bool { return !head.includes(m.volume.last) && !m.volume.last.config.Quorum(present) }
	if !head.config.Quorum(present) || slices.ContainsFunc(group, blocked) {
		return nil
	}
	return group
}

// inMajority reports whether a machine belongs to an intact, connected majority of one history.
func (w *world) inMajority(m *machine) bool {
	return slices.ContainsFunc(w.heads, func(head *entry) bool { return slices.Contains(w.majority(head, m.reaches), m) })
}

// quorumWithout reports whether the peers that a log lists have served without p since a given time.
func (w *world) quorumWithout(p *process, last *entry, since time.Duration) bool {
	serves := func(m *machine) bool {
		_, listed := last.rowAt(m)
		return listed && p.reaches(m) && m.serving() && m.process.opened < since
	}
	return slices.ContainsFunc(w.heads, func(head *entry) bool { return head.agrees(last) && w.majority(head, serves) != nil })
}

func (m *machine) serving() bool { return m.process != nil && m.process.serves }

// rivals lists the reachable processes of other histories that list p's address, or did so recently.
func (w *world) rivals(p *process, recently time.Duration) []*process {
	return slices.DeleteFunc(w.running(), func(q *process) bool {
		_, listed := q.volume.known.rowAt(p.machine)
		for e := q.volume.known; !listed && e.committed > w.now-recently; e = e.parent {
			_, listed = e.parent.rowAt(p.machine)
		}
		return !listed || !p.reaches(q.machine) || q.volume.known.agrees(p.volume.known)
	})
}

// lists reports whether p's cluster has a voter at the address of other, with its ID or its name.
func (p *process) lists(other *process) bool {
	return slices.ContainsFunc(p.Replica.Apply.State().Members(), func(m state.Member) bool {
		return !m.Learner && slices.Contains(m.PeerURLs, other.url) && (m.ID == other.volume.Member || m.Name == other.name)
	})
}

// mayStop also allows for the ID at another address, and for a change of members while the response
// to other was in flight.
func (p *process) mayStop(other *process) bool {
	e := p.volume.known
	for e.committed > p.w.now-tick && e.config == e.parent.config {
		e = e.parent
	}
	_, hasID := e.config.Find(other.Config.Member)
	return hasID || p.lists(other) || e.committed > p.w.now-tick
}

func (p *process) soleVoter() bool {
	config := p.volume.last.config
	return config != nil && config.Quorum(func(id raft.NodeID) bool { return uint64(id) == p.volume.Member })
}

// hasJoiner reports whether a future voter of p's cluster is catching up, and runs or may have run while a response was in flight.
func (p *process) hasJoiner() bool {
	return slices.ContainsFunc(p.w.machines, func(m *machine) bool {
		row, _ := p.volume.last.rowAt(m)
		ran := m.process != nil || p.w.disturbed > p.w.now-tick
		return ran && row.Joining && m.volume.Cluster == p.Config.Cluster && m.volume.Member == uint64(row.ID)
	})
}

// votersBeside counts the voters of p's cluster, except for the voter that is listed at the address of other.
func (p *process) votersBeside(other *process) (count int) {
	for _, m := range p.w.machines {
		if row, _ := p.volume.last.rowAt(m); row.Voter && m != other.machine {
			count++
		}
	}
	return count
}

// mustYield reports whether p is a sole voter that the quorum of its rival q must stop. A single disk must stop no cluster.
func (p *process) mustYield(q *process) bool {
	return q.serves && p.soleVoter() && q.votersBeside(p) >= 2 && q.lists(p)
}

// excuseYielded excuses a sole voter that must not serve, even if a recovering rival has stopped that member too early.
func (w *world) excuseYielded(m *machine) {
	if p := m.process; p != nil && !p.serves && w.inMajority(m) && slices.ContainsFunc(w.rivals(p, 0), p.mustYield) {
		w.suspect[m.volume.Incarnation] = true
	}
}

// observeExit verifies that nothing but a live quorum stops a member of a healthy cluster.
func (w *world) observeExit(p *process, err error) {
	if p.Started == nil {
		return
	}
	hasQuorum := func(q *process) bool { // a recent commit counts, because the leader may change while a response is in flight
		return (!q.soleVoter() || q.hasJoiner()) && (q.Replica.Core.Status().Leader != 0 || q.volume.known.committed > w.now-tick)
	}
	if p.soleVoter() && slices.ContainsFunc(w.rivals(p, tick), func(q *process) bool { return hasQuorum(q) && q.mayStop(p) }) {
		w.suspect[p.volume.Incarnation] = true
	}
	if row, _ := p.volume.last.rowAt(p.machine); row.Voter && p.serves && !p.tripped && w.inMajority(p.machine) {
		w.fail(unavailable, "%v serves in an intact majority, and exits: %v", p, err)
	}
}

// overdue returns a failure for the first automatic recovery that the last probe shows to be incomplete.
func (w *world) overdue() *Failure {
	for _, m := range w.machines {
		w.excuseYielded(m)
		if !m.serving() && w.inMajority(m) {
			return failure(unavailable, "%v belongs to an intact, connected majority, and does not serve", m)
		}
		if q := w.servingBesideReverted(m); q != nil && !m.serving() {
			return failure(staysOut, "%v was reverted, and does not serve, although it reaches the serving leader %v", m, q)
		}
	}
	for _, p := range w.running() {
		if p.ready && !p.serves {
			return failure(onlyReady, "%v reports itself ready, and completes no write", p)
		}
		for _, q := range w.rivals(p, 0) {
			if p.serves && p.mustYield(q) && p.root().Name == "" { // with authentication, the rival may be a stranger
				return failure(splitBrain, "%v serves as a sole voter, although the quorum of %v lists it", p, q)
			}
			if q.serves && conflicts(p, q) && !q.alarmed() {
				return failure(noAlarm, "%v has committed entries that conflict with those of %v, which raises no alarm", p, q)
			}
		}
	}
	return nil
}

// conflicts reports whether p, a rival of q, is q's peer in the same lineage. A second process of a member that
// serves in q's history is only a copy.
func conflicts(p, q *process) bool {
	row, _ := q.volume.known.rowAt(p.machine)
	servesAsP := func(other *process) bool {
		return other.serves && other.Config.Member == p.Config.Member && other.volume.known.agrees(q.volume.known)
	}
	return row.ID == p.Config.Member && !slices.ContainsFunc(p.w.running(), servesAsP) && p.volume.known.lineage == q.volume.known.lineage
}

func (p *process) alarmed() bool {
	return slices.ContainsFunc(p.Replica.Apply.State().Alarms(), func(a state.Alarm) bool { return a.Kind == state.AlarmConflict })
}

// checkConditions compares the problems that a member reports to operators with the steps of the sequence. Each of those
// problems needs a step that has changed a disk or an address, or forced a new cluster.
func (p *process) checkConditions() {
	mayCause := func(st step) bool {
		return slices.Contains([]string{"wipe", "revert", "unmount", "swap", "force", "force-unattended", "restore", "recover", "set-aside", "set-aside-killed",
			"add", "misdirect", "clone", "move", "update", "damage-entry", "damage-snapshots",
			"revert-wal", "revert-superblock", "revert-snapshots", "overwrite", "mistype-list", "mistype-token"}, st.verb)
	}
	for _, c := range p.Monitor.Conditions(p.self()) {
		p.w.logf("%v reports %v", p, c)
		p.tell(c.String())
		if !slices.ContainsFunc(p.w.sequence.steps, mayCause) {
			p.w.fail(falseAlarm, "%v reports %v", p, c)
		}
	}
}
