package operator

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
)

// dials is a set of ordered pairs of machines: the first machine dials the second.
type dials uint64

func dial(from, to int) dials { return 1 << (8*(from-1) + to - 1) }

// both is the pair of dials between two machines.
func both(a, b int) dials { return dial(a, b) | dial(b, a) }

func (d dials) has(from, to int) bool { return d&dial(from, to) != 0 }

// String writes "1>2" for one direction, and "1-2" for both.
func (d dials) String() string {
	var pairs []string
	for from := 1; from <= 8; from++ {
		for to := 1; to <= 8; to++ {
			switch {
			case !d.has(from, to):
			case !d.has(to, from):
				pairs = append(pairs, fmt.Sprintf("%d>%d", from, to))
			case from < to:
				pairs = append(pairs, fmt.Sprintf("%d-%d", from, to))
			}
		}
	}
	return strings.Join(pairs, ",")
}

func parseDials(text string, machines int) (d dials, err error) {
	for _, pair := range strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ' ' }) {
		valid := func(digit byte) bool { return digit >= '1' && int(digit-'0') <= machines }
		if len(pair) != 3 || !valid(pair[0]) || !valid(pair[2]) || pair[0] == pair[2] || pair[1] != '>' && pair[1] != '-' {
			return 0, fmt.Errorf("unknown link %q: write 1>2 for one direction or 1-2 for both, with numbers from 1 to %d", pair, machines)
		}
		from, to := int(pair[0]-'0'), int(pair[2]-'0')
		d |= dial(from, to)
		if pair[1] == '-' {
			d |= dial(to, from)
		}
	}
	return d, nil
}

// networkVerbs are the actions that make machines unable to dial each other in one direction.
var networkVerbs = []string{"block", "move", "clone", "update"}

func (s Sequence) changesDials() bool {
	return slices.ContainsFunc(s.steps, func(st step) bool { return slices.Contains(networkVerbs, st.verb) })
}

// canDial reports whether connections that this machine opens to another machine carry data.
func (m *machine) canDial(other *machine) bool {
	return m.side == other.side && !m.w.blocked.has(m.number, other.number)
}

// reaches reports whether two machines can dial each other at their listed addresses.
func (m *machine) reaches(other *machine) bool {
	return m == other || m.canDial(other) && other.canDial(m) && !m.moved && !other.moved
}

// block replaces the set of dials that hang, as behind a firewall. Established connections hang too.
func (w *world) block(st step) {
	w.blocked, w.rewired, w.disturbed = st.blocked, w.now, w.now
}

// move restarts the member at an address that no configuration lists, or back at its listed address.
func (m *machine) move() {
	m.halt(shutdown)
	m.moved = !m.moved
}

// vouch restarts the member with --vouch-peer-url.
func (m *machine) vouch() {
	m.halt(shutdown)
	m.vouched = true
}

const spareMachines = 2

// founders lists the machines of the start state's members.
func (w *world) founders() []*machine { return w.machines[:w.sequence.members] }

func (w *world) spares() []*machine { return w.machines[w.sequence.members:] }

// clone starts a copy of the first machine, with its disk and flags, on the second machine or the first spare.
func (w *world) clone(st step) {
	pair := append(w.pick(st.targets), w.spares()[0])
	m, spare := pair[0], pair[1]
	if m == spare || m.listed == 0 || spare.listed != 0 && spare.original == nil {
		return
	}
	spare.halt(killed)
	if spare.original != nil && spare.holder() == spare { // the member's current disk is overwritten
		spare.contest()
		spare.original.successor = nil
	}
	spare.original, spare.name, spare.listed, spare.enabled, spare.volume = m.origin(), m.name, m.listed, true, m.volume.clone()
}

// update runs `member update` for the member on the first machine's disk, with the URL of the last machine.
func (w *world) update(st step) {
	pair := w.pick(st.targets)
	m, url := pair[0], pair[len(pair)-1].url
	disk := w.contentOf(m.volume)
	if disk.last == nil {
		return
	}
	// The disk at the listed URL need not be the one that serves. checkNetwork follows the member instead.
	m.origin().updated, w.suspect[disk.Incarnation] = true, true
	for _, p := range w.accessible() {
		if p.changeMember(replica.MemberChange{Op: replica.UpdateMember, ID: raft.NodeID(disk.Member), URLs: []string{url}}) {
			return
		}
	}
}
