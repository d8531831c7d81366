package torture

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"
)

// Class is a verdict.
type Class int

// The verdicts.
const (
	Passed  Class = iota
	Crashed       // a member exited unexpectedly
	Unsafe        // a safety guarantee was violated
	NotBack       // the cluster did not recover after all faults were healed
)

// String returns the verdict in words.
func (c Class) String() string {
	return [...]string{"passed", "a member exited unexpectedly", "safety violation", "the cluster did not recover"}[c]
}

// jsonVerdict returns the value of "verdict" in the JSON output. Scripts compare it, so it keeps its released spelling.
func (c Class) jsonVerdict() string {
	return [...]string{"passed", "a member ended by itself", "a promise was broken", "did not come back"}[c]
}

// ExitCode returns the command's exit code; `holdfast sim` has the same ones.
func (c Class) ExitCode() int { return [...]int{0, 10, 11, 12}[c] }

// Round is the outcome of one round.
type Round struct {
	Number     int
	Began      time.Duration // since the start of the run
	Took       time.Duration // load, healing and checks
	Load       time.Duration // the load alone
	Tally      Tally
	Errors     Counts // operations without an acknowledgement, by the client's error
	Faults     Counts
	Revisions  int64         // by which the store advanced
	Events     int           // received by all watchers
	Proxied    Proxied       // zero without Config.GRPCProxy
	Resumes    int           // of watchers
	Elections  int           // terms that had a leader
	Terms      uint64        // by which the term rose
	LongestGap time.Duration // the longest time without an acknowledged write
	Recovery   time.Duration // the longest time from the end of a kill or a pause to the next acknowledged write
	CheckTook  time.Duration
	Checks     []string // the verdict of each check, for the report
	Archive    string   // the verdict on the continuous backup, if there is one
	Failures   []string // the checks that failed; none if the round passed
}

// Kills counts the kills of the leader and of the whole cluster.
func (c Counts) Kills() int { return c[killCluster] + c[killLeader] }

// Result is the outcome of all rounds. The first round that fails is the last one.
type Result struct {
	Config  Config
	Rounds  []Round
	Events  []Event
	Samples []Sample
	Took    time.Duration
	Class   Class
	Reason  string // why it did not pass
}

// OK reports whether there were rounds and all passed.
func (r Result) OK() bool { return r.Class == Passed && len(r.Rounds) > 0 }

// Sum adds up the rounds.
func (r Result) Sum() Round {
	sum := Round{Faults: Counts{}, Errors: Counts{}}
	for _, round := range r.Rounds {
		sum.Took += round.Took
		sum.Load += round.Load
		sum.Tally.add(round.Tally)
		sum.Faults.add(round.Faults)
		sum.Errors.add(round.Errors)
		sum.Revisions += round.Revisions
		sum.Events += round.Events
		sum.Proxied.Operations += round.Proxied.Operations
		sum.Proxied.Events += round.Proxied.Events
		sum.Resumes += round.Resumes
		sum.Elections += round.Elections
		sum.Terms += round.Terms
		sum.CheckTook += round.CheckTook
		sum.LongestGap = max(sum.LongestGap, round.LongestGap)
		sum.Recovery = max(sum.Recovery, round.Recovery)
	}
	return sum
}

// Status is the progress of a run.
type Status struct {
	Elapsed      time.Duration
	Round        int
	Phase        string // start, load, heal, check
	Acknowledged int64
	PerSecond    float64 // acknowledged writes, since the last status
	Faults       Counts
	Elections    int
	Leader       string // "" if unknown
}

// String returns the status as one line.
func (s Status) String() string {
	leader := s.Leader
	if leader == "" {
		leader = "none"
	}
	return fmt.Sprintf("%v, round %d (%s): %d writes (%.0f/s), %d faults, %d leader and %d cluster kills, %d elections, leader %s",
		s.Elapsed.Round(time.Second), s.Round, s.Phase, s.Acknowledged, s.PerSecond, s.Faults.Total(),
		s.Faults[killLeader], s.Faults[killCluster], s.Elections, leader)
}

// String returns the round as one line.
func (r Round) String() string {
	return fmt.Sprintf("round %d: %d acknowledged, %d ambiguous, %d refused; %d faults, %d leader or whole-cluster kills; %d elections; %d revisions; %d watch events in %d streams; longest write outage %v, slowest recovery %v; checked in %v: %s",
		r.Number, r.Tally.OK, r.Tally.Ambiguous, r.Tally.Failed, r.Faults.Total(), r.Faults.Kills(), r.Elections, r.Revisions,
		r.Events, r.Resumes, r.LongestGap.Round(time.Millisecond), r.Recovery.Round(time.Millisecond),
		r.CheckTook.Round(time.Millisecond), r.verdict())
}

func (r Round) verdict() string {
	if len(r.Failures) > 0 {
		return "FAILED: " + strings.Join(r.Failures, "; ")
	}
	return cmp.Or(r.Archive, "ok")
}

// Text writes the sums and the verdict, for a terminal.
func (r Result) Text(w io.Writer) {
	s := r.Sum()
	fmt.Fprintf(w, "%d rounds in %v (%v under load): %d acknowledged, %d ambiguous and %d refused operations, %d revisions\n",
		len(r.Rounds), r.Took.Round(time.Second), s.Load.Round(time.Second), s.Tally.OK, s.Tally.Ambiguous, s.Tally.Failed, s.Revisions)
	fmt.Fprintf(w, "%d watch events in %d streams; %d elections; longest write outage %v, slowest recovery %v; checks took %v\n",
		s.Events, s.Resumes, s.Elections, s.LongestGap.Round(time.Millisecond), s.Recovery.Round(time.Millisecond), s.CheckTook.Round(time.Millisecond))
	if r.Config.GRPCProxy {
		fmt.Fprintf(w, "%d acknowledged operations and %d watch events passed through grpc-proxy\n", s.Proxied.Operations, s.Proxied.Events)
	}
	fmt.Fprintf(w, "%d faults, including %d leader or whole-cluster kills:\n", s.Faults.Total(), s.Faults.Kills())
	for _, kind := range s.Faults.kinds() {
		fmt.Fprintf(w, "  %-20s %6d\n", kind, s.Faults[kind])
	}
	if r.OK() {
		fmt.Fprintln(w, "passed: no acknowledged write was lost, histories are linearizable, watchers missed no event, and all members have the same data")
		return
	}
	fmt.Fprintf(w, "%s: %s\n", r.Class, r.Reason)
}
