package stage

import (
	"regexp"
	"strconv"
	"strings"
	"sync"

	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/consensus/harness"
)

// The verdicts that differ from a run's sim.Class.
const (
	Unwritten = "unwritten"
	Limit     = "limit"
)

// SharedState is the Invariant of a failure that state outside the nodes has caused.
const SharedState = "shared state"

var passed, unsafe = sim.Passed.String(), sim.Unsafe.String()

// Feedback explains a failure to a student.
type Feedback struct {
	Verdict   string
	Invariant string // the check of the harness
	Reason    string // one sentence about the harm
	Detail    string // the message of the harness, with members, terms and indexes
	Stack     string
}

var checkHarms = map[string]string{
	harness.CheckAgreement:          "two members applied different commands at one index, so the replicas diverge",
	harness.CheckValidity:           "a member applied a command that no client had sent, so its state machine is wrong",
	harness.CheckApplyOrder:         "a member skipped or repeated an entry, so its state machine is wrong",
	harness.CheckDurability:         "a committed write was lost in a crash",
	harness.CheckLinearizability:    "a client read a value that had been overwritten before the read began",
	harness.CheckSnapshot:           "a member restored an outdated or wrong snapshot, so its state machine lost writes",
	harness.CheckElectionSafety:     "two members were leaders of the same term, so they can commit different entries at one index",
	harness.CheckLeaderAppendOnly:   "a leader removed entries from its own log, so committed writes can be lost",
	harness.CheckLogMatching:        "a log has an entry without the entries that its leader wrote before that entry, so the members can apply different writes",
	harness.CheckLeaderCompleteness: "a member that lacks a committed entry is the leader, so an acknowledged write is lost",
	harness.CheckCommit:             "an entry that counts as committed is missing or can be replaced, so an acknowledged write can be lost",
	harness.CheckTermAndVote:        "a vote was miscounted, repeated or forgotten, or a member returned to an earlier term, so a term can have two leaders",
	harness.CheckLiveness:           "the cluster did not return to service, although a majority was running and connected",
	harness.CheckScenario:           "the cluster was not in the state that the scenario's next line needs",
	harness.CheckHang:               "a call never returned, which stops the member",
	harness.CheckFlood:              "messages or writes multiplied without end, which overloads the cluster",
	harness.CheckPanic:              "the code panicked, which crashes the member",
	harness.CheckNondeterminism:     "the code is not deterministic, so its failures can't be replayed",
	SharedState:                     "the nodes share state, which real members can't, so the run says nothing about consensus",
	harness.CheckInterface:          "the code broke a rule of package consensus, so the run can't be checked",
	harness.CheckProgramExit:        "the program ended during a call, so the run can't be checked",
	harness.CheckProgramOutput:      "the program's output was not a valid reply, so the run can't be checked",
}

// stepHarms has the sentences for the lines that have no comment, by their first words.
var stepHarms = []struct{ prefix, sentence string }{
	{"expect leader ", "a connected majority elected no leader in time, so the cluster accepts no writes"},
	{"expect leads ", "a member that campaigned with an up-to-date log did not become the leader, so the cluster accepts no writes"},
	{"expect local ", "a connected member did not apply a committed write, so its state machine stays outdated"},
	{"expect caught-up ", "a connected member did not apply a committed write, so its state machine stays outdated"},
	{"expect committed ", "a write that a majority can store was not committed, so its client waits in vain"},
	{"expect read ", "a leader with a majority did not serve a read, so its client waits in vain"},
	{"put ", "a write that a majority can store was not acknowledged, so its client waits in vain"},
	{"name ", "a connected majority lost its leader without a fault, which interrupts all writes"},
}

const optionalComment = "# optional: "

var (
	lineNumber  = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^line (\d+), `) })
	harmComment = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`# (else|unsafe): (.*)`) })
	placeholder = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`not written yet: \w+`) })
)

// Explain returns the feedback for a failure of the scenario.
func Explain(failure *sim.Failure, scenario string) Feedback {
	f := Feedback{Verdict: failure.Class.String(), Invariant: failure.Check, Reason: checkHarms[failure.Check]}
	f.Detail, f.Stack, _ = strings.Cut(failure.Text, "\n")
	switch failure.Check {
	case harness.CheckHang:
		f.Verdict = Limit
		if strings.HasPrefix(f.Stack, "last input: ") { // a program in another language has no Go stack
			f.Detail, f.Stack = failure.Text, ""
		}
	case harness.CheckProgramExit:
		if words := placeholder().FindAllString(failure.Text, -1); words != nil {
			return Feedback{Verdict: Unwritten, Reason: words[len(words)-1]}
		}
		fallthrough
	case harness.CheckNondeterminism, harness.CheckProgramOutput:
		f.Detail, f.Stack = failure.Text, ""
	case harness.CheckPanic:
		if words := placeholder().FindString(f.Detail); words != "" {
			return Feedback{Verdict: Unwritten, Reason: words, Stack: f.Stack}
		}
	case harness.CheckScenario:
		if lines, n := failedLine(failure, scenario); n >= 0 {
			f.explainLine(lines[n])
		}
	}
	return f
}

// failedLine returns the scenario's lines, and the index of the line that failed, or -1. The failure may be nil.
func failedLine(failure *sim.Failure, scenario string) ([]string, int) {
	if failure == nil || failure.Check != harness.CheckScenario {
		return nil, -1
	}
	lines := strings.Split(scenario, "\n")
	if m := lineNumber().FindStringSubmatch(failure.Text); m != nil {
		if n, _ := strconv.Atoi(m[1]); n <= len(lines) {
			return lines, n - 1
		}
	}
	return nil, -1
}

func (f *Feedback) explainLine(line string) {
	if m := harmComment().FindStringSubmatch(line); m != nil {
		f.Detail = strings.Replace(f.Detail, " "+m[0], "", 1)
		f.Reason = strings.TrimSpace(m[2])
		if m[1] == "unsafe" {
			f.Verdict = unsafe
		}
		return
	}
	for _, h := range stepHarms {
		if strings.HasPrefix(line, h.prefix) {
			f.Reason = h.sentence
		}
	}
}
