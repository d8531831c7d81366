package sim

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// operator runs the documented procedures, one at a time. After each step it waits for the documented condition, and
// retries a request that had no effect. Faults and other operators run concurrently.
type operator struct {
	f       *faultPlanner
	name    string // the current procedure, or ""
	steps   []operation
	began   int64 // when the procedure began, µs
	tried   int64 // when the current step was last attempted, µs
	subject raft.NodeID
}

// operation is one step of a procedure: an action, and the condition that completes the step.
type operation struct {
	do   func()
	done func() bool
}

const (
	operatorsMax = 2
	// patience limits the duration of a procedure. retryAfter is the interval between the attempts of a step.
	patience   = 20 * second
	retryAfter = 1500 * millisecond
)

// operate starts a random procedure, if an operator is idle.
func (f *faultPlanner) operate() bool {
	i := slices.IndexFunc(f.operators, func(o *operator) bool { return o.name == "" })
	if i < 0 && len(f.operators) == operatorsMax {
		return false
	}
	if i < 0 {
		i = len(f.operators)
		f.operators = append(f.operators, &operator{f: f})
	}
	o := f.operators[i]
	p := &procedures[f.d.IntN(len(procedures))]
	if o.steps = p.plan(o); len(o.steps) == 0 {
		return false
	}
	o.name, o.began = p.name, f.w.now
	o.begin()
	return true
}

// begin attempts the current step.
func (o *operator) begin() {
	o.steps[0].do()
	o.tried = o.f.w.now
	o.look()
}

// look polls the current step after a random delay.
func (o *operator) look() {
	f := o.f
	f.w.strikeAfter(f.d.Between(20*millisecond, 300*millisecond), func() {
		switch {
		case !f.running:
		case o.steps[0].done():
			o.next()
		case f.w.now > o.began+patience:
			f.w.count.add("procedures given up")
			o.name = ""
		case f.w.now > o.tried+retryAfter:
			o.begin()
		default:
			o.look()
		}
	})
}

func (o *operator) next() {
	if o.steps = o.steps[1:]; len(o.steps) > 0 {
		o.begin()
		return
	}
	w := o.f.w
	w.count.add("procedure " + o.name)
	if o.subject != 0 {
		w.perform(Action{Verb: "rely-on", Who: byID(o.subject)})
	}
	o.name = ""
}

// ask sends a membership request to a random running member, unless the change would exceed the damage budget.
func (o *operator) ask(word string, about raft.NodeID) {
	f := o.f
	n := f.someNode()
	if n == nil {
		return
	}
	verb := word
	if word == "add-learner" {
		verb = "add"
	}
	if f.changeWithinBudget(Action{Verb: verb, Who: byID(about)}) {
		f.w.perform(Action{Verb: "ask", Who: byID(n.id), Word: word, Peer: byID(about)})
	}
}

func (o *operator) listed(id raft.NodeID) bool {
	_, ok := o.f.w.oracle.config.Find(id)
	return ok
}

// votes reports whether a member is a voter and keeps up with the others.
func (o *operator) votes(id raft.NodeID) bool {
	m, _ := o.f.w.oracle.config.Find(id)
	return m.Voter && o.healthy(id)
}

// lagMax is the number of entries by which a healthy member may lag.
const lagMax = 200

func (o *operator) healthy(id raft.NodeID) bool {
	n := o.f.w.node(id)
	return n != nil && n.up && n.last.applied+lagMax > uint64(len(o.f.w.oracle.log))
}

// otherVoter draws a voter, or returns 0 if there is only one.
func (o *operator) otherVoter() raft.NodeID {
	c := o.f.w.oracle.config
	m, ok := o.f.someVoter(c)
	if !ok {
		return 0
	}
	return m.ID
}

// procedure is a procedure from the manual. plan chooses its subject and returns its steps, or nil if it doesn't apply
// now.
type procedure struct {
	name string
	plan func(o *operator) []operation
}

// procedures omits the restore of a backup, which creates a new cluster.
var procedures = [...]procedure{
	{"replace a member", (*operator).replaceOne},
	{"add a learner and promote it", (*operator).addLearner},
	{"add a voter", (*operator).addVoter},
	{"remove a member", (*operator).removeOne},
	{"move a member to another address", (*operator).moveOne},
	{"restart the members in turn", (*operator).restartAll},
	{"rebuild the members in turn", (*operator).rebuildAll},
	{"make a cluster of a survivor", (*operator).standAlone},
}

// replaceOne removes a member, and adds a member with a new ID and an empty directory (docs/reference/log-format.md, recovery
// steps 9 and 11).
func (o *operator) replaceOne() []operation {
	old := o.otherVoter()
	for _, m := range o.f.w.oracle.config.Members {
		if n := o.f.w.node(m.ID); n.damage.present || n.broken {
			old = m.ID // prefer a failed member
		}
	}
	return o.replace(old)
}

func (o *operator) replace(old raft.NodeID) []operation {
	if old == 0 {
		return nil
	}
	return append(o.remove(old), o.add("add")...)
}

func (o *operator) remove(id raft.NodeID) []operation {
	return []operation{{
		do:   func() { o.ask("remove", id) },
		done: func() bool { return !o.listed(id) },
	}}
}

// add adds a member, whose ID is chosen at the first attempt. With "add" the leader promotes the member once it has
// caught up. With "add-learner" the operator retries the promotion until then.
func (o *operator) add(word string) []operation {
	id := raft.NodeID(0)
	steps := []operation{{
		do: func() {
			if n := o.f.w.node(id); n == nil || n.removed {
				id = raft.NodeID(len(o.f.w.nodes) + 1)
			}
			if !o.listed(id) {
				o.ask(word, id)
			}
			o.subject = id
		},
		done: func() bool { return o.listed(id) && (word == "add-learner" || o.votes(id)) },
	}}
	if word == "add-learner" {
		steps = append(steps, operation{func() { o.ask("promote", id) }, func() bool { return o.votes(id) }})
	}
	return steps
}

func (o *operator) addVoter() []operation { return o.addIfFew("add") }

func (o *operator) addLearner() []operation { return o.addIfFew("add-learner") }

func (o *operator) addIfFew(word string) []operation {
	if len(o.f.w.oracle.config.Members) >= votersMax {
		return nil
	}
	return o.add(word)
}

// removeOne removes a voter, and waits until its process has stopped.
func (o *operator) removeOne() []operation {
	id := o.otherVoter()
	if id == 0 {
		return nil
	}
	o.subject = 0
	gone := operation{do: func() {}, done: func() bool { return !o.f.w.node(id).up }}
	return append(o.remove(id), gone)
}

// moveOne updates a member's address, and then restarts the member at that address.
func (o *operator) moveOne() []operation {
	c := o.f.w.oracle.config
	id := c.Members[o.f.d.IntN(len(c.Members))].ID
	n := o.f.w.node(id)
	o.subject = id
	return []operation{{
		do: func() { o.ask("update", id) },
		done: func() bool {
			m, ok := o.f.w.oracle.config.Find(id)
			return ok && m.Address == n.at.next
		},
	}, {
		do: func() { o.f.w.perform(Action{Verb: "move", Who: byID(id), For: o.f.outage()}) },
		done: func() bool {
			m, _ := o.f.w.oracle.config.Find(id)
			return n.at.own == m.Address && o.healthy(id)
		},
	}}
}

// restartAll is a rolling restart. A leader transfers leadership before it stops, and each member catches up before the
// next member stops.
func (o *operator) restartAll() (steps []operation) {
	for _, m := range o.f.w.oracle.config.Members {
		id, n := m.ID, o.f.w.node(m.ID)
		epoch := uint64(0)
		steps = append(steps, operation{
			do: func() {
				if n.last.role == raft.Leader && len(o.f.w.oracle.config.Members) > 1 {
					o.f.w.perform(Action{Verb: "transfer", Who: byID(id)})
				}
			},
			done: func() bool { return o.f.w.leader() != n || len(o.f.w.oracle.config.Members) == 1 },
		}, operation{
			do: func() {
				if epoch == 0 {
					epoch = n.epoch
				}
				if n.epoch == epoch {
					o.f.w.perform(Action{Verb: "stop", Who: byID(id), For: o.f.outage()})
				}
			},
			done: func() bool { return n.epoch > epoch && o.healthy(id) || !o.listed(id) },
		})
		o.subject = id
	}
	return steps
}

// rebuildAll gives up to three members new machines, one after another.
func (o *operator) rebuildAll() (steps []operation) {
	members := o.f.w.oracle.config.Members
	for _, m := range members[:min(3, len(members))] {
		if len(members) > 1 && m.Voter {
			steps = append(steps, o.replace(m.ID)...)
		}
	}
	return steps
}

// standAlone forces a new cluster on one survivor, and then adds two members.
func (o *operator) standAlone() []operation {
	var id raft.NodeID
	for _, m := range o.f.w.oracle.config.Members {
		if o.f.w.survives(o.f.w.node(m.ID)) {
			id = m.ID
		}
	}
	if id == 0 {
		return nil
	}
	steps := []operation{{
		do:   func() { o.f.w.perform(Action{Verb: "stand-alone", Who: byID(id)}) },
		done: func() bool { return o.votes(id) && len(o.f.w.oracle.config.Members) == 1 },
	}}
	return append(append(steps, o.add("add")...), o.add("add")...)
}
