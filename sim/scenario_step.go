package sim

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/linearizability"
	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
)

// stepOf parses a step. text is the whole line, from which narration steps take their text verbatim.
func (t *tokens) stepOf(text string) (step, error) {
	if w := t.Peek(); w == "tell" || w == "question" {
		return t.tell(text)
	}
	switch t.Peek() {
	case "highlight":
		return t.highlight()
	case "wrong":
		return t.wrong(text)
	case "branch":
		return t.branchStep()
	}
	return t.step()
}

// stepNames are the words that begin a step, beside the actions.
var stepNames = []string{"put", "send", "expect", "claim", "wait", "name", "lease", "keep", "revoke", "delete", "compact", "corrupt", "audit", "view", "show", "watch", "user", "auth", "tell", "question", "highlight", "wrong", "branch", "manual", "step"}

// step parses the steps that need only the line's words.
func (t *tokens) step() (step, error) {
	switch t.Peek() {
	case "wait":
		t.Next()
		d, err := t.Duration()
		return &waitStep{d}, err
	case "name":
		t.Next()
		return t.nameStep()
	case "put", "send":
		return t.putStep()
	case "lease", "keep", "revoke":
		return t.leaseStep()
	case "delete", "compact":
		return t.changeStep()
	case "corrupt":
		return t.corruptStep()
	case "audit":
		return t.auditStep()
	case "view":
		return t.viewStep()
	case "show":
		return t.showStep()
	case "watch":
		return t.watchStep()
	case "user":
		return t.userStep()
	case "auth":
		return t.authStep()
	case "expect":
		t.Next()
		return t.expectation()
	case "claim":
		return t.claim()
	}
	if verbs[t.Peek()] == nil {
		return nil, t.WantOf("an action or another step", slices.Concat(verbNames(), stepNames, experimentWords))
	}
	a, err := t.action()
	return &actionStep{a}, err
}

// actionStep performs an action. An action without a target fails a written scenario. A replayed script skips the
// action, because shrinking may have removed the step that created the target.
type actionStep struct{ Action }

func (d *actionStep) run(w *World, s *statement) {
	switch {
	case w.perform(d.Action):
	case w.plan.Drawn:
		w.count.add("actions skipped without a target")
		w.trace.line(w.now, eventFault, 0, "skipped, because the action has no target%s: %s", w.missing(&d.Action), s.text)
	default:
		w.scenarioFails(s, "the action has no target%s", w.missing(&d.Action))
	}
}

// missing returns the reason why an action has no target, as the suffix of a message, or "".
func (w *World) missing(a *Action) string {
	named := append([]Target{a.Who, a.Peer}, slices.Concat(a.Groups...)...)
	for _, l := range a.Links {
		named = append(named, l.From, l.To)
	}
	for _, t := range named {
		n := w.target(t)
		switch {
		case t == (Target{}):
		case n == nil && t.Name == leaderName:
			return ": there is no leader"
		case n == nil:
			return ": " + w.absence([]Target{t})
		case n.removed:
			return fmt.Sprintf(": member %d was removed, and its machine is switched off", n.id)
		case a.Verb == "start" && n.up:
			return fmt.Sprintf(": member %d is already running", n.id)
		case !n.up && a.Verb != "partition":
			return fmt.Sprintf(": member %d is down%s", n.id, n.lastErrorText())
		}
	}
	if a.Verb == "partition" {
		return ": every two of its members share a group, so no link is cut"
	}
	return ""
}

// waitStep lets time pass.
type waitStep struct{ micros int64 }

func (d *waitStep) run(w *World, _ *statement) { w.runUntil(w.now+d.micros, nil) }

// nameStep gives a member, such as the current leader, a name for later steps.
type nameStep struct {
	name   string
	target Target
}

func (t *tokens) nameStep() (step, error) {
	d := &nameStep{}
	name, err := t.target()
	if err == nil && (name.ID != 0 || name.Name == leaderName) {
		return nil, t.Fail("the name must be a word other than leader")
	}
	if err != nil {
		return nil, err
	}
	d.name, t.members = name.Name, nil // this step defines the name
	d.target, err = t.target()
	return d, err
}

func (d *nameStep) run(w *World, s *statement) {
	n := w.target(d.target)
	if n == nil {
		w.scenarioFails(s, "there is no %s now", d.target)
		return
	}
	w.scenario.names[d.name] = n.id
}

// putStep writes a key, or with "send get" reads it: put waits for the
// acknowledgement, send doesn't.
type putStep struct {
	key, value string
	label      string // of the operation; the key if none is given
	on         Target // zero: the leader
	by         string // the client's name, which is also its user
	locally    bool   // a serializable read
	revision   int64  // to read at; 0: the current revision
	lease      string // that the key belongs to
	send       bool
}

func (t *tokens) putStep() (step, error) {
	d := &putStep{send: t.Take("send")}
	put := t.Take("put")
	if !put && !(d.send && t.Take("get")) {
		return nil, t.Want("put or get")
	}
	if d.key = t.Next(); d.key == "" {
		return nil, t.Want("a key")
	}
	if put {
		if d.value = t.Next(); d.value == "" {
			return nil, t.Want("a value")
		}
	}
	d.label = d.key
	return d, d.more(t)
}

// more parses a request's options, such as "on MEMBER", "as LABEL" and "by NAME".
func (d *putStep) more(t *tokens) (err error) {
	for {
		switch {
		case t.Take("on"):
			if d.on, err = t.target(); err != nil {
				return err
			}
		case t.Take("as"):
			if d.label = t.Next(); d.label == "" {
				return t.Want("a label")
			}
		case t.Take("by"):
			if d.by = t.Next(); d.by == "" {
				return t.Want("a client name")
			}
		case d.value == "" && t.Take("locally"):
			d.locally = true
		case d.value == "" && t.Take("revision"):
			if d.revision, err = t.Number(); err != nil {
				return err
			}
		case d.key != "" && d.value != "" && t.Take("repeat"):
			if err := d.repeat(t); err != nil {
				return err
			}
		case d.value != "" && t.Take("lease"):
			if d.lease = t.Next(); d.lease == "" {
				return t.Want("the name of a lease")
			}
		default:
			return nil
		}
	}
}

func (d *putStep) run(w *World, s *statement) {
	o := &op{kind: opPut, given: true, by: d.by}
	if d.value != "" {
		put := &mvcc.PutRequest{Key: []byte(d.key), Value: []byte(d.value)}
		if d.lease != "" {
			put.Lease = w.leaseNamed(s, d.lease)
		}
		o.body = put
	} else {
		o.kind, o.query = opGet, &mvcc.RangeRequest{Key: []byte(d.key), Serializable: d.locally, Revision: d.revision}
	}
	w.scenario.labels[d.label] = o
	if d.send {
		w.askMember(s, o, d.on)
		return
	}
	w.askAndWait(s, o, d.on)
}

// askAndWait sends a request, and fails the scenario unless the request succeeds.
func (w *World) askAndWait(s *statement, o *op, on Target) {
	w.askMember(s, o, on)
	w.runUntil(w.now+stepTimeout, func() bool { return o.answer != AnswerPending })
	if told := o.told(); told != AnswerOK {
		w.scenarioFails(s, "the outcome is %v (%v)", told, o.why())
	}
}

// stepTimeout is the default time limit of a step.
const stepTimeout = 10 * second

// probe returns a condition for runUntil that sends puts to the leader until a put succeeds.
func (w *World) probe() (done func() bool) {
	var o *op
	return func() bool {
		switch n := w.leader(); {
		case o != nil && o.answer == AnswerPending:
			return false
		case o != nil && o.answer == AnswerOK:
			return true
		case n != nil:
			o = &op{kind: opPut, given: true, body: &mvcc.PutRequest{Key: []byte("probe"), Value: []byte(micros(w.now).String())}}
			w.oneShotClient(n).send(o)
		}
		return false
	}
}

// oneShotClient makes a client that sends one request to one member.
func (w *World) oneShotClient(n *Node) *client {
	w.oneShotClients++
	c := &client{w: w, id: oneShotIDs + w.oneShotClients, node: n.id, known: map[string]mvcc.KeyValue{}, stop: true}
	c.user = auth.Root // the request has all permissions, unless a scenario's "by" names a user
	return c
}

// askMember sends a request to a member. If on is zero, it waits for a leader.
func (w *World) askMember(s *statement, o *op, on Target) {
	if on == (Target{}) {
		on = Target{Name: leaderName}
		w.runUntil(w.now+stepTimeout, func() bool { return w.leader() != nil })
	}
	n := w.target(on)
	if n == nil {
		w.scenarioFails(s, "there is no member %s to send the request to", on)
		return
	}
	c := w.oneShotClient(n)
	if o.by != "" {
		c.user = o.by
	}
	c.send(o)
}

// oneShotIDs is the base for the IDs of clients outside the random workload.
const oneShotIDs = 1000

// noteWrites records which entries contain each request, in the run of a scenario.
func (w *World) noteWrites(writes []*raft.Persist) {
	if w.scenario.placed == nil {
		return
	}
	for _, p := range writes {
		for i := range p.Entries {
			e := &p.Entries[i]
			if e.Type != raft.EntryCommand {
				continue
			}
			for batch := state.OpenBatch(e.Data); batch.Next(); {
				w.scenario.placed[batch.Command.ID] = append(w.scenario.placed[batch.Command.ID], e.ID())
			}
		}
	}
}

// holds reports whether a member's disk has the operation in its log.
func (n *Node) holds(o *op) bool {
	if o.request == nil {
		return false
	}
	return slices.ContainsFunc(n.w.scenario.placed[replica.RequestIDOf(o.request)], n.checker.shadow.holds)
}

// committed reports whether the operation was committed and applied.
func (w *World) committed(o *op) bool {
	if o.request == nil {
		return false
	}
	out := w.oracle.outcomes[replica.RequestIDOf(o.request)]
	return out != nil && out.applied
}

// leaseStep is "lease NAME DURATION", "keep NAME" or "revoke NAME", each with [on MEMBER] [by NAME]. It waits for the
// response.
type leaseStep struct {
	verb, name string
	ttl        int64 // seconds
	ask        putStep
}

func (t *tokens) leaseStep() (step, error) {
	d := &leaseStep{verb: t.Next()}
	if d.name = t.Next(); d.name == "" {
		return nil, t.Want("a name for the lease")
	}
	if d.verb == "lease" {
		before := *t
		ttl, err := t.Duration()
		if err != nil {
			return nil, err
		}
		if d.ttl = ttl / second; d.ttl == 0 || ttl%second != 0 {
			return nil, before.Fail("a lease's TTL must be whole seconds")
		}
	}
	d.ask.label, d.ask.value = d.name, d.verb
	return d, d.ask.more(t)
}

func (d *leaseStep) run(w *World, s *statement) {
	o := &op{given: true, by: d.ask.by}
	if d.verb == "lease" {
		w.scenario.leaseNames[d.name] = w.load.leases.newLease()
	}
	if o.lease = w.leaseNamed(s, d.name); o.lease == 0 {
		return
	}
	switch d.verb {
	case "lease":
		o.kind, o.body = opGrant, &state.LeaseGrantRequest{ID: o.lease, TTL: d.ttl}
	case "revoke":
		o.kind, o.body = opRevoke, &state.LeaseRevokeRequest{ID: o.lease}
	default:
		o.kind = opKeepAlive
	}
	w.askAndWait(s, o, d.ask.on)
}

// leaseNamed returns the ID of a named lease, or fails the scenario and returns 0.
func (w *World) leaseNamed(s *statement, name string) int64 {
	id := w.scenario.leaseNames[name]
	if id == 0 {
		w.scenarioFails(s, "no lease is named %s", name)
	}
	return id
}

// watchStep is "watch KEY [on MEMBER] [as LABEL] [by NAME]". It waits until the watch is created. The watch resumes on
// another member after a failure, and is subject to the checks of check_watch.go.
type watchStep struct {
	key string
	ask putStep
}

func (t *tokens) watchStep() (step, error) {
	t.Next()
	d := &watchStep{key: t.Next()}
	if d.key == "" {
		return nil, t.Want("a key")
	}
	d.ask.label, d.ask.value = d.key, "watch"
	return d, d.ask.more(t)
}

// storyWatch describes a watch that a scenario created.
type storyWatch struct {
	by string
	on *Node // the first member to connect to, or nil for any
	at int64 // when it was requested
}

func (d *watchStep) run(w *World, s *statement) {
	at := &watcher{request: mvcc.WatchRequest{Key: []byte(d.key)}}
	stream := &watchStream{w: w, index: len(w.load.streams), watchers: []*watcher{at}, user: auth.Root, story: &storyWatch{by: d.ask.by, at: w.now}}
	at.stream = stream
	if d.ask.by != "" {
		stream.user = d.ask.by
	}
	if d.ask.on != (Target{}) {
		if stream.story.on = w.target(d.ask.on); stream.story.on == nil {
			w.scenarioFails(s, "there is no member %s to send the request to", d.ask.on)
			return
		}
	}
	w.load.streams = append(w.load.streams, stream)
	w.scenario.watches[d.ask.label] = at
	stream.open()
	if !w.runUntil(w.now+stepTimeout, func() bool { return at.created }) {
		w.scenarioFails(s, "the watch was not created in time")
	}
}

// told lists the values that a watcher has received, "none" for a key that was deleted.
func (at *watcher) told() (values []string) {
	at.stream.eachResponse(func(r *linearizability.WatchResponse) {
		for _, e := range r.Events {
			values = append(values, eventValue(e.Deleted, []byte(e.KV.Value)))
		}
	})
	return values
}

func eventValue(deleted bool, value []byte) string {
	if deleted {
		return "none"
	}
	return string(value)
}

// eventsAre holds if a watch has delivered exactly these values, in order.
type eventsAre struct {
	label  string
	values []string
	by     *watcher
}

// readEvents parses "events x 1 2 none".
func readEvents(t *tokens) (condition, error) {
	c := &eventsAre{}
	if c.label = t.Next(); c.label == "" {
		return nil, t.Want("the label of a watch")
	}
	for !t.ends() {
		c.values = append(c.values, t.Next())
	}
	return c, nil
}

func (c *eventsAre) begin(w *World, s *statement) {
	if c.by = w.scenario.watches[c.label]; c.by == nil {
		w.scenarioFails(s, "no watch has the label %s", c.label)
	}
}

func (c *eventsAre) holds(*World) bool { return c.by != nil && slices.Equal(c.by.told(), c.values) }

func (c *eventsAre) found(*World) string {
	if c.by == nil {
		return "there is no such watch"
	}
	if told := c.by.told(); len(told) > 0 {
		return fmt.Sprintf("the watch delivered %s", strings.Join(told, " "))
	}
	return "the watch delivered no events"
}

// authStep is "auth on", "auth off" or "user NAME may read|write|read-write KEY". The last form creates a user and a
// role with that name if necessary, and grants the permission. Requests run as root unless "by" names a user.
type authStep struct{ changes []state.Body }

// accesses maps the words of the "user" step to permissions.
var accesses = map[string]auth.Access{"read": auth.Read, "write": auth.Write, "read-write": auth.ReadWrite}

func (t *tokens) userStep() (step, error) {
	t.Next()
	name := t.Next()
	if name == "" {
		return nil, t.Want("the name of a user")
	}
	if !t.Take("may") {
		return nil, t.Want("may and a permission (user ann may read x)")
	}
	access, ok := accesses[t.Peek()]
	if !ok {
		return nil, t.Want("read, write or read-write")
	}
	t.Next()
	key := t.Next()
	if key == "" {
		return nil, t.Want("a key")
	}
	return &authStep{[]state.Body{
		&auth.UserAdd{Name: name, NoPassword: true}, &auth.RoleAdd{Name: name}, &auth.UserGrant{User: name, Role: name},
		&auth.RoleGrant{Role: name, Permission: auth.Permission{Access: access, Key: []byte(key)}},
	}}, nil
}

func (t *tokens) authStep() (step, error) {
	t.Next()
	switch {
	case t.Take("on"):
		return &authStep{[]state.Body{
			&auth.UserAdd{Name: auth.Root, NoPassword: true}, &auth.RoleAdd{Name: auth.Root},
			&auth.UserGrant{User: auth.Root, Role: auth.Root}, &auth.Enable{},
		}}, nil
	case t.Take("off"):
		return &authStep{[]state.Body{&auth.Disable{}}}, nil
	}
	return nil, t.Want("on or off")
}

func (d *authStep) run(w *World, s *statement) {
	if w.plan.Load.Clients > 0 {
		w.scenarioFails(s, "background clients are anonymous, so all their requests would be denied; remove the clients line")
		return
	}
	for _, change := range d.changes {
		o := &op{kind: opAuth, given: true, by: auth.Root, body: change}
		w.askMember(s, o, Target{})
		w.runUntil(w.now+stepTimeout, func() bool { return o.answer != AnswerPending })
		// An earlier step may have created the user or the role.
		if told := o.told(); told != AnswerOK && (o.result == nil || !alreadyThere(o.result.Err)) {
			w.scenarioFails(s, "the outcome is %v (%v)", told, o.why())
			return
		}
	}
}

// A scenario can narrate its run. The explorer shows the text when the run reaches the line, and a trace prints it.
//
//	tell WORDS
//	tell with-rule WORDS          only if the scenario's rule is in force
//	tell without-rule WORDS       only in a run without the rule
//	question WORDS | [ ] ANSWER | [x] THE RIGHT ANSWER

// The values of Note.Rule.
const (
	withRule    = "with-rule"
	withoutRule = "without-rule"
)

// Rule is the rule that a lesson teaches. The lesson's run fails without the rule.
type Rule struct {
	Bug  string // the ID of the built-in variant or the mutant (sim/mutants) that removes the rule
	Text string
}

// tellStep is "tell" or "question".
type tellStep struct{ note Note }

func (d *tellStep) run(w *World, s *statement) {
	d.note.Line = s.line
	w.observer.note(d.note)
	w.trace.line(w.now, eventPhase, 0, "%s", d.note.Text)
	w.runUntil(w.now+1, nil) // give the next text a later timestamp
}

// tell reads the rest of a line that begins with tell or question.
func (t *tokens) tell(text string) (step, error) {
	word := t.Next()
	text = strings.TrimSpace(strings.TrimPrefix(text[strings.Index(text, word):], word))
	d := &tellStep{Note{Kind: NoteTell, Text: text}}
	for _, rule := range []string{withRule, withoutRule} {
		if t.Peek() == rule {
			d.note.Rule, d.note.Text = rule, strings.TrimSpace(strings.TrimPrefix(text, rule))
		}
	}
	if d.note.Text == "" {
		t.Words = nil
		return nil, t.Want("the text to show")
	}
	if word == "question" {
		d.note.Kind = NoteQuestion
		if !d.note.readAnswers() {
			return nil, t.Fail("a question needs at least two answers, exactly one of them marked right: question Is it safe? | [ ] yes | [x] no")
		}
	}
	t.Words = nil
	return d, nil
}

// readAnswers takes the answers out of a question's text.
func (n *Note) readAnswers() bool {
	parts := strings.Split(n.Text, "|")
	n.Text, n.Right = strings.TrimSpace(parts[0]), -1
	for i, p := range parts[1:] {
		p = strings.TrimSpace(p)
		answer, ok := strings.CutPrefix(p, "[ ]")
		if !ok {
			if answer, ok = strings.CutPrefix(p, "[x]"); !ok || n.Right >= 0 {
				return false
			}
			n.Right = i
		}
		if answer = strings.TrimSpace(answer); answer == "" {
			return false
		}
		n.Answers = append(n.Answers, answer)
	}
	return n.Right >= 0 && len(n.Answers) > 1 && n.Text != ""
}
