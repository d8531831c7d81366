package explore

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/holdfast-db/holdfast/sim"
)

// Request says which run to show: a story of the library, the text of one, or a seed.
type Request struct {
	Story string `json:"story,omitempty"`
	Text  string `json:"text,omitempty"`
	Seed  uint64 `json:"seed,omitempty"`
	// Sandbox is the number of members of a cluster without a script.
	Sandbox int `json:"sandbox,omitempty"`
	// Paper runs the sandbox without pre-vote and CheckQuorum, as in Figure 2 of the Raft paper.
	Paper bool `json:"paper,omitempty"`
	// Acts are the user's actions in a scenario or the sandbox, such as "at 1.5 crash 2", in order of time.
	// The run then lasts until Until, µs.
	Acts  []string `json:"acts,omitempty"`
	Until int64    `json:"until,omitempty"`
	// Do lists the reader's actions, as lines such as "at event 812 crash 2".
	Do []string `json:"do,omitempty"`
	// Bug is the ID of the scenario's rule, to remove that rule, or of any mutant; "" for none.
	Bug string `json:"bug,omitempty"`
	// Faults are the only ones that may happen in a drawn run, separated by commas.
	Faults string `json:"faults,omitempty"`
	// From is the time at which the film begins, in µs. If From is 0, the film begins with the run, or shortly before a
	// seed's failure.
	From int64 `json:"from,omitempty"`
	// Why asks for an explanation of something in the run. The Answer then has only its Why.
	Why *sim.Subject `json:"why,omitempty"`
	// States is a budget for the search of SearchLesson. The Answer then has only its Searched.
	States int `json:"states,omitempty"`
	// AnyBug lets a new bug hunt plant bugs that no lesson prepares for.
	AnyBug bool `json:"anyBug,omitempty"`
}

// Answer is a run, as far as it can be looked at.
type Answer struct {
	Title   string    `json:"title"`
	About   string    `json:"about,omitempty"`
	Text    string    `json:"text,omitempty"` // the scenario as the page saves it
	Lesson  int       `json:"lesson,omitempty"`
	Rule    *sim.Rule `json:"rule,omitempty"`
	Bug     string    `json:"bug,omitempty"`
	Faults  string    `json:"faults,omitempty"`
	Seed    uint64    `json:"seed"`
	Hash    string    `json:"hash"` // as the command prints it
	Events  uint64    `json:"events"`
	More    bool      `json:"more,omitempty"` // the run goes on after the film
	Verdict string    `json:"verdict"`        // passed, crashed, unsafe, stuck
	Failure *Failure  `json:"failure,omitempty"`
	Command string    `json:"command"` // that repeats the run
	Film    *sim.Film `json:"film"`

	// Protocol is nil in a run of Holdfast's member.
	Protocol *Implementation `json:"protocol,omitempty"`
	// Summary is the outcome of the run in one sentence.
	Summary string `json:"summary"`
	// Violated names the property that a failing lesson violates.
	Violated string `json:"violated,omitempty"`
	// Suspects are the choices of a bug hunt, and Right is the index of the planted bug.
	Suspects []string `json:"suspects,omitempty"`
	Right    int      `json:"right,omitempty"`
	// NarrationOff is the first action of Request.Do in a scenario. The film has no narration from then on.
	NarrationOff *Moment          `json:"narrationOff,omitempty"`
	Why          *sim.Explanation `json:"why,omitempty"`
	Searched     *Searched        `json:"searched,omitempty"`

	// Kept is set by Abridge. Up to the time unchanged, the film equals that of the previous Answer with a film.
	Kept      *Kept `json:"kept,omitempty"`
	unchanged int64
}

// Implementation tells the page which optional interfaces a protocol has.
type Implementation struct {
	Name     string `json:"name"`
	View     bool   `json:"view"`
	Campaign bool   `json:"campaign"`
	// Recorded is set if the server can't repeat the run with the reader's actions.
	Recorded bool `json:"recorded,omitempty"`
}

// Failure is the first check that failed.
type Failure struct {
	At    int64  `json:"at"`
	Node  uint8  `json:"node,omitempty"`
	Check string `json:"check"`
	Text  string `json:"text"`
	// Sentence summarizes the failure in plain words; Text has the details.
	Sentence string `json:"sentence"`
}

// How much of a drawn run is shown at a time, µs.
const (
	partLength    = 2_000_000
	beforeFailure = 1_500_000
	afterFailure  = 300_000
)

// Play runs the requested simulation.
func Play(q *Request) (*Answer, error) {
	lastRun.Lock()
	defer lastRun.Unlock()
	if q.Story == SearchLesson {
		return playSearchLesson(q)
	}
	if q.Why != nil {
		return explain(q)
	}
	return play(q)
}

// NeedsBuild reports whether the request names a mutant that only another build of the simulator has.
func (q *Request) NeedsBuild() bool { return q.Bug != "" && !q.withoutRule() }

// withoutRule reports whether Bug is the built-in rule of the request's scenario.
func (q *Request) withoutRule() bool {
	if q.Bug == "" || q.Seed != 0 {
		return false
	}
	if q.Story == SearchLesson {
		return q.Bug == searchRule.Bug
	}
	s, err := q.scenario()
	return err == nil && s.Rule.Bug == q.Bug && s.Rule.BuiltIn()
}

// options returns the options of the request's run. Each call parses the scenario again, because its steps keep state.
func (q *Request) options() (o sim.Options, err error) {
	o = sim.Options{Seed: q.Seed, Do: q.Do, WithoutRule: q.withoutRule(), Film: true, FilmFrom: q.From, GoOn: true}
	if q.Faults != "" {
		o.Faults = strings.Split(q.Faults, ",")
	}
	if err := cmp.Or(sim.CheckDo(q.Do), sim.CheckFaults(o.Faults)); err != nil || q.Seed != 0 {
		return o, err
	}
	o.Scenario, err = q.scenario()
	return o, err
}

func play(q *Request) (*Answer, error) {
	o, err := q.options()
	if err != nil {
		return nil, err
	}
	a := &Answer{Title: fmt.Sprintf("seed %d", q.Seed), Bug: q.Bug, Faults: q.Faults, Command: q.command()}
	if s := o.Scenario; s != nil {
		a.Title, a.About, a.Lesson = s.Title, s.About, s.Lesson
		a.Text, _ = q.text() // options has checked the text
		a.Text = q.saved(a.Text, s)
		if s.Rule.Bug != "" {
			a.Rule = &s.Rule
		}
		if s.RuleRemoved && q.Bug == "" {
			a.Bug = s.Rule.Bug
		}
	} else {
		o.FilmFrom, o.FilmTo = part(q, o)
	}
	r, unchanged := run(q, o)
	if !lastRun.unseen {
		a.unchanged = unchanged
	}
	a.More = o.FilmTo != 0 && r.Virtual > o.FilmTo
	a.setResult(&r)
	if o.Scenario != nil {
		a.NarrationOff = firstAction(a.Film, q.Do)
	}
	a.editNotes(q)
	a.Summary = a.summarize(a.Rule != nil && a.Rule.Bug == a.Bug)
	a.Violated = a.violated()
	lastRun.key, lastRun.result, lastRun.unseen = q.runKey(), &r, false
	return a, nil
}

func (a *Answer) setResult(r *sim.Result) {
	a.Seed, a.Hash, a.Events, a.Verdict, a.Film = r.Seed, fmt.Sprintf("%016x", r.Hash), r.Events, r.Class.String(), r.Film
	if f := r.Failure; f != nil {
		a.Failure = &Failure{At: f.At, Node: f.Node, Check: f.Check, Text: f.Text, Sentence: sentence(f.Check)}
	}
}

// part chooses the time span to show of a random run, which lasts for minutes and has a million events: the requested
// span or, if the run fails, the time around the failure.
func part(q *Request, o sim.Options) (from, to int64) {
	if q.From != 0 {
		return q.From, q.From + partLength
	}
	o.Film, o.GoOn = false, false
	if r := sim.Run(o); r.Failure != nil {
		return max(0, r.Failure.At-beforeFailure), r.Failure.At + afterFailure
	}
	return 0, partLength
}

// text returns the scenario with the user's actions.
func (q *Request) text() (string, error) {
	text := q.Text
	if q.Story != "" {
		var ok bool
		if text, ok = sim.Story(q.Story); !ok {
			return "", fmt.Errorf("unknown scenario %q; the library has %s", q.Story, strings.Join(sim.Stories(), ", "))
		}
	}
	if text == "" && q.Sandbox == 0 {
		return "", errors.New("the request names no run; give a scenario's name, its text, or a seed")
	}
	return q.withActs(text)
}

func (q *Request) scenario() (*sim.Scenario, error) {
	text, err := q.text()
	if err != nil {
		return nil, err
	}
	return sim.ParseScenario(text)
}

// command repeats the run in a terminal.
func (q *Request) command() string {
	var b strings.Builder
	b.WriteString("holdfast sim")
	switch {
	case q.Seed != 0:
		fmt.Fprintf(&b, " --seed %d", q.Seed)
		if q.Faults != "" {
			b.WriteString(" --faults " + quoted(q.Faults))
		}
	case q.needsFile():
		b.WriteString(" --scenario " + savedFile)
	default:
		b.WriteString(" --scenario " + q.Story)
	}
	if !q.needsFile() { // the file has these settings
		for _, line := range q.Do {
			b.WriteString(" --do " + quoted(line))
		}
		if q.withoutRule() {
			b.WriteString(" --without-rule")
		}
	}
	if q.NeedsBuild() {
		b.WriteString(" --bug " + quoted(q.Bug))
	}
	return b.String()
}

// quoted makes one word of a text for a shell.
func quoted(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }
