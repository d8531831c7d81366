package sim

import (
	"fmt"

	"github.com/holdfast-db/holdfast/raft"
)

// operatorIDs is the first client ID of operators' requests.
const operatorIDs = 1 << 30

// filmedChange is an operator's request to change the membership. The simulator hands the request to the member
// directly, so neither the request nor the response travels.
type filmedChange struct {
	FilmedAsk
	err error
}

// configChangeRequested records a request in Raft's terms.
func (c *camera) configChangeRequested(n *Node, change *raft.ConfigChange) func(error) {
	switch {
	case len(change.Set)+len(change.Remove) != 1:
		return c.memberChangeRequested(n, "", 0)
	case len(change.Remove) == 1:
		return c.memberChangeRequested(n, "remove", change.Remove[0])
	}
	m, verb := change.Set[0], "update"
	switch old, listed := n.w.oracle.config.Find(m.ID); {
	case !listed:
		verb = "add"
	case m.Voter && !old.Voter:
		verb = "promote"
	case old.Voter && !m.Voter:
		verb = "demote"
	}
	return c.memberChangeRequested(n, verb, m.ID)
}

// memberChangeRequested records a request about one member, or with 0 about several.
func (c *camera) memberChangeRequested(n *Node, verb string, about raft.NodeID) func(error) {
	if !c.rolls() {
		return ignoreOutcome
	}
	text := "asks to change the membership"
	if about != 0 {
		text = fmt.Sprintf("asks to %s n%d", verb, about)
	}
	f := &filmedChange{FilmedAsk: FilmedAsk{
		At: c.w.now, Answered: -1, Client: operatorIDs + len(c.changes), By: "Operator", Node: uint8(n.id), Text: text, Answer: AnswerPending.String(),
	}}
	c.changes = append(c.changes, f)
	return func(err error) { f.end(c.w.now, classify(err), err) }
}

// end records the outcome of the request, unless the request already has an outcome.
func (f *filmedChange) end(now int64, answer Answer, err error) {
	if f.Answered < 0 {
		f.Answered, f.Answer, f.err = now, answer.String(), err
	}
}

// abandonChanges ends the requests that wait at a member whose process has ended.
func (c *camera) abandonChanges(n *Node) {
	for _, f := range c.changes {
		if f.Node == uint8(n.id) {
			f.end(c.w.now, AnswerAmbiguous, errConnectionLost)
		}
	}
}
