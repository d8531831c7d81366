package operator

import (
	"slices"
	"time"
)

// The checks in this file derive the expected service from the graph of who can dial whom.

// serviceWithin is the time after a change of the network by which the members must serve. It covers the
// read timeout, a request to a relay that hangs, and an election.
const serviceWithin = 15 * time.Second

// dials reports whether m's process can open a connection to another machine's listed address.
func (m *machine) dials(other *machine) bool {
	return m != other && m.process != nil && other.process != nil && m.canDial(other) && !other.moved && other.original == nil
}

func (m *machine) adjacent(other *machine) bool { return m.dials(other) || other.dials(m) }

// near reports whether two machines are at most two hops apart in a group.
func (m *machine) near(other *machine, group []*machine) bool {
	return m == other || m.adjacent(other) ||
		!m.w.sequence.noRelay && slices.ContainsFunc(group, func(via *machine) bool { return m.adjacent(via) && via.adjacent(other) })
}

// founders lists the machines of the start state's members.
func (w *world) founders() []*machine { return w.machines[:w.sequence.members] }

// noteTakeover allows a copy to replace its original, if the original has no link with any peer. Nobody can
// tell that case from a move. Afterwards either process may be the one that counts.
func (w *world) noteTakeover() {
	original := w.machines[len(w.machines)-1].original
	if original != nil && !slices.ContainsFunc(w.founders(), original.adjacent) {
		w.suspect[original.volume.Incarnation] = true
	}
}

// counted lists the members that must count, and marks their processes for as long as they run. A process
// counts once a peer could dial it, or once it could ask all other members, provided that those count or
// that all their addresses refuse connections.
func (w *world) counted() (group []*machine) {
	running := slices.DeleteFunc(slices.Clone(w.founders()), func(m *machine) bool {
		return m.process == nil || w.suspect[m.volume.Incarnation]
	})
	vacant := func(m *machine) bool {
		return m.moved && !slices.ContainsFunc(running, func(o *machine) bool { return !o.canDial(m) })
	}
	for range running {
		for _, m := range running {
			asked := len(running) == len(w.founders()) && w.machines[len(w.machines)-1].original == nil &&
				!slices.ContainsFunc(running, func(o *machine) bool {
					return !m.near(o, running) || o != m && !o.process.counts && !(vacant(m) && vacant(o))
				})
			m.process.counts = m.process.counts || m.vouched || asked || slices.ContainsFunc(running, func(o *machine) bool { return o.dials(m) })
		}
	}
	return slices.DeleteFunc(running, func(m *machine) bool { return !m.process.counts })
}

// connectedTo returns the machines of a group that a path joins with m.
func (m *machine) connectedTo(group []*machine) []*machine {
	found := []*machine{m}
	for i := 0; i < len(found); i++ {
		for _, o := range group {
			if found[i].adjacent(o) && !slices.Contains(found, o) {
				found = append(found, o)
			}
		}
	}
	return found
}

// checkNetwork keeps clients busy for serviceWithin. If a majority of the members that count is connected,
// there must then be a leader, and each of those members within two hops of the leader must serve.
func (w *world) checkNetwork(step) {
	for end := w.now + serviceWithin; w.now < end; w.runFor(3 * time.Second) {
		w.put(step{})
	}
	w.probe()
	group := w.counted()
	if !slices.ContainsFunc(group, func(m *machine) bool { return 2*len(m.connectedTo(group)) > len(w.founders()) }) {
		return
	}
	running := w.running()
	i := slices.IndexFunc(running, func(p *process) bool { return p.serves && p.Replica.Core.Status().Leader == p.Config.Member })
	if i < 0 {
		w.fail(disconnected, "a majority is connected, but no leader serves after %v", serviceWithin)
	}
	for _, m := range group {
		if leader := running[i].machine; m.near(leader, group) && !m.serving() {
			w.fail(disconnected, "%v is within two hops of leader %v, but does not serve after %v", m, leader, serviceWithin)
		}
	}
}
