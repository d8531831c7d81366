package explore

import (
	"strings"
	"testing"
)

func TestSearchLesson(t *testing.T) {
	ask := func(q Request) *Answer {
		q.Story = SearchLesson
		a, err := Play(&q)
		if err != nil || q.NeedsBuild() {
			t.Fatalf("%+v: %v", q, err)
		}
		return a
	}
	for _, tale := range Tales() {
		if tale.Name != SearchLesson && tale.Lesson == searchTale.Lesson {
			t.Errorf("%s has the number of the search's lesson", tale.Name)
		}
	}
	if a := ask(Request{}); a.Failure != nil {
		t.Errorf("the introduction: %s", a.Failure.Text)
	}
	if _, err := Play(&Request{Story: SearchLesson, Acts: []string{"at 0.001 crash 1"}}); err == nil {
		t.Error("the lesson accepts an action")
	}
	if s := ask(Request{States: 100}).Searched; s.Complete || s.Counterexample != "" {
		t.Errorf("with a small budget: %+v", s)
	}
	if s := ask(Request{States: 2e6}).Searched; !s.Complete {
		t.Errorf("with the rule: %+v", s)
	}
	s := ask(Request{States: 2e6, Bug: searchRule.Bug}).Searched
	if a := ask(Request{Text: s.Counterexample, Bug: searchRule.Bug}); !strings.Contains(a.Summary, "received an acknowledgement") {
		t.Errorf("without the rule, want the loss of an acknowledged write, got: %s\n%+v", a.Summary, s)
	}
	checked := strings.Replace(s.Counterexample, "RaftChecks 0", "RaftChecks 1", 1)
	if a := ask(Request{Text: checked, Bug: searchRule.Bug}); !strings.Contains(a.Summary, "Figure 8") {
		t.Errorf("with the checks of Raft's invariants, want Figure 8, got: %s", a.Summary)
	}
	found, _, _ := strings.Cut(lossText, "the search stops here")
	if steps := strings.Count(found, "\nstep "); steps != len(s.States) {
		t.Errorf("the narration says that the search stops after %d steps, but the depths are %v", steps, s.States)
	}
}
