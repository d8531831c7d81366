package explore

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/sim"
)

func mustPlay(t *testing.T, q Request) *Answer {
	t.Helper()
	a, err := Play(&q)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func narration(a *Answer) []sim.Note {
	return slices.DeleteFunc(slices.Clone(a.Film.Notes), func(n sim.Note) bool { return n.Kind != sim.NoteTell && n.Kind != sim.NoteQuestion })
}

func TestPlayWithoutRule(t *testing.T) {
	q := Request{Story: "stale-read", Bug: "21"}
	a := mustPlay(t, q)
	if q.NeedsBuild() || a.Verdict != "unsafe" || a.Command != "holdfast sim --scenario stale-read --without-rule" ||
		a.Summary != "Without the rule, a client received a result that the committed writes can't explain." {
		t.Errorf("%s; %s; %s", a.Verdict, a.Command, a.Summary)
	}
	if texts := narration(a); !strings.Contains(texts[len(texts)-1].Text, "not linearizable") {
		t.Errorf("the last text is %q", texts[len(texts)-1].Text)
	}
	for _, q := range []Request{{Story: "stale-read", Bug: "6"}, {Seed: 1, Bug: "21"}, {Text: "rule 23 A mutant.\nwait 1s", Bug: "23"}} {
		if !q.NeedsBuild() || !strings.HasSuffix(q.command(), " --bug '"+q.Bug+"'") {
			t.Errorf("%+v must run in a build with its mutant: %s", q, q.command())
		}
	}
}

// TestReleasedTellLines: "tell with-rule" and "tell without-rule" are shown in their variant only.
func TestReleasedTellLines(t *testing.T) {
	for bug, want := range map[string]string{"": "good", "6": "bad"} {
		texts := narration(mustPlay(t, Request{Text: "rule 6 R.\ntell with-rule good\ntell without-rule bad", Bug: bug}))
		if len(texts) != 1 || texts[0].Text != want {
			t.Errorf("bug %q: %+v", bug, texts)
		}
	}
}

func TestNarrationStopsAtTheUsersAction(t *testing.T) {
	plain := mustPlay(t, Request{Story: "one-put"})
	second := narration(plain)[1]
	a := mustPlay(t, Request{Story: "one-put", Do: []string{fmt.Sprintf("at event %d crash 1", second.Event+1)}})
	if off := a.NarrationOff; plain.NarrationOff != nil || off == nil || off.Event <= second.Event || off.At <= second.At {
		t.Fatalf("narration is off from %+v; the second text is %+v", off, second)
	}
	if got := narration(a); len(got) != 2 {
		t.Errorf("want the two texts before the action, got %+v", got)
	}
	if slices.ContainsFunc(a.Film.Notes, func(n sim.Note) bool { return n.Kind == sim.NoteFailure }) || !strings.HasPrefix(a.Summary, "Your action changed the run") {
		t.Errorf("the unmet expectations are shown as failures: %s", a.Summary)
	}
}

// TestEveryCheckHasASentence reads the names of the checks from the simulator's source.
func TestEveryCheckHasASentence(t *testing.T) {
	files, err := filepath.Glob("../../../sim/*.go")
	if err != nil {
		t.Fatal(err)
	}
	name, checks := regexp.MustCompile(`"([A-Z][0-9]{1,2} [^"]*)"`), 0
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range name.FindAllSubmatch(text, -1) {
			checks++
			if !strings.HasSuffix(file, "_test.go") && strings.HasPrefix(sentence(string(m[1])), "The check") {
				t.Errorf("%s: add a sentence for %q", file, m[1])
			}
		}
	}
	if checks < 100 {
		t.Errorf("found only %d checks", checks)
	}
}

// TestWhyDescribesTheRequestedRun: the answer is the same whether or not the run is the cached one.
func TestWhyDescribesTheRequestedRun(t *testing.T) {
	subject := &sim.Subject{Kind: "entry", Node: 1, Index: 5, At: narration(mustPlay(t, Request{Story: "figure-8"}))[3].At}
	for _, c := range []struct{ bug, want string }{{"", "Not committed."}, {"6", "Wrongly marked"}, {"6", "Wrongly marked"}, {"", "Not committed."}} {
		if a := mustPlay(t, Request{Story: "figure-8", Bug: c.bug, Why: subject}); a.Film != nil || !strings.HasPrefix(a.Why.Text[0], c.want) {
			t.Errorf("bug %q: %+v", c.bug, a.Why)
		}
	}
	for _, kind := range []string{"", "frame", "ask"} {
		if _, err := Play(&Request{Story: "figure-8", Why: &sim.Subject{Kind: kind, At: -1}}); err == nil {
			t.Errorf("a %q that is not in the run was explained", kind)
		}
	}
}

// TestFailingLessonsNameTheirProperty: a lesson that fails a check without its rule must have a row here.
func TestFailingLessonsNameTheirProperty(t *testing.T) {
	want := map[string]string{
		"election": "Election Safety", "stale-read": "linearizability", "read-before-commit": "linearizability",
		"one-put": "durability", "wal-batch": "durability", "torn-or-corrupt": "durability", "fsyncgate": "durability",
		"first-minute": "State Machine Safety", "figure-8": "State Machine Safety", "direct-switch": "State Machine Safety",
		"membership-2015": "State Machine Safety",
	}
	for _, name := range sim.Stories() {
		s, err := (&Request{Story: name}).scenario()
		if err != nil {
			t.Fatal(err)
		}
		if s.Lesson == 0 || s.Rule.Bug == "" {
			continue
		}
		a := mustPlay(t, Request{Story: name, Bug: s.Rule.Bug})
		if named := strings.HasPrefix(a.Violated, "This run violates "+want[name]+". "); named != (a.Failure != nil) {
			t.Errorf("%s is %s, and ends with %q, want %q", name, a.Verdict, a.Violated, want[name])
		}
	}
}
