package cluster

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/course/service"
	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/laboratory/value"
)

const (
	// framesMax is the number of Raft's messages that a film keeps before its end.
	framesMax = 50_000
	// namedMax is the number of clients that the explorer draws, besides those of a failure.
	namedMax = 5
)

// camera records a run for the explorer, and never changes the run. The methods that the world calls accept nil.
type camera struct {
	sim.Film
	w       *world
	members [6]filmed // by ID
}

// filmed is a member's last look without its time, and the terms of its log by index.
type filmed struct {
	look  sim.Look
	terms map[uint64]uint64
}

func (c *camera) look(m *member) {
	if c == nil {
		return
	}
	f := &c.members[m.id]
	look := sim.Look{Node: uint8(m.id), Term: f.look.Term, Vote: f.look.Vote, First: f.look.First, Durable: f.look.Durable}
	for i := range c.w.size {
		look.Voters = append(look.Voters, i+1)
	}
	if p := m.process; p != nil {
		v := &p.view
		look.Up = true
		look.Role, look.Leader = v.Role.String(), uint8(v.Leader)
		look.Term, look.Vote = v.Term, uint8(v.Vote)
		look.First, look.Durable = v.SnapshotIndex+1, v.LastIndex
		look.Commit, look.Applied = v.Commit, p.machine.applied
	}
	unchanged := reflect.DeepEqual(look, f.look)
	before := f.look
	f.look = look
	look.At = c.w.now.Microseconds()
	look.Keep = look.Durable
	if look.Up {
		f.addEntries(&look, &before, m.process)
	}
	if !unchanged || look.Terms != nil {
		c.Looks = append(c.Looks, look)
	}
}

// addEntries adds the entries that have changed. Entries with the same index and term are equal, as are all earlier ones.
func (f *filmed) addEntries(look, before *sim.Look, p *process) {
	if f.terms == nil {
		f.terms = map[uint64]uint64{}
	}
	look.Keep = min(look.Keep, before.Durable)
	if look.First < before.First {
		look.Keep = 0
	}
	for look.Keep >= look.First && f.terms[look.Keep] != p.view.Entry(look.Keep).Term {
		look.Keep--
	}
	for i := max(look.Keep+1, look.First); i <= look.Durable; i++ {
		e := p.view.Entry(i)
		label, _, _ := strings.Cut(string(e.Command), " #")
		f.terms[i] = e.Term
		look.Terms = append(look.Terms, e.Term)
		look.Commands = append(look.Commands, label)
	}
}

// frame records a message of Raft. arrives is negative if the message is lost.
func (c *camera) frame(from, to int, message any, arrives time.Duration) {
	if c == nil {
		return
	}
	f := sim.FilmedFrame{Sent: c.w.now.Microseconds(), Arrives: -1, From: uint8(from), To: uint8(to), Kind: value.Kind(message), Text: value.Text(message)}
	if arrives >= 0 {
		f.Arrives = arrives.Microseconds()
	}
	c.Frames = append(c.Frames, f)
}

func (c *camera) links() {
	if c == nil {
		return
	}
	n := sim.FilmedNetwork{At: c.w.now.Microseconds()}
	for _, from := range c.w.members {
		for _, to := range c.w.members {
			if from != to && (from.isolated || to.isolated) {
				n.Cut = append(n.Cut, [2]int{from.id, to.id})
			}
		}
	}
	c.Networks = append(c.Networks, n)
}

// finish ends the film at the failure, if the run has one.
func (c *camera) finish() *sim.Film {
	f := cmp.Or(c.w.failure, &failure{at: c.w.now})
	c.Ends = f.at.Microseconds()
	c.Looks = slices.DeleteFunc(c.Looks, func(l sim.Look) bool { return l.At > c.Ends })
	c.Frames = slices.DeleteFunc(c.Frames, func(f sim.FilmedFrame) bool { return f.Sent > c.Ends })
	c.Frames = c.Frames[max(0, len(c.Frames)-framesMax):]
	highlights := c.addOperations(f)
	c.addSteps(f)
	if c.w.failure != nil {
		c.Notes = append(c.Notes, sim.Note{At: c.Ends, Kind: sim.NoteFailure, What: f.rule, Text: f.reason, Highlights: highlights,
			Reason: strings.Join(c.w.evidence(f), "\n")})
	}
	return &c.Film
}

// addOperations returns the highlights of the failure's operations and their entries.
func (c *camera) addOperations(f *failure) (highlights []string) {
	named := slices.Clone(c.w.clients[:min(len(c.w.clients), namedMax)])
	for _, op := range c.w.history {
		if op.began > f.at {
			break
		}
		if slices.Contains(f.subjects, op) {
			named = append(named, op.client)
			highlights = append(highlights, fmt.Sprint("request ", len(c.Asked)))
			for _, index := range op.copies(f.at) {
				highlights = append(highlights, "entry "+index)
			}
		}
		ask := op.filmed(f.at)
		if slices.Contains(named, op.client) {
			ask.By = op.client.name
		}
		c.Asked = append(c.Asked, ask)
	}
	return highlights
}

func (op *operation) filmed(end time.Duration) sim.FilmedAsk {
	ask := sim.FilmedAsk{At: op.began.Microseconds(), Answered: op.ended.Microseconds(), Node: uint8(max(op.member, 1))}
	switch op.Kind {
	case service.Get:
		ask.Text = "reads " + op.Key
	case service.Put:
		ask.Text = "writes " + op.Key + " = " + op.Value
	default:
		ask.Text = "appends " + op.Value + " to " + op.Key
	}
	ask.Text = value.Shorten(ask.Text)
	switch {
	case op.ret == 0 || op.ended > end:
		ask.Answer, ask.Answered = sim.AnswerPending.String(), -1
	case op.known:
		ask.Answer, ask.Value = sim.AnswerOK.String(), quoted(op.result).String()
	default:
		ask.Answer = sim.AnswerAmbiguous.String()
	}
	return ask
}

// addSteps marks the faults and the failure's steps on the timeline. A member's other steps appear among its events.
func (c *camera) addSteps(f *failure) {
	for _, s := range c.w.stepsUntil(f.at) {
		n := sim.Note{At: s.at.Microseconds(), Kind: sim.NoteAction, Text: s.text()}
		switch {
		case s.background || s.concerns(f.subjects):
		case s.member != 0:
			n.Kind, n.Node = sim.NoteDecision, uint8(s.member)
			n.Text = fmt.Sprintf(s.format, s.args...)
		default:
			continue
		}
		c.Notes = append(c.Notes, n)
	}
}
