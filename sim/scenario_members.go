package sim

import (
	"fmt"
	"slices"
)

// runStep runs a statement, unless it names a member that does not exist. Such a statement would
// test something other than its author meant: a negated condition holds for no reason, and a
// partition omits the member.
func (w *World) runStep(st *statement, inserted bool) {
	if problem := w.absence(w.mustExist(st, inserted)); problem != "" {
		if _, action := st.do.(*actionStep); action {
			problem = "the action has no target: " + problem
		}
		w.scenarioFails(st, "%s", problem)
		return
	}
	st.do.run(w, st)
}

// mustExist returns the members that must exist when a statement begins. Other steps report a
// missing member themselves.
func (w *World) mustExist(st *statement, inserted bool) []Target {
	switch do := st.do.(type) {
	case *claim:
		if do.seed == w.plan.Seed {
			return st.members
		}
	case *expectation, untilStep:
		if len(w.scenario.inserted) > 0 { // a step at a later event may add the member
			return slices.DeleteFunc(slices.Clone(st.members), func(m Target) bool { return m.ID != 0 })
		}
		return st.members
	case *actionStep:
		if w.plan.Drawn && !inserted {
			return nil // shrinking may have deleted the line that adds the member
		}
		return slices.DeleteFunc(slices.Clone(st.members), func(m Target) bool { return m.ID != 0 && m == do.newMember() })
	}
	return nil
}

// newMember returns the member whose machine the action creates, or the zero Target.
func (d *actionStep) newMember() Target {
	switch {
	case d.Verb == "add", d.Verb == "absent":
		return d.Who
	case d.Verb == "ask" && (d.Word == "add" || d.Word == "add-learner"):
		return d.Peer
	}
	return Target{}
}

// absence describes the first of the members that does not exist, or returns "".
func (w *World) absence(members []Target) string {
	for _, m := range members {
		switch {
		case m.Name == leaderName || w.target(m) != nil:
		case m.ID != 0:
			return fmt.Sprintf("there is no member %d, only 1 to %d", m.ID, len(w.nodes))
		default:
			return "no member is named " + m.Name
		}
	}
	return ""
}
