package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/base/suggest"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/sim/internal/syntax"
	"github.com/holdfast-db/holdfast/transport"
)

// expectation is an "expect" step. With "for", the condition must hold throughout that duration. Otherwise it must
// become true within a time limit. It is evaluated after each event, so the next step runs as soon as it holds.
type expectation struct {
	not    bool
	within int64
	during int64
	cond   condition
	words  []syntax.Word // of the condition
}

// condition is a predicate on the world. begin is called once, when the scenario reaches the condition's line.
type condition interface {
	begin(w *World, s *statement)
	holds(w *World) bool
	// found states the current state of the condition's subject in one clause, whether or not the condition holds.
	found(w *World) string
}

// conditions maps the first word of each condition to the parser for its other words.
var conditions map[string]func(t *tokens) (condition, error)

func init() {
	conditions = map[string]func(t *tokens) (condition, error){
		"leader":       readLeader,
		"follower":     readRole(raft.Follower),
		"up":           readMember(func(n *Node) bool { return n.up }, (*Node).foundRole),
		"stopped":      readMember(func(n *Node) bool { return !n.up }, (*Node).foundRole),
		"caught-up":    readMember((*Node).caughtUp, (*Node).foundApplied),
		"leads":        readRole(raft.Leader),
		"decides":      readDecides,
		"frame":        readArrival,
		"log":          readLog,
		"committed":    readCommitted,
		"answer":       readAnswer,
		"events":       readEvents,
		"value":        readValue,
		"local":        readLocal,
		"voters":       readMembers(true),
		"learners":     readMembers(false),
		"term":         readTerm,
		"term-changes": readTerms,
		"count":        readCount,
		"state":        readState,
		"entry":        readEntry,
		"read":         readRead,
		"took":         readTook,
		"linked":       readLinked,
	}
	for i := range storageSubjects {
		conditions[storageSubjects[i].name] = storageSubjects[i].read
	}
}

// conditionNames lists the conditions in error messages.
const conditionNames = "leader, leads, follower, up, stopped, caught-up, decides, frame, log, committed, answer, events, value, local, voters, learners, term, term-changes, count, state, entry, read, took, linked"

func (t *tokens) expectation() (step, error) {
	e := &expectation{within: stepTimeout}
	err := t.condition(e)
	if err != nil {
		return nil, err
	}
	switch {
	case t.Take("within"):
		e.within, err = t.Duration()
	case t.Take("for"):
		e.during, err = t.Duration()
	}
	return e, err
}

// condition reads the condition of an expectation.
func (t *tokens) condition(e *expectation) (err error) {
	e.not = t.Take("no") || t.Take("not")
	read := conditions[t.Peek()]
	if read == nil {
		return t.WantOf("a condition", slices.Concat(strings.Split(conditionNames, ", "), storageConditions(), figureNames()))
	}
	words := t.Words
	t.Next()
	e.cond, err = read(t)
	e.words = words[:len(words)-len(t.Words)]
	return err
}

func (e *expectation) run(w *World, s *statement) {
	began := w.now
	e.cond.begin(w, s)
	met := func() bool { return e.cond.holds(w) != e.not }
	if e.during > 0 {
		if !met() || w.runUntil(w.now+e.during, func() bool { return !met() }) {
			w.scenarioFails(s, "the condition no longer held after %s: %s", micros(w.now-began), e.cond.found(w))
			return
		}
		w.observer.note(Note{Kind: NoteMet, Line: s.line, Text: s.text})
		return
	}
	if !met() && !w.runUntil(w.now+e.within, met) {
		w.scenarioFails(s, "the condition does not hold after %s: %s", micros(w.now-began), e.cond.found(w))
		return
	}
	w.observer.note(Note{Kind: NoteMet, Line: s.line, Text: s.text})
	w.trace.line(w.now, eventPhase, 0, "line %d came true after %s: %s", s.line, micros(w.now-began), s.text)
}

// stateless is a condition that depends only on the current state of the world.
type stateless struct {
	describe func(w *World) string
	is       func(w *World) bool
}

func (stateless) begin(*World, *statement) {}
func (c stateless) holds(w *World) bool    { return c.is(w) }
func (c stateless) found(w *World) string  { return c.describe(w) }

// ends reports whether all words of the condition have been read.
func (t *tokens) ends() bool { return t.Done() || t.Peek() == "for" || t.Peek() == "within" }

// targets reads the members up to a word that ends them.
func (t *tokens) targets() (list []Target, err error) {
	for !t.ends() && t.Peek() != "on" {
		m, err := t.target()
		if err != nil {
			return nil, err
		}
		list = append(list, m)
	}
	return list, nil
}

// readLeader parses "leader [not] [MEMBER …]": there is a leader, and it is (or is not) among the members.
func readLeader(t *tokens) (condition, error) {
	not := t.Take("not")
	list, err := t.targets()
	if err == nil && not && len(list) == 0 {
		return nil, t.Want("a member")
	}
	return stateless{(*World).foundLeader, func(w *World) bool {
		n := w.leader()
		if n == nil || len(list) == 0 {
			return n != nil
		}
		for _, m := range list {
			if w.target(m) == n {
				return !not
			}
		}
		return not
	}}, err
}

func readMember(holds func(n *Node) bool, found func(*Node) string) func(t *tokens) (condition, error) {
	return func(t *tokens) (condition, error) {
		target, err := t.target()
		return stateless{foundOf(found, target), func(w *World) bool { n := w.target(target); return n != nil && holds(n) }}, err
	}
}

func readRole(role raft.Role) func(t *tokens) (condition, error) {
	return readMember(func(n *Node) bool { return n.up && n.last.role == role }, (*Node).foundRole)
}

// caughtUp reports whether a member has applied all committed entries.
func (n *Node) caughtUp() bool { return n.up && n.last.applied == uint64(len(n.w.oracle.log)) }

// labelled returns the operation with a label, or fails the scenario.
func (w *World) labelled(s *statement, label string) *op {
	o := w.scenario.labels[label]
	if o == nil {
		w.scenarioFails(s, "no put or get has the label %s", label)
		return &op{} // stays pending
	}
	return o
}

// aboutOp is a condition on an operation.
type aboutOp struct {
	label string
	op    *op
	is    func(w *World, o *op) bool
	// describe returns the predicate of a clause whose subject is the request.
	describe func(w *World, o *op) string
}

func (c *aboutOp) begin(w *World, s *statement) { c.op = w.labelled(s, c.label) }
func (c *aboutOp) holds(w *World) bool          { return c.is(w, c.op) }

func (c *aboutOp) found(w *World) string {
	return fmt.Sprintf("request %s %s", c.label, c.describe(w, c.op))
}

func (t *tokens) label() (string, error) {
	if t.Done() {
		return "", t.Want("the label of a put")
	}
	return t.Next(), nil
}

// readLog parses "log 3 has a" or "log 3 lacks a", which refer to the member's durable log.
func readLog(t *tokens) (condition, error) {
	target, err := t.target()
	if err != nil {
		return nil, err
	}
	lacks := t.Peek() == "lacks"
	if !t.Take("has") && !t.Take("lacks") {
		return nil, t.Want("has or lacks")
	}
	label, err := t.label()
	return &aboutOp{label: label, describe: (*World).foundCopies, is: func(w *World, o *op) bool {
		n := w.target(target)
		return n != nil && n.holds(o) != lacks
	}}, err
}

// readCommitted parses "committed a" or "committed a on 2". The second form also requires that the member knows of the
// commit.
func readCommitted(t *tokens) (condition, error) {
	label, err := t.label()
	if err != nil || !t.Take("on") {
		return &aboutOp{label: label, describe: foundCommit(), is: (*World).committed}, err
	}
	target, err := t.target()
	return &aboutOp{label: label, describe: foundCommit(target), is: func(w *World, o *op) bool {
		n := w.target(target)
		return n != nil && w.committed(o) && n.knownCommit() >= w.oracle.outcomes[replica.RequestIDOf(o.request)].index
	}}, err
}

// knownCommit returns a member's commit index, from its disk if it is down.
func (n *Node) knownCommit() raft.Index {
	if n.up {
		return n.last.commit
	}
	return n.checker.shadow.hard.Commit
}

// readAnswer parses "answer a ok".
func readAnswer(t *tokens) (condition, error) {
	label, err := t.label()
	if err != nil {
		return nil, err
	}
	for a := AnswerPending; a <= AnswerAmbiguous; a++ {
		if t.Take(a.String()) {
			return &aboutOp{label: label, describe: foundOutcome, is: func(_ *World, o *op) bool { return o.told() == a }}, nil
		}
	}
	return nil, t.Want("pending, ok, refused or ambiguous")
}

// readMembers returns the parser for "voters" or "learners". The list must match the committed configuration exactly
// or, with "on", a member's active configuration.
func readMembers(voters bool) func(t *tokens) (condition, error) {
	return func(t *tokens) (condition, error) {
		list, err := t.targets()
		on := Target{}
		if err == nil && t.Take("on") {
			on, err = t.target()
		}
		return stateless{foundConfiguration(on), func(w *World) bool {
			config := &w.oracle.config
			if on != (Target{}) {
				n := w.target(on)
				if n == nil {
					return false
				}
				config = &n.config0
			} else if config.Joint() {
				return false
			}
			found := 0
			for _, m := range config.Members {
				if m.Voter != voters {
					continue
				}
				if !w.among(m.ID, list) {
					return false
				}
				found++
			}
			return found == len(list)
		}}, err
	}
}

func (w *World) among(id raft.NodeID, list []Target) bool {
	for _, m := range list {
		if n := w.target(m); n != nil && n.id == id {
			return true
		}
	}
	return false
}

// readTerm compares the terms of two members: "term 3 < 1".
func readTerm(t *tokens) (condition, error) {
	a, err := t.target()
	if err != nil {
		return nil, err
	}
	sign := map[string]int{"<": -1, "=": 0, ">": 1}
	want, ok := sign[t.Peek()]
	if !ok {
		return nil, t.Want("<, = or >")
	}
	t.Next()
	b, err := t.target()
	return stateless{foundOf((*Node).foundTerm, a, b), func(w *World) bool {
		n, o := w.target(a), w.target(b)
		return n != nil && o != nil && cmp.Compare(n.last.term, o.last.term) == want
	}}, err
}

// termChanges holds while the highest term has grown by less than a limit since the step began.
type termChanges struct {
	below raft.Term
	from  raft.Term
}

func readTerms(t *tokens) (condition, error) {
	if !t.Take("<") {
		return nil, t.Want("<")
	}
	v, err := t.Number()
	return &termChanges{below: raft.Term(v)}, err
}

func (c *termChanges) begin(w *World, _ *statement) { c.from = w.highestTerm() }
func (c *termChanges) holds(w *World) bool          { return w.highestTerm() < c.from+c.below }

func (c *termChanges) found(w *World) string {
	return fmt.Sprintf("the highest term was %d at this line, and is now %d", c.from, w.highestTerm())
}

func (w *World) highestTerm() (t raft.Term) {
	for _, n := range w.nodes {
		t = max(t, n.last.term)
	}
	return t
}

// countIs holds once a counter has reached least. With more, it counts from the start of the step.
type countIs struct {
	name  string
	least int64
	more  bool
	from  int64
}

// readCount parses "count torn-tails >= 2", "count torn-tails >= 2 more".
func readCount(t *tokens) (condition, error) {
	if t.Done() {
		return nil, t.Want("a counter (torn-tails)")
	}
	c := &countIs{name: strings.ReplaceAll(t.Next(), "-", " ")}
	if !t.Take(">=") {
		return nil, t.Want(">=")
	}
	var err error
	c.least, err = t.Number()
	c.more = t.Take("more")
	return c, err
}

func (c *countIs) begin(w *World, _ *statement) {
	if c.more {
		c.from = w.count.byDashedName(c.name)
	}
}

func (c *countIs) holds(w *World) bool { return w.count.byDashedName(c.name)-c.from >= c.least }

func (c *countIs) found(w *World) string {
	n := w.count.byDashedName(c.name)
	text := fmt.Sprintf("%q is %d", c.name, n)
	if c.more {
		text += fmt.Sprintf(", and was %d at this line", c.from)
	}
	// A run has no entry for a counter that is zero, so only a name that is unknown here can be misspelled.
	known := slices.Concat(Marks(), w.count.Names(), []string{countEntriesLost, countWritesLost})
	if slices.ContainsFunc(known, func(name string) bool { return strings.ReplaceAll(name, "-", " ") == c.name }) {
		return text
	}
	return text + suggest.DidYouMean(c.name, known, "")
}

// byDashedName finds a counter by its name with blanks for dashes.
func (c Counters) byDashedName(name string) int64 {
	if v, ok := c[name]; ok {
		return v
	}
	for full, v := range c {
		if strings.ReplaceAll(full, "-", " ") == name {
			return v // no two counters differ in dashes only
		}
	}
	return 0
}

// valueIs retries a linearizable read until it succeeds. The first result must be the expected value.
type valueIs struct {
	statement *statement
	key       string
	value     string
	on        Target
	asked     *op
}

// readValue parses "value x 1", "value x none", "value x 1 on 3".
func readValue(t *tokens) (condition, error) {
	c := &valueIs{}
	if c.key = t.Next(); c.key == "" {
		return nil, t.Want("a key")
	}
	if c.value = t.Next(); c.value == "" {
		return nil, t.Want("a value, or none")
	}
	var err error
	if t.Take("on") {
		c.on, err = t.target()
	}
	return c, err
}

func (c *valueIs) begin(w *World, s *statement) {
	c.statement = s
	c.ask(w)
}

func (c *valueIs) ask(w *World) {
	c.asked = &op{kind: opGet, given: true, query: &mvcc.RangeRequest{Key: []byte(c.key)}}
	w.askMember(c.statement, c.asked, c.on)
}

func (c *valueIs) holds(w *World) bool {
	switch c.asked.answer {
	case AnswerPending:
		return false
	case AnswerOK:
		if got := valueOf(c.asked.read); got != c.value {
			w.scenarioFails(c.statement, "the value is %s", got)
		}
		return true
	}
	if w.now > c.asked.ret+50*millisecond {
		c.ask(w)
	}
	return false
}

func (c *valueIs) found(w *World) string {
	if c.asked.answer == AnswerOK {
		return "the value is " + valueOf(c.asked.read)
	}
	return fmt.Sprintf("the read of %s %s", c.key, foundOutcome(w, c.asked))
}

func valueOf(r *mvcc.RangeResult) string {
	if r == nil || len(r.KVs) == 0 {
		return "none"
	}
	return string(r.KVs[0].Value)
}

// readLocal parses "local x 1 on 3", which tests the member's applied state. That state may be stale.
func readLocal(t *tokens) (condition, error) {
	key, value := t.Next(), t.Next()
	if value == "" {
		return nil, t.Want("a key and a value, or none")
	}
	if !t.Take("on") {
		return nil, t.Want("on and a member")
	}
	target, err := t.target()
	found := func(n *Node) string {
		if got, ok := n.localValue(key); ok {
			return fmt.Sprintf("has the value %s for %s", shortened(got, 40), key)
		}
		return n.foundRole()
	}
	return stateless{foundOf(found, target), func(w *World) bool {
		got, ok := w.target(target).localValue(key)
		return ok && got == value
	}}, err
}

// localValue reads a key from the member's own state. It returns false if n is nil or can't be read.
func (n *Node) localValue(key string) (string, bool) {
	if n == nil || !n.up {
		return "", false
	}
	r, err := stateOf(n.rep).View().KV.Range(&mvcc.RangeRequest{Key: []byte(key)})
	return valueOf(r), err == nil
}

// decides holds once a member's Raft node reports a matching decision after the step has begun. words is a part of the
// decision's trace line, such as "pre-vote refused (leader's lease held) peer=n2".
type decides struct {
	who   Target
	words string
	by    *Node
	done  bool
}

func readDecides(t *tokens) (condition, error) {
	who, err := t.target()
	if err != nil {
		return nil, err
	}
	before := *t
	c := &decides{who: who, words: t.phrase()}
	known := slices.ContainsFunc(decisions(), func(name string) bool { return strings.HasPrefix(c.words, name) })
	if !known {
		decision, _, _ := strings.Cut(c.words, " (")
		if near := syntax.DidYouMean(decision, decisions()); near != "" {
			return nil, before.Fail("unexpected %q: expected a Raft decision%s", decision, near)
		}
		return nil, before.Want("a Raft decision (" + strings.Join(decisions(), ", ") + ")")
	}
	return c, nil
}

// phrase reads the words up to the end of the condition.
func (t *tokens) phrase() string {
	var words []string
	for !t.ends() {
		words = append(words, t.Next())
	}
	return strings.Join(words, " ")
}

// decisions returns the names of Raft's event kinds.
func decisions() (names []string) {
	for kind := raft.EventKind(1); kind <= raft.EventDisowned; kind++ {
		names = append(names, kind.String())
	}
	return names
}

func (c *decides) begin(w *World, _ *statement) {
	c.by, c.done = w.target(c.who), false
	w.scenario.awaited = c
}

func (c *decides) holds(*World) bool { return c.done }

func (c *decides) found(w *World) string {
	if c.done {
		return fmt.Sprintf("n%d has made that decision", c.by.id)
	}
	return foundOf(func(n *Node) string { return n.foundRole() + ", and has not made that decision since this line" }, c.who)(w)
}

// decided passes a Raft decision to the pending "decides" condition, if any.
func (w *World) decided(n *Node, ev raft.Event) {
	if c := w.scenario.awaited; c != nil && !c.done && c.by == n {
		c.done = strings.Contains(ev.String(), c.words)
	}
}

// arrival holds once a matching frame arrives after the step has begun. words is a part of the frame's trace line, such
// as "n1@2 → n3 ReadIndexReply read=3.b1#1 index=4".
type arrival struct {
	link     Link
	words    string
	from, to *Node
	done     bool
}

func readArrival(t *tokens) (condition, error) {
	a := Action{}
	before := *t
	link := &tokens{Line: t.Line}
	link.Words = t.Words[:min(1, len(t.Words))]
	if err := parseLinks(link, &a); err != nil || len(a.Links) != 1 {
		return nil, before.Want("a link (1>2)")
	}
	t.Next()
	t.members = append(t.members, link.members...)
	if err := t.checkMessageType(); err != nil {
		return nil, err
	}
	return &arrival{link: a.Links[0], words: t.phrase()}, nil
}

func (c *arrival) begin(w *World, _ *statement) {
	c.from, c.to, c.done = w.target(c.link.From), w.target(c.link.To), false
	w.scenario.expected = c
}

func (c *arrival) holds(*World) bool { return c.done }

func (c *arrival) found(*World) string {
	if c.done {
		return "such a frame has arrived"
	}
	return "no such frame has arrived since this line"
}

// arrived passes a frame to the pending "frame" condition, if any.
func (w *World) arrived(from raft.NodeID, to *Node, f transport.Frame) {
	if c := w.scenario.expected; c != nil && !c.done && c.to == to && c.from == w.node(from) {
		c.done = strings.Contains(frameText(f), c.words)
	}
}
