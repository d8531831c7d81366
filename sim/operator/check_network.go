package operator

import (
	"fmt"
	"slices"
	"time"
)

// The checks in this file derive the expected service from the graph of who can dial whom.

// serviceWithin is the time after a change of the network by which the members must serve. It covers the
// read timeout, a request to a relay that hangs, and an election.
const serviceWithin = 15 * time.Second

// dials reports whether m's process can open a connection to another machine's listed address.
func (m *machine) dials(other *machine) bool {
	return m != other && m.process != nil && other.process != nil && m.canDial(other) && m.listsAddressOf(other)
}

func (m *machine) listsAddressOf(other *machine) bool {
	_, listed := m.volume.last.rowAt(other)
	return listed && !other.moved
}

func (m *machine) adjacent(other *machine) bool { return m.dials(other) || other.dials(m) }

// near reports whether two machines are at most two hops apart in a group.
func (m *machine) near(other *machine, group []*machine) bool {
	return m == other || m.adjacent(other) ||
		!m.w.sequence.noRelay && slices.ContainsFunc(group, func(via *machine) bool { return m.adjacent(via) && via.adjacent(other) })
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

// checkNetwork keeps clients busy for serviceWithin. If a majority of the members is connected, there must then
// be a leader, and each member within two hops of the leader must serve. network_excuses.go has the exceptions.
func (w *world) checkNetwork(step) {
	began := w.now
	missing := w.missingServiceAt(began + serviceWithin)
	if missing != "" && w.disturbed > began { // a process has exited meanwhile, and may have been a relay
		missing = w.missingServiceAt(w.disturbed + serviceWithin)
	}
	if missing != "" {
		w.fail(disconnected, "%s after %v", missing, serviceWithin)
	}
}

// missingServiceAt keeps clients busy until end, and then describes the service that is missing, or returns "".
func (w *world) missingServiceAt(end time.Duration) string {
	for ; w.now < end; w.runFor(3 * time.Second) {
		w.put(step{})
	}
	w.probe()
	members := w.holders()
	group := slices.DeleteFunc(slices.Clone(members), func(m *machine) bool { return m.mayBeRefused(members) })
	for _, m := range group {
		m.process.expected = true
	}
	if !slices.ContainsFunc(group, func(m *machine) bool { return 2*len(m.connectedTo(group)) > len(w.founders()) }) {
		return ""
	}
	running := w.running()
	i := slices.IndexFunc(running, func(p *process) bool { return p.serves && p.Replica.Core.Status().Leader == p.Config.Member })
	if i < 0 {
		return "a majority is connected, but no leader serves"
	}
	for _, m := range group {
		if leader := running[i].machine; m.near(leader, group) && !m.serving() {
			return fmt.Sprintf("%v is within two hops of leader %v, but does not serve", m, leader)
		}
	}
	return ""
}

// checkDisplaced verifies that no copy makes the process that serves as the member exit.
func (p *process) checkDisplaced(err error) {
	if p.published && err != errRemoved && len(p.copies()) > 0 && slices.Contains(p.w.holders(), p.machine) {
		p.w.fail(disconnected, "%v serves beside a copy of its disk, and exits: %v", p, err)
	}
}
