package sim

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// An operator follows the documented procedures, one after another: to replace a member,
// to move one, to restart all in turn, and so on (procedures). After each step an
// operator waits for what the documentation says to wait for, and repeats a request that
// had no effect; the faults go on meanwhile, and another operator may be at work.
type operator struct {
	f       *faultPlanner
	name    string // of the procedure; "": none is under way
	steps   []operation
	began   int64 // µs, of the procedure
	tried   int64 // µs, of the present step
	subject raft.NodeID
}

// operation is one step of a procedure: what is asked for, and what is then waited for.
type operation struct {
	do   func()
	done func() bool
}

const (
	operatorsMax = 2
	// patience is how long operators try to finish a procedure; retryAfter, how long they
	// wait before they ask once more.
	patience   = 20 * second
	retryAfter = 1500 * millisecond
)

// operate lets an operator who is free begin a procedure.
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

// begin takes the first step that is left.
func (o *operator) begin() {
	o.steps[0].do()
	o.tried = o.f.w.now
	o.look()
}

// look comes back a little later to see how far the present step is.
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

// ask sends a request to any member that runs, as a client with all endpoints does. It is
// not sent while the cluster has too few whole disks for it.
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

// What operators look at: the list of members, and the state of each.

func (o *operator) listed(id raft.NodeID) bool {
	_, ok := o.f.w.oracle.config.Find(id)
	return ok
}

// votes reports whether a member is a voter and keeps up with the others.
func (o *operator) votes(id raft.NodeID) bool {
	m, _ := o.f.w.oracle.config.Find(id)
	return m.Voter && o.healthy(id)
}

// lagMax is by how many entries a member may be behind that operators take for healthy.
const lagMax = 200

func (o *operator) healthy(id raft.NodeID) bool {
	n := o.f.w.node(id)
	return n != nil && n.up && n.last.applied+lagMax > uint64(len(o.f.w.oracle.log))
}

// otherVoter draws a voter that the cluster can do without; 0: there is none.
func (o *operator) otherVoter() raft.NodeID {
	c := o.f.w.oracle.config
	m, ok := o.f.someVoter(c)
	if !ok {
		return 0
	}
	return m.ID
}

// procedure is what the documentation tells operators to do. plan chooses its subject and
// lists the steps; none: there is nothing to do now.
type procedure struct {
	name string
	plan func(o *operator) []operation
}

// procedures that operators draw. What docs/ tells besides these is not for the members
// of one cluster: a backup is restored into a new one.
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

// replaceOne: a member with a bad disk is removed, and joins again under a new id with an
// empty directory (docs/log-format.md, recovery steps 9 and 11).
func (o *operator) replaceOne() []operation {
	old := o.otherVoter()
	for _, m := range o.f.w.oracle.config.Members {
		if n := o.f.w.node(m.ID); n.damaged || n.broken {
			old = m.ID // rather the one that needs it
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

// add adds a member, which gets its id and machine with the first request. One that is
// added as a voter is a learner in truth until it has caught up. One that is added as a
// learner is promoted by the operator; the leader refuses that until it has caught up.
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

// removeOne: the process of a removed member ends.
func (o *operator) removeOne() []operation {
	id := o.otherVoter()
	if id == 0 {
		return nil
	}
	o.subject = 0
	gone := operation{do: func() {}, done: func() bool { return !o.f.w.node(id).up }}
	return append(o.remove(id), gone)
}

// moveOne: first the new address is listed, then the member is restarted with it.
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

// restartAll is what an upgrade does: the leader hands over before it stops, and the next
// member waits until the one before it keeps up again.
func (o *operator) restartAll() (steps []operation) {
	for _, m := range o.f.w.oracle.config.Members {
		id, n := m.ID, o.f.w.node(m.ID)
		life := uint64(0)
		steps = append(steps, operation{
			do: func() {
				if n.last.role == raft.Leader && len(o.f.w.oracle.config.Members) > 1 {
					o.f.w.perform(Action{Verb: "transfer", Who: byID(id)})
				}
			},
			done: func() bool { return o.f.w.leader() != n || len(o.f.w.oracle.config.Members) == 1 },
		}, operation{
			do: func() {
				if life == 0 {
					life = n.life
				}
				if n.life == life {
					o.f.w.perform(Action{Verb: "stop", Who: byID(id), For: o.f.outage()})
				}
			},
			done: func() bool { return n.life > life && o.healthy(id) || !o.listed(id) },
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

// standAlone: the majority is lost for good, and one survivor begins the cluster anew.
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
