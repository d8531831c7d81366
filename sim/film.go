package sim

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// Film is a chronological record of a run's states and messages, for the explorer (see Options.Film). Recording doesn't
// affect the run. Times are µs. Events are numbered as in Result.Events, and in a scenario's "at event N".
type Film struct {
	// Begins is the first moment of the film, Ends the last one.
	Begins int64         `json:"begins"`
	Ends   int64         `json:"ends"`
	Looks  []Look        `json:"looks"`
	Frames []FilmedFrame `json:"frames"`
	Notes  []Note        `json:"notes"`
	// Entries describes the log entries that contain commands or a configuration.
	Entries []FilmedEntry `json:"entries"`
	Asked   []FilmedAsk   `json:"asked"`
	// Timers and Networks record each change of an election timer and of the links.
	Timers   []FilmedTimer   `json:"timers"`
	Networks []FilmedNetwork `json:"networks"`
	// Storage is for the explorer's storage views; only the run of a scenario has it.
	Storage *storageFilm `json:"storage,omitempty"`
	// Cut is set if the film reached its size limit, and lacks the end of the run.
	Cut bool `json:"cut,omitempty"`
}

// Look is a member's state, from the time At until its next Look.
type Look struct {
	At    int64  `json:"at"`
	Event uint64 `json:"event"`
	Node  uint8  `json:"node"`
	// Up is set if the process is running. Otherwise the Look describes the member's disk.
	Up     bool   `json:"up"`
	Role   string `json:"role,omitempty"`
	Term   uint64 `json:"term"`
	Vote   uint8  `json:"vote,omitempty"`
	Leader uint8  `json:"leader,omitempty"`
	Voters []int  `json:"voters,omitempty"` // in the member's active configuration
	// The log starts at index First. Entries up to Keep are unchanged since the previous Look, and Terms has the terms
	// of the remaining entries.
	First uint64   `json:"first"`
	Keep  uint64   `json:"keep"`
	Terms []uint64 `json:"terms,omitempty"`
	// Commands has a text for each of Terms, in the run of a protocol of package consensus. It replaces Film.Entries,
	// because an index and a term need not identify an entry there.
	Commands []string `json:"commands,omitempty"`
	// The highest indexes that the member is writing, and knows to be durable, committed and applied.
	Writing uint64 `json:"writing,omitempty"`
	Durable uint64 `json:"durable"`
	Commit  uint64 `json:"commit"`
	Applied uint64 `json:"applied"`
	// Rotten lists the indexes of the entries that are corrupt on disk.
	Rotten []uint64 `json:"rotten,omitempty"`
	Standing
}

// FilmedFrame is a message between members. Arrives is -1 if it was lost. A step "at event Event" runs just before the
// message is sent.
type FilmedFrame struct {
	Sent    int64  `json:"sent"`
	Arrives int64  `json:"arrives"`
	Event   uint64 `json:"event"`
	From    uint8  `json:"from"`
	To      uint8  `json:"to"`
	Kind    string `json:"kind"`
	Text    string `json:"text"`
	Entries int    `json:"entries,omitempty"` // the number of log entries
	Refuses bool   `json:"refuses,omitempty"`
	// Entry is the FilmedEntry.Text of its entry, if it carries exactly one.
	Entry string `json:"entry,omitempty"`
}

// NoteKind is the kind of a Note.
type NoteKind string

// The kinds of notes.
const (
	NoteAction   NoteKind = "action"   // an Action was performed
	NoteDecision NoteKind = "decision" // a Raft node reported a decision
	NoteStep     NoteKind = "step"     // the scenario reached a line
	NoteMet      NoteKind = "met"      // an expectation was met
	NoteTell     NoteKind = "tell"     // the scenario shows a text
	NoteQuestion NoteKind = "question" // the scenario asks a question
	NoteFailure  NoteKind = "failure"  // a check or an expectation failed
	NoteEnd      NoteKind = "end"      // a process exited by itself
	NoteFault    NoteKind = "fault"    // a fault has struck a member, or a member has found damage
	NoteRepair   NoteKind = "repair"   // a member's fault has ended, or the member has repaired damage
	NotePhase    NoteKind = "phase"
)

// Note is an event on a Film's timeline.
type Note struct {
	At     int64    `json:"at"`
	Event  uint64   `json:"event"`
	Kind   NoteKind `json:"kind"`
	Node   uint8    `json:"node,omitempty"`
	Text   string   `json:"text"`
	Line   int      `json:"line,omitempty"` // in the scenario
	What   string   `json:"what,omitempty"` // the kind of a decision, or the name of a failed check
	Reason string   `json:"reason,omitempty"`
	Term   uint64   `json:"term,omitempty"`
	Peer   uint8    `json:"peer,omitempty"`
	Index  uint64   `json:"index,omitempty"`
	// Words is an action as a sentence. Its Text is a statement of the scenario language.
	Words string `json:"words,omitempty"`
	// Answers are a question's choices, and Right is the index of the correct choice.
	Answers []string `json:"answers,omitempty"`
	Right   int      `json:"right,omitempty"`
	// Corrections is empty, or says for each answer why it is wrong ("" if the scenario doesn't say).
	Corrections []string `json:"corrections,omitempty"`
	// Highlights names the parts of the picture that a text is about, such as "member 2" or "entry 4 on 1".
	Highlights []string `json:"highlights,omitempty"`
	// Rule restricts a text to runs with, or without, the scenario's rule.
	Rule string `json:"rule,omitempty"`
}

// FilmedEntry describes the content of a log entry.
type FilmedEntry struct {
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
	Text  string `json:"text"`
}

// FilmedAsk is a client's request. Answered is -1 if the request has not ended.
type FilmedAsk struct {
	At       int64  `json:"at"`
	Answered int64  `json:"answered"`
	Client   int    `json:"client"`
	By       string `json:"by,omitempty"` // the client's name in the scenario
	Node     uint8  `json:"node"`
	Text     string `json:"text"`
	Answer   string `json:"answer"`
	Value    string `json:"value,omitempty"`
	// Arrived is when the request reached the member's machine, and Responded when the response that
	// the client received left the member. Each is 0 if no such message travelled.
	Arrived   int64 `json:"arrived,omitempty"`
	Responded int64 `json:"responded,omitempty"`
}

// filmMax bounds each list of a film: some tens of megabytes as JSON.
const filmMax = 200_000

// camera is the observer that records a Film.
type camera struct {
	Film
	scene
	w     *World
	from  int64
	to    int64
	last  map[raft.NodeID]*filmed
	next  filmed // the memory for the next look, most of which equal the last look
	known map[raft.EntryID]bool
	// rotten lists each member's corrupt entries, until its next start has repaired them.
	rotten map[raft.NodeID][]uint64
	// corrupt lists the members whose disks have damage that no process has repaired yet.
	corrupt map[raft.NodeID]bool
	// repairing has, for each member, the epoch of the last process that found damage at its start.
	repairing map[raft.NodeID]uint64
	mail      mail
	storage   *storageCamera // nil without a scenario
	ledger    *ledger
	changes   []*filmedChange
	// failures has the first failure of each check, except for the scenario's own expectations.
	failures []Failure
}

// filmed is a Look with the terms of the whole log.
type filmed struct {
	look  Look
	terms []uint64
}

// nothingFilmed stands for the previous look of a member that has none.
var nothingFilmed = &filmed{look: Look{First: 1}}

func newCamera(w *World, o *Options) *camera {
	c := &camera{
		w: w, from: o.FilmFrom, to: cmp.Or(o.FilmTo, math.MaxInt64), Film: Film{Begins: o.FilmFrom}, ledger: newLedger(w),
		last: map[raft.NodeID]*filmed{}, known: map[raft.EntryID]bool{}, rotten: map[raft.NodeID][]uint64{},
		corrupt: map[raft.NodeID]bool{}, repairing: map[raft.NodeID]uint64{}, mail: newMail(),
	}
	if o.Scenario != nil {
		c.storage = newStorageCamera(w)
	}
	return c
}

// rolls reports whether the camera is recording. A scenario's film omits the final phases, which are the same in all
// runs.
func (c *camera) rolls() bool {
	if c.w.now < c.from || c.w.now > c.to || c.Cut || c.w.scenario.placed != nil && c.w.phase > PhaseStable {
		return false
	}
	c.Cut = len(c.Looks) >= filmMax || len(c.Frames) >= filmMax || len(c.Notes) >= filmMax
	return !c.Cut
}

// over reports whether the run has failed, and has passed the end of the film.
func (c *camera) over() bool { return c.w.failure != nil && c.w.now > c.to }

// look records a member if it differs from its last look.
func (c *camera) look(n *Node) {
	if !c.rolls() {
		return
	}
	if len(c.last) == 0 { // the first look also records the other members
		c.last[n.id] = nothingFilmed
		for _, o := range c.w.nodes {
			if o != n && o.epoch > 0 {
				c.take(o)
			}
		}
	}
	c.take(n)
	c.network()
}

// stepEnded records the step of an actor. In most steps only time passes, which changes nothing but the election timer.
func (c *camera) stepEnded(n *Node, a *actor) {
	if a.id == replica.ToCore {
		c.ledger.afterCore(n, a.out.Events)
	}
	c.noteDamage(n, &a.out)
	if a.out.HandOver != replica.HandOverNone {
		c.noteHandOver(n, a.out.HandOver)
	}
	if !c.rolls() {
		return
	}
	last, out := c.last[n.id], &a.out
	switch {
	case last == nil, len(a.events)+len(out.Events)+len(out.Frames)+len(out.Jobs)+len(out.Trace) > 0, last.look.faulty():
		c.look(n)
	case a.id == replica.ToCore:
		c.timer(n)
	}
}

func (c *camera) take(n *Node) {
	before := c.last[n.id]
	if before == nil {
		before = nothingFilmed
	}
	if !n.up {
		c.abandonChanges(n)
	}
	c.timer(n)
	now := &c.next
	n.film(now)
	l := &now.look
	l.Keep, l.Rotten, l.Faults = sameUpTo(before, now), c.rotten[n.id], c.faultsOf(n)
	if before != nothingFilmed && l.same(&before.look) && l.Keep >= before.end() && l.Keep >= now.end() {
		return
	}
	c.noteEndedFaults(&before.look, l)
	l.At, l.Event = c.w.now, c.w.trace.events
	l.Terms = slices.Clone(now.terms[max(l.Keep+1, l.First)-l.First:])
	c.last[n.id] = &filmed{*l, slices.Clone(now.terms)}
	c.Looks = append(c.Looks, *l)
	l.Voters, l.Progress = nil, nil // they now belong to the film
}

// same compares all but the log.
func (l *Look) same(b *Look) bool {
	return l.Up == b.Up && l.Role == b.Role && l.Term == b.Term && l.Vote == b.Vote && l.Leader == b.Leader &&
		l.First == b.First && l.Writing == b.Writing && l.Durable == b.Durable && l.Commit == b.Commit && l.Applied == b.Applied &&
		slices.Equal(l.Voters, b.Voters) && slices.Equal(l.Rotten, b.Rotten) && l.Standing.same(&b.Standing)
}

func (c *camera) stopped(n *Node) {
	c.ledger.stopped(n)
	c.look(n)
}

func (c *camera) memberChanged(n *Node) { c.look(n) }
func (c *camera) recovered(n *Node)     { c.ledger.started(n) }
func (c *camera) syncRetried(n *Node)   { c.ledger.syncRetried(n) }

// end is the last index of the log.
func (f *filmed) end() uint64 { return f.look.First + uint64(len(f.terms)) - 1 }

// sameUpTo returns the last index up to which two logs match. Entries that b has compacted count as matching. If b
// starts earlier than a, as when a crash undoes a snapshot's installation, no entry of b counts.
func sameUpTo(a, b *filmed) uint64 {
	i := b.look.First
	if i < a.look.First {
		return i - 1
	}
	for i <= a.end() && i <= b.end() && a.terms[i-a.look.First] == b.terms[i-b.look.First] {
		i++
	}
	return i - 1
}

// film reads a member into f, whose memory it reuses: the member's process, or its disk if none runs.
func (n *Node) film(f *filmed) {
	if !n.up || n.rep == nil {
		v := n.logView()
		*f = filmed{terms: v.Terms, look: Look{
			Node: v.Node, Up: v.Up, Term: v.Term, Vote: uint8(n.checker.shadow.hard.Vote), First: max(v.First, 1), Durable: uint64(n.checker.shadow.last()),
			Standing: n.standing(nil, nil),
		}}
		return
	}
	node := raftOf(n.rep)
	s := node.Status()
	f.terms = appendTerms(f.terms[:0], node, s.First, s.Last)
	f.look = Look{
		Node: uint8(n.id), Up: true, Role: s.Role.String(), Term: uint64(s.Term), Vote: uint8(s.Vote), Leader: uint8(s.Leader),
		First: max(uint64(s.First), 1), Durable: uint64(s.Persisted), Commit: uint64(s.Commit), Applied: n.last.applied,
		Voters: f.look.Voters[:0], Standing: n.standing(&s, f.look.Progress[:0]),
	}
	for _, m := range s.Config.Config.Members {
		if m.Voter {
			f.look.Voters = append(f.look.Voters, int(m.ID))
		}
	}
	// Raft's status omits the writes that wait for a sync.
	writing := n.checker.shadow.last()
	for _, p := range n.checker.shadow.inflight {
		if len(p.Entries) > 0 {
			writing = p.Entries[len(p.Entries)-1].Index
		}
	}
	if writing > s.Persisted {
		f.look.Writing = uint64(writing)
	}
}

// appendTerms appends the terms of a range of a log. It looks up only the ends of each run of equal terms.
func appendTerms(terms []uint64, node *raft.Node, first, last raft.Index) []uint64 {
	if first > last {
		return terms
	}
	a, _ := termAt(node, first) // every index of the log has a term
	if b, _ := termAt(node, last); a != b {
		middle := first + (last-first)/2
		return appendTerms(appendTerms(terms, node, first, middle), node, middle+1, last)
	}
	for range last - first + 1 {
		terms = append(terms, uint64(a))
	}
	return terms
}

// frameSent records a message; delay is -1 if it is lost.
func (c *camera) frameSent(from, to raft.NodeID, frame []byte, delay int64) {
	if !c.rolls() {
		return
	}
	f := FilmedFrame{Sent: c.w.now, Arrives: -1, Event: c.w.between, From: uint8(from), To: uint8(to), Kind: "damaged", Text: "a damaged frame"}
	if delay >= 0 {
		f.Arrives = c.w.now + delay
	}
	if d, _, err := transport.DecodeFrame(frame); err == nil {
		if m, err := transport.DecodeMessage(d.Payload); d.Kind == transport.KindRaft && err == nil {
			f.Kind, f.Text, f.Entries, f.Refuses = m.Type.String(), m.String(), len(m.Entries), m.Reject
			if len(m.Entries) == 1 {
				f.Entry = entryText(&m.Entries[0])
			}
		} else {
			f.Kind, f.Text = d.Kind.String(), frameText(d)
		}
	}
	c.Frames = append(c.Frames, f)
	c.mail.post(frame, f.Arrives)
}

// checkFailed records each check's first failure, and every failed expectation.
func (c *camera) checkFailed(f *Failure) {
	if f.Check != scenarioCheck && slices.ContainsFunc(c.Notes, func(n Note) bool { return n.What == f.Check }) {
		return
	}
	c.failures = withFailure(c.failures, f)
	c.note(Note{Kind: NoteFailure, Node: f.Node, What: f.Check, Text: f.Text})
}

// withFailure adds the first failure of a check to a list. f may be nil.
func withFailure(list []Failure, f *Failure) []Failure {
	if f == nil || f.Check == scenarioCheck || slices.ContainsFunc(list, func(o Failure) bool { return o.Check == f.Check }) {
		return list
	}
	return append(list, *f)
}

func (c *camera) note(n Note) {
	if c.rolls() {
		n.At, n.Event = c.w.now, c.w.trace.events
		c.Notes = append(c.Notes, n)
		c.storage.noted(&n)
	}
}

func (c *camera) exiting(n *Node, reason string) {
	c.note(Note{Kind: NoteEnd, Node: uint8(n.id), Text: "ends: " + reason, Reason: reason})
}

// decided records a Raft decision and its reason.
func (c *camera) decided(n *Node, ev raft.Event) {
	if ev.Kind == raft.EventMessageDropped {
		return
	}
	if ev.Kind == raft.EventConflict || ev.Kind == raft.EventDisowned {
		c.mail.halted[n.id] = n.epoch
	}
	note := Note{
		Kind: NoteDecision, Node: uint8(n.id), Text: ev.String(), What: ev.Kind.String(),
		Term: uint64(ev.Term), Peer: uint8(ev.Peer), Index: uint64(ev.Index),
	}
	if ev.Reason != raft.ReasonNone {
		note.Reason = ev.Reason.String()
	}
	c.note(note)
}

// persisting adds descriptions of new entries to the film.
func (c *camera) persisting(events []replica.Event) {
	for _, ev := range events {
		p := replica.PersistOf(ev)
		if p == nil {
			continue
		}
		for i := range p.Entries {
			if e := &p.Entries[i]; !c.known[e.ID()] {
				c.known[e.ID()] = true
				if text := entryText(e); text != "" {
					c.Entries = append(c.Entries, FilmedEntry{uint64(e.Index), uint64(e.Term), text})
				}
			}
		}
	}
}

// entryText describes an entry's content in a few words.
func entryText(e *raft.Entry) string {
	switch {
	case e.Type == raft.EntryConfig:
		return votersText(e)
	case e.Type != raft.EntryCommand || len(e.Data) == 0:
		return ""
	}
	const most = 24
	text := ""
	for batch := state.OpenBatch(e.Data); batch.Next(); {
		if text != "" {
			return text + " …"
		}
		text = "command"
		if body, err := state.DecodeBody(batch.Command.Body); err == nil {
			if put, ok := body.(*mvcc.PutRequest); ok {
				text = shortened(string(put.Key)+"="+string(put.Value), most)
			}
		}
	}
	return text
}

// votersText describes a configuration entry: "voters {1 4 5}", or "joint voters {1 2 3} and {1 4 5}".
func votersText(e *raft.Entry) string {
	config, err := raft.DecodeConfiguration(e.Data)
	if err != nil {
		return "config"
	}
	set := func(has func(raft.Member) bool) string {
		var ids []string
		for _, m := range config.Members {
			if has(m) {
				ids = append(ids, fmt.Sprint(uint64(m.ID)))
			}
		}
		return "{" + strings.Join(ids, " ") + "}"
	}
	voters := set(func(m raft.Member) bool { return m.Voter })
	if config.Joint() {
		return "joint voters " + set(func(m raft.Member) bool { return m.OldVoter }) + " and " + voters
	}
	return "voters " + voters
}

func shortened(text string, most int) string {
	if r := []rune(text); len(r) > most {
		return string(r[:most]) + "…"
	}
	return text
}

func (c *camera) finish(r *Result) {
	c.Ends = min(c.w.now, c.to)
	c.Storage = c.storage.finish()
	if c.w.load != nil {
		c.addRequests()
	}
	r.Film, r.explainer = &c.Film, newExplainer(c)
}

// addRequests merges the requests of clients and operators with the watch events, in order of time.
func (c *camera) addRequests() {
	events := c.Asked
	c.Asked = nil
	for _, o := range c.w.load.ops {
		if o.call < c.from || o.call > c.to || len(c.Asked) >= filmMax {
			continue
		}
		a := FilmedAsk{At: o.call, Answered: o.ret, Client: o.client, By: o.by, Node: uint8(o.node.id), Text: o.short(), Answer: o.told().String()}
		a.Arrived, a.Responded = o.arrived, o.responded
		if o.answer == AnswerPending {
			a.Answered = -1
		}
		if o.read != nil && o.answer == AnswerOK {
			a.Value = "none"
			for _, kv := range o.read.KVs {
				a.Value = shortened(string(kv.Value), 24)
			}
		}
		c.Asked = append(c.Asked, a)
	}
	c.Asked = append(c.Asked, events...)
	for _, f := range c.changes {
		c.Asked = append(c.Asked, f.FilmedAsk)
	}
	slices.SortStableFunc(c.Asked, func(a, b FilmedAsk) int { return cmp.Compare(a.At, b.At) })
}

// watchDelivered records an event of a watch that the scenario created.
func (c *camera) watchDelivered(at *watcher, ev *mvcc.Event) {
	s := at.stream
	if s.story == nil || !c.rolls() {
		return
	}
	c.Asked = append(c.Asked, FilmedAsk{
		At: c.w.now, Answered: c.w.now, Client: oneShotIDs + s.index, By: s.story.by, Node: uint8(s.node.id),
		Text: "watches " + shortened(string(ev.KV.Key), 24), Answer: AnswerOK.String(),
		Value: shortened(eventValue(ev.Type == mvcc.EventDelete, ev.KV.Value), 24),
	})
}

// short describes the operation in a few words, such as "reads x".
func (o *op) short() string {
	switch {
	case o.storageText() != "":
		return o.storageText()
	case o.query != nil && len(o.query.End) == 0 && o.query.Serializable:
		return "reads " + shortened(string(o.query.Key), 24) + " locally"
	case o.query != nil && len(o.query.End) == 0:
		return "reads " + shortened(string(o.query.Key), 24)
	case o.kind == opPut:
		if put, ok := o.body.(*mvcc.PutRequest); ok {
			return shortened("writes "+string(put.Key)+" = "+string(put.Value), 40)
		}
	}
	if o.kind == opAuth {
		return "changes who may do what"
	}
	return opTable[o.kind].name
}
