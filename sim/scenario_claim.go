package sim

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/sim/internal/syntax"
)

// claim is an expectation that must hold at once. A lesson puts claims before each tell, so that
// the text is tested at the moment at which the explorer shows it.
type claim struct {
	expectation
	// seed is the scenario's own. The text describes that run, so other seeds skip the claim.
	seed uint64
}

func (t *tokens) claim() (step, error) {
	t.Next()
	c := &claim{}
	if err := t.condition(&c.expectation); err != nil {
		return nil, err
	}
	return c, nil
}

func (c *claim) run(w *World, s *statement) {
	w.runUntil(w.now, nil) // the explorer shows the state after all events of an instant
	if w.plan.Seed != c.seed {
		return
	}
	c.cond.begin(w, s)
	if c.cond.holds(w) == c.not {
		w.scenarioFails(s, "the claim is false: %s%s", c.cond.found(w), c.advice())
	}
}

// advice explains a claim whose condition can become true only as time passes.
func (c *claim) advice() string {
	switch c.cond.(type) {
	case *valueIs, *decides, *arrival:
		return "; a claim does not wait, so use expect for this condition"
	}
	return ""
}

// Narrated reports whether the scenario has a claim, tell or question line, as a lesson does.
func (s *Scenario) Narrated() bool {
	return slices.ContainsFunc(s.statements, func(st statement) bool {
		switch st.do.(type) {
		case *claim, *tellStep:
			return true
		}
		return false
	})
}

// memberStates are the words of the state condition that take no number.
var memberStates = map[string]func(*Node) bool{
	"leader":        hasRole(raft.Leader),
	"follower":      hasRole(raft.Follower),
	"candidate":     hasRole(raft.Candidate),
	"pre-candidate": hasRole(raft.PreCandidate),
	"up":            func(n *Node) bool { return n.up },
	"down":          func(n *Node) bool { return !n.up },
	"paused":        func(n *Node) bool { return n.up && n.pausedUntil > n.w.now },
	"damaged":       func(n *Node) bool { return n.damage.present },
}

func hasRole(role raft.Role) func(*Node) bool {
	return func(n *Node) bool { return n.up && n.last.role == role }
}

// memberNumbers are the words of the state condition that take a number.
var memberNumbers = map[string]func(*raft.Status) uint64{
	"term":    func(s *raft.Status) uint64 { return uint64(s.Term) },
	"vote":    func(s *raft.Status) uint64 { return uint64(s.Vote) },
	"follows": func(s *raft.Status) uint64 { return uint64(s.Leader) },
	"first":   func(s *raft.Status) uint64 { return uint64(s.First) },
	"last":    func(s *raft.Status) uint64 { return uint64(s.Last) },
	"durable": func(s *raft.Status) uint64 { return uint64(s.Persisted) },
	"commit":  func(s *raft.Status) uint64 { return uint64(s.Commit) },
}

const stateWords = "leader, follower, candidate, pre-candidate, up, down, paused, damaged, term, vote, follows, first, last, durable, commit"

// status is the member's Raft status, or the part of it that is on the disk of a stopped member.
func (n *Node) status() *raft.Status {
	if n.up && n.rep != nil {
		s := raftOf(n.rep).Status()
		return &s
	}
	s := &n.checker.shadow
	return &raft.Status{Term: s.hard.Term, Vote: s.hard.Vote, First: s.base.Index + 1, Last: s.last(), Persisted: s.last()}
}

// readState parses "state 2 3 follower term 4 commit 7".
func readState(t *tokens) (condition, error) {
	var members []Target
	for len(members) == 0 || !t.ends() && memberStates[t.Peek()] == nil && memberNumbers[t.Peek()] == nil {
		m, err := t.target()
		if err != nil {
			return nil, err
		}
		members = append(members, m)
	}
	var tests []func(*Node) bool
	var words []string
	for len(tests) == 0 || !t.ends() {
		words = append(words, t.Peek())
		test, err := t.stateTest()
		if err != nil {
			return nil, err
		}
		tests = append(tests, test)
	}
	differing := func(w *World) []Target {
		return slices.DeleteFunc(slices.Clone(members), func(m Target) bool {
			n := w.target(m)
			return n != nil && !slices.ContainsFunc(tests, func(test func(*Node) bool) bool { return !test(n) })
		})
	}
	found := func(w *World) string {
		shown := differing(w)
		if len(shown) == 0 {
			shown = members
		}
		return foundOf(func(n *Node) string { return n.foundState(words) }, shown...)(w)
	}
	return stateless{found, func(w *World) bool { return len(differing(w)) == 0 }}, nil
}

func (t *tokens) stateTest() (func(*Node) bool, error) {
	if test := memberStates[t.Peek()]; test != nil {
		t.Next()
		return test, nil
	}
	field := memberNumbers[t.Peek()]
	if field == nil {
		return nil, t.Want("one of " + stateWords + syntax.DidYouMean(t.Peek(), strings.Split(stateWords, ", ")))
	}
	t.Next()
	want, err := t.Number()
	return func(n *Node) bool { return field(n.status()) == uint64(want) }, err
}

// entryIs is a condition on one log entry.
type entryIs struct {
	id        raft.EntryID
	label     string // of the write in the entry, or noOp; "": any content
	op        *op
	committed bool
	on        []Target // unless committed: exactly these disks hold the entry
}

const noOp = "no-op"

// readEntry parses "entry 5 term 2 [is LABEL] on 1 2", "entry 5 term 2 nowhere", "entry 5 term 2 committed".
func readEntry(t *tokens) (condition, error) {
	if t.Peek() == "0" {
		return nil, t.Want("an index from 1")
	}
	index, err := t.Number()
	if err != nil {
		return nil, err
	}
	if !t.Take("term") {
		return nil, t.Want("term")
	}
	term, err := t.Number()
	c := &entryIs{id: raft.EntryID{Index: raft.Index(index), Term: raft.Term(term)}}
	if err == nil && t.Take("is") {
		c.label, err = t.label()
	}
	switch {
	case err != nil, t.Take("nowhere"):
	case t.Take("committed"):
		c.committed = true
	case t.Take("on"):
		c.on, err = t.targets()
	default:
		err = t.Want("on, nowhere or committed")
	}
	return c, err
}

func (c *entryIs) begin(w *World, s *statement) {
	if c.label != "" && c.label != noOp {
		c.op = w.labelled(s, c.label)
	}
}

func (c *entryIs) holds(w *World) bool {
	switch {
	case !c.hasContent(w):
		return false
	case c.committed:
		return c.isCommitted(w)
	}
	return !slices.ContainsFunc(w.nodes, func(n *Node) bool { return n.checker.shadow.holds(c.id) != w.among(n.id, c.on) })
}

func (c *entryIs) hasContent(w *World) bool {
	if c.label == noOp {
		return w.oracle.entries[c.id].kind == raft.EntryNoop
	}
	return c.op == nil || c.op.request != nil && slices.Contains(w.scenario.placed[replica.RequestIDOf(c.op.request)], c.id)
}

func (c *entryIs) isCommitted(w *World) bool {
	return int(c.id.Index) <= len(w.oracle.log) && w.oracle.log[c.id.Index-1].term == c.id.Term
}

func (c *entryIs) found(w *World) string {
	text := fmt.Sprintf("entry %d of term %d is %s, and is ", c.id.Index, c.id.Term, w.foundDisks(func(n *Node) bool { return n.checker.shadow.holds(c.id) }))
	if !c.isCommitted(w) {
		text += "not "
	}
	text += "committed"
	if !c.hasContent(w) {
		text += "; its content is not " + c.label
	}
	return text
}

// readRead parses "read LABEL VALUE": the client has received this value.
func readRead(t *tokens) (condition, error) {
	label, value := t.Next(), t.Next()
	if value == "" {
		return nil, t.Want("the label of a get and a value, or none")
	}
	return &aboutOp{label: label, describe: foundOutcome, is: func(_ *World, o *op) bool { return o.readResult() == value }}, nil
}

// readTook parses "took LABEL < 20ms": the client has received a response in less than this time.
func readTook(t *tokens) (condition, error) {
	label, err := t.label()
	if err != nil {
		return nil, err
	}
	if !t.Take("<") {
		return nil, t.Want("<")
	}
	limit, err := t.Duration()
	return &aboutOp{label: label, describe: foundLatency, is: func(_ *World, o *op) bool { return o.answer != AnswerPending && o.ret-o.call < limit }}, err
}

// readLinked parses "linked 1 2 3": member 1 has links in both directions to 2 and 3, and to no other member.
func readLinked(t *tokens) (condition, error) {
	member, err := t.target()
	if err != nil {
		return nil, err
	}
	peers, err := t.targets()
	return stateless{foundOf((*Node).foundLinks, member), func(w *World) bool {
		n := w.target(member)
		return n != nil && !slices.ContainsFunc(w.nodes, func(o *Node) bool {
			return o != n && w.net.openBothWays(n.id, o.id) != w.among(o.id, peers)
		})
	}}, err
}
