package sim

import "github.com/holdfast-db/holdfast/raft"

// A majority that is lost for good: operators make a cluster of one survivor.
var aloneVerbs = []verb{
	{"stand-alone", []param{pTarget}, doStandAlone,
		"all other machines are switched off for good, and the member starts as the only one (--force-new-cluster); done only if it has all that was acknowledged"},
}

// doStandAlone is done only if the survivor's disk holds everything that is committed,
// and has seen every term: a write that it hadn't received would be lost, as the
// documentation says, and the one log that all checks rest on would end there.
func doStandAlone(w *World, a *Action) bool {
	n := w.target(a.Who)
	if n == nil || n.life == 0 || n.force == forceAsked || !w.survives(n) {
		return false
	}
	w.changeAskedAt = w.now
	for _, o := range w.nodes {
		if o != n && o.life > 0 {
			o.removed, o.abandoned = true, true
			o.kill()
		}
	}
	n.kill()
	n.repairDisk()            // operators see to that first
	if n.force == forceLeft { // the flag acts again only after a start without it
		n.force = forceUnset
		n.start()
	}
	n.force = forceAsked
	n.start()
	return true
}

// forceFlag is the state of a member's --force-new-cluster.
type forceFlag uint8

const (
	forceUnset forceFlag = iota
	forceAsked
	forceLeft // the operator has not removed the flag, which must not act again
)

// survives reports whether a member can go on without the others and lose nothing.
func (w *World) survives(n *Node) bool {
	m, listed := w.oracle.config.Find(n.id)
	if !listed || !m.Voter || n.damaged || n.broken || n.removed || len(w.oracle.log) == 0 || w.oracle.config.Joint() {
		return false
	}
	last := len(w.oracle.log)
	if !n.shadow.holds(raft.EntryID{Index: raft.Index(last), Term: w.oracle.log[last-1].term}) || n.shadow.hard.Term < w.elected.opened {
		return false
	}
	_, knows := n.config0.Find(n.id)
	return knows && len(n.config0.Members) > 1 && !n.config0.Joint()
}

// forced follows a start that has carried out --force-new-cluster.
func (n *Node) forced(found raft.Status) {
	w := n.w
	if len(found.Config.Config.Members) != 1 {
		w.fail(Crashed, "V1 a survivor goes on alone", uint8(n.id), "n%d starts in %v", n.id, found.Config.Config)
	}
	n.checkRewritten(found)
	n.adoptShadow(found)
	n.force, w.aloneAt = forceLeft, found.Config.At
	w.elected.opened = max(w.elected.opened, found.Term)
	w.count.add("clusters made of a survivor")
}

// forcedAt reports whether an operator asked for a configuration entry. A start that crashes
// while it forces may leave more than one such entry.
func (w *World) forcedAt(e *raft.Entry, c *raft.Configuration) bool {
	return c.Lineage.Origin == raft.Forced && c.Lineage.Index == e.Index && e.Index <= w.aloneAt.Index
}

// predatesForce reports whether the member's disk is a copy from the lineage before
// --force-new-cluster. Only an operator may replace such data.
func (n *Node) predatesForce() bool { return n.oldDisk != nil && n.oldDisk.aloneAt != n.w.aloneAt }
