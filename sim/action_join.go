package sim

// Members that are added and don't get on.
var joinVerbs = []verb{
	{"absent", []param{pTarget}, doAbsent, "the machine of a member that is to be added won't be started then, only by start"},
	{"inherit", []param{pTarget, pPeer}, doInherit,
		"the machine of a member that is absent starts with the disk of a removed one, the second: its process has to end by itself"},
}

func doAbsent(w *World, a *Action) bool {
	if !w.newMachine(a.Who.ID) {
		return false
	}
	w.node(a.Who.ID).absent = true
	return true
}

// doInherit starts a process with the identity that its disk has, at the new member's
// address: what an operator gets who forgets to empty a used directory.
func doInherit(w *World, a *Action) bool {
	n, former := w.target(a.Who), w.target(a.Peer)
	if n == nil || !n.absent || !former.leftADisk() {
		return false
	}
	former.returns(n.at.own)
	w.count.add("joiners with a removed member's disk")
	return true
}

// returns starts a removed member on its old disk, as if nobody knew of the removal: it has
// to learn of it, and end.
func (n *Node) returns(address string) {
	n.removed, n.staysOn, n.at.own = false, true, address
	n.start()
	n.w.count.add("removed members started again")
}

// leftADisk reports whether this is a removed member whose disk is as it was when its
// machine was switched off.
func (n *Node) leftADisk() bool {
	if n == nil || !n.removed || n.abandoned || n.up || n.damaged || n.life == 0 {
		return false
	}
	_, listed := n.w.oracle.config.Find(n.id)
	return !listed
}

// joinsLate lets an absent member begin, if it is still listed.
func (n *Node) joinsLate() bool {
	if _, listed := n.w.oracle.config.Find(n.id); !n.absent || !listed {
		return false
	}
	n.absent = false
	return true
}
