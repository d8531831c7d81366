package sim

import (
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
)

// joinerTicks is how long a leader may keep a joiner that is ready.
const joinerTicks = 10

// checkJoiners is a part of V1: a member that was added to vote, and has caught up,
// becomes a voter soon, whatever becomes of other joiners. It is called after each
// turn of a core, and looks once a tick.
func (n *Node) checkJoiners(node *raft.Node, role raft.Role) {
	if role == raft.Leader && n.joiners && n.joinersSeen != n.ticks[replica.ToCore] {
		s := node.Status()
		term, _ := node.TermAt(s.Commit)
		n.checkWaiting(&s, term == s.Term)
	}
}

// checkWaiting looks at what a leader knows of its joiners. opened: an entry of its
// term is committed, before which it changes no configuration.
func (n *Node) checkWaiting(s *raft.Status, opened bool) {
	now := n.ticks[replica.ToCore]
	led := now == n.joinersSeen+1 // and had joiners, one tick ago
	n.joinersSeen = now
	free := led && opened && s.Config.At.Index <= s.Commit && !s.Config.Config.Joint() && s.Transferee == 0
	for _, p := range s.Progress {
		m, _ := s.Config.Config.Find(p.ID)
		ready := free && m.Joining && m.Incarnation != 0 && p.RecentActive && p.Match >= s.Config.At.Index && p.Match >= s.Persisted-s.Persisted/promotionLag
		switch since := &n.joinerReady[p.ID]; {
		case !ready:
			*since = now
		case now > *since+joinerTicks:
			n.w.fail(Stuck, "V1 a joiner that has caught up becomes a voter", uint8(p.ID), "leader n%d has waited for %d ticks: n%d has the log up to %d of %d, in %v",
				n.id, now-*since, p.ID, p.Match, s.Persisted, s.Config.Config)
		}
	}
}

// noteJoiners counts what became of the members that were to vote, from one committed
// configuration to the next.
func (w *World) noteJoiners(before, next *raft.Configuration) {
	waiting := false // a joiner that was added earlier
	for _, m := range before.Members {
		if !m.Joining {
			continue
		}
		now, listed := next.Find(m.ID)
		switch n := w.node(m.ID); {
		case listed && now.Joining:
			waiting = true
		case listed && now.Voter:
			w.count.add("joiners made voters")
			if waiting {
				w.count.add("joiners made voters before an earlier one")
			}
		case !listed && n.life == 0:
			w.count.add("joiners removed that never started")
		case !listed && int(n.shadow.last()) < len(w.oracle.log)*9/10:
			w.count.add("joiners removed before they caught up")
		}
	}
}
