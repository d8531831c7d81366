package world

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/internal/script"
	"github.com/holdfast-db/holdfast/sim/laboratory/value"
)

// condition is the subject of an "expect" line. The parser has verified the syntax of its words.
type condition struct {
	w     *World
	step  *script.Step
	words []string // after the condition's name
	// found describes the state that the condition is about.
	found func() string
}

// conditions maps a name to a function that is called when the scenario reaches the line, and returns the test.
var conditions = map[string]struct {
	needsView bool
	begin     func(*condition) func() bool
}{
	"leader":       {true, (*condition).leader},
	"leads":        {true, ofMember(memberStates["leader"])},
	"follower":     {true, ofMember(memberStates["follower"])},
	"up":           {false, ofMember(memberStates["up"])},
	"stopped":      {false, ofMember(memberStates["down"])},
	"caught-up":    {false, ofMember(func(m *member) bool { return m.up() && m.applied() == m.w.log.last() })},
	"state":        {true, (*condition).state},
	"term":         {true, (*condition).term},
	"term-changes": {true, (*condition).termChanges},
	"log":          {true, (*condition).log},
	"committed":    {false, (*condition).committed},
	"answer":       {false, (*condition).answer},
	"read":         {false, (*condition).read},
	"took":         {false, (*condition).took},
	"value":        {false, (*condition).value},
	"local":        {false, (*condition).local},
	"count":        {false, (*condition).count},
}

var memberStates = map[string]func(*member) bool{
	"leader":    (*member).leads,
	"follower":  func(m *member) bool { return m.is(consensus.Follower) },
	"candidate": func(m *member) bool { return m.is(consensus.Candidate) },
	"up":        (*member).up,
	"down":      func(m *member) bool { return !m.up() },
	"paused":    (*member).paused,
}

var memberNumbers = map[string]func(*member) uint64{
	"term":    func(m *member) uint64 { return m.view.Term },
	"vote":    func(m *member) uint64 { return uint64(m.view.Vote) },
	"follows": func(m *member) uint64 { return uint64(m.view.Leader) },
	"first":   func(m *member) uint64 { return m.view.SnapshotIndex + 1 },
	"last":    func(m *member) uint64 { return m.view.LastIndex },
	"durable": func(m *member) uint64 { return m.durable },
	"commit":  func(m *member) uint64 { return m.view.Commit },
}

func ofMember(test func(*member) bool) func(*condition) func() bool {
	return func(c *condition) func() bool { return c.member(0, test) }
}

// member returns a test of the member that a word names.
func (c *condition) member(word int, test func(*member) bool) func() bool {
	return func() bool {
		m := c.w.named(c.words[word])
		return m != nil && test(m)
	}
}

func (c *condition) number(word int) uint64 {
	n, _ := strconv.ParseInt(c.words[word], 10, 64)
	return uint64(n)
}

// request returns the request whose label is a word.
func (c *condition) request(word int) *request {
	r := c.w.player.labels[c.words[word]]
	if r == nil {
		c.w.failStep(c.step, "no put or get has the label %s", c.words[word])
	}
	c.found = func() string { return c.outcome(r) }
	return r
}

func (c *condition) outcome(r *request) string {
	text := fmt.Sprintf("the request %s is %s", commandText(r.command), r.answer)
	if r.answer == sim.AnswerOK {
		text += fmt.Sprintf(" after %s, with the value %s", duration(r.finished-r.began), value.Shorten(c.w.log.valueOf(r.version)))
	} else if r.index != 0 && !r.isRead() {
		text += fmt.Sprintf(" for its client, but was committed at index %d", r.index)
	}
	return text + "; " + describe(c.w.members)
}

// leader is "leader [not] [MEMBER …]".
func (c *condition) leader() func() bool {
	return func() bool {
		leader := c.w.leader()
		listed := slices.ContainsFunc(c.words, func(name string) bool { return c.w.named(name) == leader })
		return leader != nil && (len(c.words) == 0 || listed != (c.words[0] == "not"))
	}
}

// state is "state MEMBER … PROPERTY …".
func (c *condition) state() func() bool {
	members := len(c.step.Members)
	var tests []func() bool
	for i := members; i < len(c.words); i++ {
		test := memberStates[c.words[i]]
		if field := memberNumbers[c.words[i]]; field != nil {
			i++
			want := c.number(i)
			test = func(m *member) bool { return field(m) == want }
		}
		for word := range members {
			tests = append(tests, c.member(word, test))
		}
	}
	return func() bool { return !slices.ContainsFunc(tests, func(test func() bool) bool { return !test() }) }
}

// term is "term MEMBER < MEMBER".
func (c *condition) term() func() bool {
	return c.member(0, func(m *member) bool {
		other := c.w.named(c.words[2])
		return other != nil && cmp.Compare(m.view.Term, other.view.Term) == strings.Index("<=>", c.words[1])-1
	})
}

// termChanges is "term-changes < N".
func (c *condition) termChanges() func() bool {
	highest := func() (term uint64) {
		for _, m := range c.w.members {
			term = max(term, m.view.Term)
		}
		return term
	}
	from, limit := highest(), c.number(1)
	c.found = func() string {
		return fmt.Sprintf("the highest term was %d at this line, and now %s", from, describe(c.w.members))
	}
	return func() bool { return highest() < from+limit }
}

// log is "log MEMBER has|lacks LABEL".
func (c *condition) log() func() bool {
	r := c.request(2)
	return c.member(0, func(m *member) bool {
		i := slices.IndexFunc(m.entries, func(e consensus.Entry) bool { return e.Command == r.command })
		has := i >= 0 && m.view.SnapshotIndex+uint64(i) < m.durable || r.index != 0 && r.index <= m.view.SnapshotIndex
		return has == (c.words[1] == "has")
	})
}

// committed is "committed LABEL [on MEMBER]".
func (c *condition) committed() func() bool {
	r := c.request(0)
	if len(c.words) == 1 {
		return func() bool { return r.index != 0 }
	}
	return c.member(2, func(m *member) bool { return r.index != 0 && m.applied() >= r.index })
}

// answer is "answer LABEL OUTCOME".
func (c *condition) answer() func() bool {
	r := c.request(0)
	return func() bool { return r.answer.String() == c.words[1] }
}

// read is "read LABEL VALUE".
func (c *condition) read() func() bool {
	r := c.request(0)
	return func() bool { return r.isRead() && r.answer == sim.AnswerOK && c.w.log.valueOf(r.version) == c.words[1] }
}

// took is "took LABEL < DURATION".
func (c *condition) took() func() bool {
	r := c.request(0)
	limit, _ := time.ParseDuration(c.words[2])
	return func() bool { return r.answer != sim.AnswerPending && duration(r.finished-r.began) < limit }
}

// value is "value KEY VALUE [on MEMBER]". Failed reads are retried, and the first result must match.
func (c *condition) value() func() bool {
	w, get := c.w, script.Request{Key: c.words[0]}
	if len(c.words) > 2 {
		get.On = c.words[3]
	}
	r := w.ask(c.step, get)
	c.found = func() string { return c.outcome(r) }
	return func() bool {
		if r.answer == sim.AnswerOK {
			if got := w.log.valueOf(r.version); got != c.words[1] {
				w.failStep(c.step, "the value is %s", value.Shorten(got))
			}
			return true
		}
		if r.answer != sim.AnswerPending && w.now > r.finished+retryPause {
			r = w.ask(c.step, get)
		}
		return false
	}
}

// local is "local KEY VALUE on MEMBER".
func (c *condition) local() func() bool {
	log := &c.w.log
	return c.member(3, func(m *member) bool { return m.up() && log.valueOf(log.version(c.words[0], m.applied())) == c.words[1] })
}

func counterName(word string) string { return strings.ReplaceAll(word, "-", " ") }

// count is "count NAME >= N [more]".
func (c *condition) count() func() bool {
	name, least := counterName(c.words[0]), c.number(2)
	if len(c.words) > 3 {
		least += uint64(c.w.counters()[name])
	}
	c.found = func() string { return fmt.Sprintf("%q is %d", name, c.w.counters()[name]) }
	return func() bool { return uint64(c.w.counters()[name]) >= least }
}
