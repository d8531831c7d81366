package explore

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/sim"
)

// scenarioCheck is the check that fails when a scenario's expectation is not met.
const scenarioCheck = "scenario"

const allPassed = "All of the simulator's checks passed."

// sentences describe a failed check in plain words. The first matching prefix of the check's name applies.
var sentences = []struct{ check, text string }{
	{"R1 election safety", "Two members became leader in the same term."},
	{"R1 ", "A member became leader without the durable votes of a majority."},
	{"R2 one vote", "A member voted twice in one term."},
	{"R2 ", "A member sent a term or a vote that was not on its disk."},
	{"R3 ", "A leader deleted entries from its own log."},
	{"R4 ", "Two logs have an entry with the same index and term, but differ up to that entry."},
	{"R5 leader completeness", "A new leader lacks a committed entry."},
	{"R5 ", "A leader committed an entry of an earlier term by counting replicas."},
	{"R6 ", "A member applied something other than the committed log."},
	{"R7 ", "An entry was acknowledged or committed before it was safely on disk."},
	{"R8 ", "A member's term, commit index or applied index took an impossible value."},
	{"R9 ", "A membership change broke the rules for changing voters."},
	{"R10 ", "The response to a request does not match the request's effect."},
	{"R11 ", "A running member did not respond to a request in time."},
	{"R12 ", "A member exited as removed although it was not removed."},
	{"H1 ", "A member destroyed data that may have been the last copy."},
	{"H2 ", "Two members have conflicting histories."},
	{"H3 ", "A cluster began without one of its founders, or without its lineage."},
	{"M", "A member's key-value state is incorrect, or was handled incorrectly."},
	{"C", "A client received a result that the committed writes can't explain."},
	{"K", "A lock had two holders."},
	{"W", "A watch did not deliver its events correctly."},
	{"L", "A lease ended too early, too late or incompletely."},
	{"A", "A request was checked against the wrong permissions."},
	{"S1 recovery finds", "After a restart, a member's disk lacks data that the member had treated as synced."},
	{"S1 ", "A member did not store or recover its data correctly."},
	{"S2 ", "A member sent or accepted invalid data."},
	{"S3 ", "A member retried a failed sync."},
	{"S4 ", "A member lost data although its disk was not damaged."},
	{"S", "A member relied on data that a power loss could have erased."},
	{"V2 ", "The cluster did not keep a working leader although a majority was connected."},
	{"V3 ", "A term began without a proper election."},
	{"V4 ", "The cluster's use of memory, disk or messages exceeded its bound."},
	{"V", "The cluster stopped making progress."},
	{"P", "A batching policy made an invalid decision."},
	{"raft.", "A member's Raft state violates an invariant."},
	{"no panic", "The code under test panicked."},
	{scenarioCheck, "The run did not go as the scenario expects."},
}

func sentence(check string) string {
	for _, s := range sentences {
		if strings.HasPrefix(check, s.check) {
			return s.text
		}
	}
	return fmt.Sprintf("The check %q failed.", check)
}

// properties names the property that a check tests, as the Raft paper's Figure 3 and the lessons do. check is a prefix of
// the check's name. A run often violates several properties, and the first row that applies is the lesson's subject.
var properties = []struct{ check, name string }{
	{"R1 election safety", "Election Safety"},
	{"R7 ", "durability"},
	{"S1 recovery finds", "durability"},
	{"R6 ", "State Machine Safety"},
	{"agreement", "State Machine Safety"}, // in SearchLesson
	{"R5 leader completeness", "Leader Completeness"},
	{"R4 ", "Log Matching"},
	{"R3 ", "Leader Append-Only"},
	{"C1 ", "linearizability"},
}

// violated names the property that a lesson violates, or returns "". The first failed check is often an early warning,
// such as a vote that is not on disk, so violated considers all failed checks. It must follow editNotes or describe.
func (a *Answer) violated() string {
	if a.Lesson == 0 || a.NarrationOff != nil {
		return ""
	}
	for _, p := range properties {
		for _, n := range a.Film.Notes {
			if n.Kind == sim.NoteFailure && strings.HasPrefix(n.What, p.check) {
				return fmt.Sprintf("This run violates %s. %s", p.name, n.Text)
			}
		}
	}
	return ""
}

// Moment is a point in a run.
type Moment struct {
	Event uint64 `json:"event"`
	At    int64  `json:"at"` // µs
}

// firstAction finds the first of the user's actions in the film. It returns nil if the film ends before that action.
func firstAction(film *sim.Film, do []string) *Moment {
	for _, n := range film.Notes {
		if n.Kind == sim.NoteStep && slices.Contains(do, n.Text) {
			return &Moment{Event: n.Event, At: n.At}
		}
	}
	return nil
}

// editNotes removes the narration that does not describe this run, and rewords the failures.
func (a *Answer) editNotes(q *Request) {
	off := false
	notes := a.Film.Notes[:0]
	for _, n := range a.Film.Notes {
		off = off || a.NarrationOff != nil && n.Kind == sim.NoteStep && slices.Contains(q.Do, n.Text)
		narration := n.Kind == sim.NoteTell || n.Kind == sim.NoteQuestion
		switch {
		case n.Rule != "" && (n.Rule == "without-rule") != (a.Bug != ""):
			continue
		case narration && a.NarrationOff != nil && n.At >= a.NarrationOff.At:
			continue
		case off && (n.Kind == sim.NoteMet || n.Kind == sim.NoteFailure && n.What == scenarioCheck):
			continue
		case n.Kind == sim.NoteFailure:
			n.Text, n.Reason = sentence(n.What), n.Text
		}
		notes = append(notes, n)
	}
	a.Film.Notes = notes
}

// summarize describes the outcome of the run in one sentence. It must follow editNotes.
func (a *Answer) summarize(withoutRule bool) string {
	check := ""
	if a.Failure != nil {
		check = a.Failure.Check
	}
	if check == scenarioCheck && a.NarrationOff != nil && a.Failure.At >= a.NarrationOff.At {
		i := slices.IndexFunc(a.Film.Notes, func(n sim.Note) bool { return n.Kind == sim.NoteFailure })
		if i < 0 {
			return "Your action changed the run, and no safety check failed in the part shown."
		}
		check = a.Film.Notes[i].What
	}
	switch {
	case check == "" && withoutRule:
		return "No safety check failed in this run without the rule."
	case check == "":
		return allPassed
	case withoutRule && check != scenarioCheck:
		text := sentence(check)
		return "Without the rule, " + strings.ToLower(text[:1]) + text[1:]
	}
	return sentence(check)
}
