package world

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/sim/internal/script"
	"github.com/holdfast-db/holdfast/sim/laboratory/fold"
	"github.com/holdfast-db/holdfast/sim/laboratory/value"
)

// aboutStall makes a member that has made no progress since a time the subject of the next failure.
func (w *World) aboutStall(m *member, since int64) *World {
	for _, other := range w.members {
		if w.setup.Variables && w.failure == nil && other.up() {
			w.variables[other.id] = variablesOf(other.proc.node) // see variableCallsMax
		}
	}
	return w.about(subject{stuck: m, since: since})
}

// awaited returns the member whose progress an expectation waits for.
func (w *World) awaited(s *script.Step) *member {
	if len(s.Members) == 1 && s.Do.(script.Expect).Words[0] != "leader" {
		return cmp.Or(w.named(s.Members[0]), w.laggard(w.members))
	}
	return w.laggard(w.members)
}

// laggard returns the member that is most likely to hold up the others: the first running member that the leader reaches
// and that differs from the leader, or else the leader. Without a leader, that member is the member with the highest term.
func (w *World) laggard(members []*member) *member {
	leader := w.leader()
	if !slices.Contains(members, leader) {
		return slices.MaxFunc(members, func(a, b *member) int { return cmp.Compare(a.view.Term, b.view.Term) })
	}
	for _, m := range members {
		if m.up() && w.link(leader, m).cuts == 0 && (m.applied() < leader.applied() || m.view.LastIndex != leader.view.LastIndex) {
			return m
		}
	}
	return leader
}

// A stall lists at most groupsMax kinds of messages, each of which was sent at least repeatsMin times.
const groupsMax, repeatsMin = 6, 3

// stall returns the exchange that the stuck member repeats, and the variables of that member and its leader.
func (c *camera) stall() []milestone {
	stuck, since := c.subject.stuck, c.subject.since
	var lines []string
	var sent []milestone
	for _, f := range c.Frames {
		// The first half of the wait may still have progress.
		if f.Sent >= (since+c.w.now)/2 && (f.From == stuck.number() || f.To == stuck.number()) {
			fate := ""
			if f.Arrives < 0 {
				fate = " (lost)"
			}
			lines, sent = append(lines, fmt.Sprintf("n%d to n%d%s: %s", f.From, f.To, fate, f.Text)), append(sent, milestone{at: f.Sent, member: f.From})
		}
	}
	list := []milestone{{at: since, member: stuck.number(), text: "is stuck, and repeats no exchange of messages"}}
	for _, g := range fold.Groups(lines) {
		m := sent[g.First]
		if g.Count >= repeatsMin && len(list) <= groupsMax {
			m.text = fmt.Sprintf("sends %d times%s", g.Count, g.Text[len("n1"):])
			list[0].text = "is stuck, and this exchange repeats until the end:"
			list = append(list, m)
		}
	}
	for _, m := range slices.Compact([]*member{stuck, cmp.Or(c.w.leader(), stuck)}) {
		if variables := c.w.variables[m.id]; m.up() && len(variables) > 0 {
			list = append(list, milestone{at: c.w.now, member: m.number(), text: "ends with " + value.Summary(variables)})
		}
	}
	return list
}
