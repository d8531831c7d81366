package explore

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/consensus/harness"
	"github.com/holdfast-db/holdfast/sim/consensus/shortraft"
)

// SearchLesson names the last lesson, in which a search finds Figure 8. Holdfast's whole member is too large to
// search, so the lesson runs the short Raft, and is not in the library of package sim.
const SearchLesson = "search"

//go:embed search.txt
var searchText string

// lossText narrates the search's counterexample, and continues that run until an acknowledged write is lost.
//
//go:embed search_loss.txt
var lossText string

var (
	searchRule   = sim.Rule{Bug: "6", Text: "A leader commits an entry by counting replicas only if the entry is from its current term."}
	searchBounds = harness.Bounds{Messages: 2, Timeouts: 2}
	searchTale   = Tale{
		Name: SearchLesson, Title: "Searching for Figure 8: every order of events", Lesson: 23,
		Summary: "A search tries every order of timeouts and messages, and finds Figure 8 once the commit rule is removed.",
	}

	narrationLine = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?m)^(claim|tell|question|highlight|wrong) .*\n`) })
	stepLine      = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?m)^step [\w> ]*\w`) })
)

// Searched is the result of the lesson's search within Request.States.
type Searched struct {
	// States[i] counts the states that runs of up to i+1 steps reach.
	States   []int `json:"states"`
	Complete bool  `json:"complete"`
	// Counterexample is a value for Request.Text.
	Counterexample string `json:"counterexample,omitempty"`
}

// playSearchLesson searches, or else plays the counterexample in q.Text, or else plays the introduction.
func playSearchLesson(q *Request) (*Answer, error) {
	if len(q.Acts)+len(q.Do) > 0 {
		return nil, errors.New("this lesson performs every event itself; remove the actions from the address")
	}
	p, text := shortraft.Figure8, searchText
	if q.withoutRule() {
		text = strings.Replace(text, "CommitRule 1", "CommitRule 0", 1)
	}
	if q.States != 0 {
		return search(narrationLine().ReplaceAllString(text, ""), q.States)
	}
	a := &Answer{
		Title: searchTale.Title, Lesson: searchTale.Lesson, Rule: &searchRule, Bug: q.Bug, Text: cmp.Or(q.Text, text),
		Protocol: implementationOf(p), Command: "holdfast sim --scenario " + savedFile + " --protocol " + p.Name,
	}
	s, err := harness.ParseScenario(a.Text, nil, p)
	if err != nil {
		return nil, err
	}
	r := harness.Run(p, harness.Options{Scenario: s, Film: true})
	if r.Film == nil {
		return nil, errors.New("the run has no picture; open the lesson again")
	}
	a.describe(&r)
	a.Violated = a.violated()
	lastRun.unseen = true // the page no longer has the film of lastRun
	return a, nil
}

func search(start string, budget int) (*Answer, error) {
	s := &Searched{}
	record := func(v harness.Verdict) {
		for len(s.States) <= v.Depth {
			if n := len(s.States); n > 0 {
				s.States[n-1] = v.States
			}
			s.States = append(s.States, 0)
		}
		s.States[v.Depth] = v.States
	}
	v, err := harness.Exhaust(context.Background(), shortraft.Figure8, harness.Space{Bounds: searchBounds, Start: start, States: budget, Progress: record})
	record(v)
	s.Complete, s.Counterexample = v.Complete, continued(start, &v)
	return &Answer{Searched: s}, err
}

// continued returns the counterexample with its narration and its consequences, if lossText begins with the steps that
// the search has found. The check of Raft's invariants would end that run at the commit, before anything is lost.
func continued(start string, v *harness.Verdict) string {
	found, told := stepLine().FindAllString(strings.Join(v.Steps, "\n"), -1), stepLine().FindAllString(lossText, -1)
	if len(found) == 0 || !slices.Equal(found, told[:min(len(found), len(told))]) {
		return v.Scenario
	}
	return strings.Replace(start, "\nset ", "\nset Host.RaftChecks 0\nset ", 1) + lossText
}
