package operator

import (
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/raft"
)

// From the start state "empty", the operator makes mistakes in the founders' settings. The operator knows the right
// values, but corrects a setting only after a message has named that setting and the member that has the wrong value.

// tokenBit is the difference that a mistyped --initial-cluster-token makes to a member ID.
const tokenBit = 0x100

// adviceRoundsMax limits how often the operator reads the messages. One mistake can hide another.
const adviceRoundsMax = 6

// firstID returns the ID that m's settings give to a founder.
func (m *machine) firstID(founder *machine) raft.NodeID {
	if m.otherToken {
		return raft.NodeID(founder.number | tokenBit)
	}
	return raft.NodeID(founder.number)
}

// clusterID returns the ID that m's settings give to a new cluster.
func (m *machine) clusterID() uint64 {
	if m.otherToken {
		return 0xc000 | tokenBit | uint64(m.listed)
	}
	return 0xc000 | uint64(m.listed)
}

// reconfigure changes the settings of each target, and restarts the target if it runs.
func reconfigure(change func(*machine)) func(*world, step) {
	return each(func(m *machine) {
		m.halt(shutdown)
		change(m)
	})
}

// mistypeList replaces the URL of the next founder with the URL of a spare machine.
func (m *machine) mistypeList() {
	members := m.w.sequence.members
	m.listed = m.listed&^only(m.number%members+1) | only(members+1)
}

// dropUnfounded lets changed settings take effect, as the server does before recovery.Start.
func (p *process) dropUnfounded() {
	if p.w.sequence.start == empty && !p.existing {
		_, err := recovery.DropUnfounded(p.volume.fs, dataDir, p.w.logDir(), p.clusterID())
		p.w.must(err)
	}
}

// tell passes a message of p to the operator. This is the check "no false alarm" for advice.
func (p *process) tell(message string) {
	w := p.w
	if w.sequence.start != empty {
		return
	}
	assumesData := strings.Contains(message, "holdfast recover") || strings.Contains(message, "holdfast salvage")
	if assumesData && len(w.written) == 0 {
		w.fail(falseAlarm, "no disk has ever had an entry, but %v says: %s", p, message)
	}
	if !slices.Contains(p.messages, message) {
		p.messages = append(p.messages, message)
	}
}

// followAdvice corrects the mistakes that the members' messages name, until all members serve.
func (w *world) followAdvice(step) {
	for range adviceRoundsMax {
		w.settle()
		if w.voting(all) {
			return
		}
		var corrections []func()
		for _, m := range w.pick(all) {
			corrections = append(corrections, m.corrections()...)
		}
		for _, correct := range corrections {
			correct()
		}
		w.supervise()
	}
	w.fail(unexpected, "the members don't serve, although the operator has followed their advice")
}

// corrections returns a correction for each wrong setting of m that a message names.
func (m *machine) corrections() (list []func()) {
	correct := func(setting string, change func()) {
		list = append(list, func() {
			m.w.logf("the operator corrects %s on %v", setting, m)
			m.halt(shutdown)
			change()
		})
	}
	if founders := firstN(m.w.sequence.members); m.listed != founders && m.blamed("--initial-cluster") {
		correct("the list", func() { m.listed = founders })
	}
	if m.otherToken && m.blamed("--initial-cluster-token") {
		correct("the token", func() { m.otherToken = false })
	}
	// If no peer runs, the member can't tell which setting is wrong, and its message has a condition.
	if m.existing && (m.blamed("--initial-cluster-state") || m.said("start all members with --initial-cluster-state=new")) {
		correct("the state", func() { m.existing = false })
	}
	return list
}

// blamed reports whether a message says that a setting differs between m and another member.
func (m *machine) blamed(setting string) bool {
	differs := setting + " differs on "
	names := func(other *machine) bool {
		return other.said(differs+m.name) || other.said(differs+"the member at "+m.url)
	}
	return m.said(differs) || slices.ContainsFunc(m.w.machines, names)
}

// said reports whether a message of the machine has contained a text that doesn't just offer an alternative.
func (m *machine) said(text string) bool {
	return slices.ContainsFunc(m.messages, func(message string) bool {
		return strings.Contains(strings.ReplaceAll(message, " or "+text, ""), text)
	})
}
