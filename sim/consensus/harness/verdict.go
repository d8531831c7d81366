package harness

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/base/wordwrap"
	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/consensus/internal/search"
	"github.com/holdfast-db/holdfast/sim/consensus/internal/world"
)

// The values of [Verdict.Stopped].
const (
	StoppedByStates  = search.StoppedByStates  // Space.States
	StoppedByCalls   = search.StoppedByCalls   // Space.Calls
	StoppedByMemory  = search.StoppedByMemory  // Space.Memory
	StoppedByDepth   = search.StoppedByDepth   // a run reached 1000 steps
	StoppedByContext = search.StoppedByContext // the context ended
	// StoppedByNondeterminism means that a repeated step had another result, or that a counterexample did not replay.
	StoppedByNondeterminism = search.StoppedByNondeterminism
	// StoppedBySources means that no state was left to search, but that [Verdict.Suspect] may have hidden states.
	StoppedBySources = "state outside the Node"
)

// The events in [Verdict.Reached] and [Verdict.Unreached].
const (
	EventElection           = search.Election           // a member becomes a leader
	EventLeaderChange       = search.LeaderChange       // that member is not the previous leader
	EventStepDown           = search.StepDown           // a leader gives up its role without a newer term or a crash
	EventCommit             = search.Commit             // a member applies an index that no member has applied before
	EventWrite              = search.Write              // a put is acknowledged
	EventWriteAfterFailover = search.WriteAfterFailover // by the new leader, after a leader change
	EventRead               = search.Read               // a read is served
	EventSnapshot           = search.Snapshot           // a member's Snapshot is called
	EventSnapshotInstall    = search.SnapshotInstall    // a running member restores a snapshot
	EventMembershipChange   = search.MembershipChange   // a leader commits the last entry of a change
	EventElectionInChange   = search.ElectionInChange   // a member with a joint or uncommitted configuration becomes a leader
	EventTransfer           = search.Transfer           // the target of a transfer becomes the next leader
)

// Verdict is the outcome of [Exhaust]. At the end of a search, exactly one of Complete, Stopped and Failure is set.
type Verdict struct {
	Protocol string `json:"protocol"`
	Bounds   Bounds `json:"bounds"`
	// Complete reports that every run within the bounds has passed.
	Complete bool `json:"complete"`
	// Stopped is the reason why the search is incomplete.
	Stopped string `json:"stopped,omitempty"`
	// Suspect describes the first place at which [Space.Sources] breaks a rule of determinism.
	Suspect string `json:"suspect,omitempty"`
	// Difference has the last input of a program in another language, after [StoppedByNondeterminism].
	Difference string `json:"difference,omitempty"`
	// Failure is the result of [Run] for Scenario, which is Space.Start followed by Steps. No failing run within the
	// bounds has fewer steps. Steps is empty if Start itself fails. Scenario is empty if a program in another language
	// failed in a way that no scenario repeats.
	Failure  *sim.Failure `json:"failure,omitempty"`
	Scenario string       `json:"scenario,omitempty"`
	Steps    []string     `json:"steps,omitempty"`
	// Outline tells the Steps in a few sentences, without the messages. Its first item describes the end of Space.Start.
	Outline []string `json:"outline,omitempty"`
	// States counts the distinct states. All runs of up to Depth steps have passed.
	States int `json:"states"`
	Depth  int `json:"depth"`
	// Memory is the estimate that Space.Memory limits.
	Memory int64 `json:"memory"`
	// ByInputs reports that some Nodes could only be compared by their inputs, which makes the search larger.
	ByInputs bool `json:"by_inputs"`
	// Reached lists the events that occurred in some run, after Space.Start. Unreached lists the other events, except
	// those that need a view or a method Snapshot that the Node lacks. The verdict says nothing about those events.
	Reached   []string `json:"reached,omitempty"`
	Unreached []string `json:"unreached,omitempty"`
	// Delivered lists the kinds of the messages that some run delivered from one member to another.
	Delivered []string `json:"delivered,omitempty"`
	// Abstractions describes, in sentences, the behavior that the search leaves out.
	Abstractions []string `json:"abstractions,omitempty"`

	remote bool // the protocol is a program in another language
}

func (v Verdict) with(r search.Result) Verdict {
	v.Complete, v.Stopped, v.States, v.Depth, v.Memory, v.ByInputs = r.Complete, r.Stopped, r.States, r.Depth, r.Memory, r.ByInputs
	if v.Complete && v.Suspect != "" {
		v.Complete, v.Stopped = false, StoppedBySources
	}
	return v
}

func (v Verdict) abstractions(origin *world.Origin, served bool) []string {
	list := []string{
		"Only safety is checked.",
		"There is no clock: a timeout or heartbeat is Campaign, or ticks until the member acts.",
		"Random values are not enumerated, but differ between starts.",
		"A member's messages to itself arrive at once, and so do requests and responses.",
		"Global variables and their addresses are not part of a state, so code that depends on either can have runs that the search misses.",
		"Two states of a member, or of the checks, count as equal if their 128-bit hashes are equal.",
	}
	if v.Bounds.TickTimeouts == 0 {
		list = append(list, "There are no tick timeouts, so a follower with Campaign gets no ticks, and a leader's ticks end at its next heartbeat.")
	}
	var fast, down, cut []string
	for i, m := range origin.Members {
		if len(m.Inputs.Calls) == 0 {
			down = append(down, fmt.Sprint(i+1))
		} else if !slices.Contains(v.Bounds.SlowDisks, i+1) {
			fast = append(fast, fmt.Sprint(i+1))
		}
		for j, isCut := range m.Cut {
			if isCut {
				cut = append(cut, fmt.Sprintf("%d>%d", i+1, j+1))
			}
		}
	}
	add := func(subject string, names []string) {
		if len(names) > 0 {
			list = append(list, subject+": "+strings.Join(names, ", ")+".")
		}
	}
	add("These members sync at once, and so lose no write in a crash", fast)
	add("These members stay down", down)
	add("These links stay cut", cut)
	if v.Complete && !served {
		list = append(list, "No run applied a command or served a read; that may need more messages, timeouts, heartbeats or puts.")
	}
	if v.remote {
		list = append(list, "Nodes with equal dumps count as equal, so a dump that omits state can hide runs.")
	}
	if v.ByInputs && v.remote {
		list = append(list, "Nodes without a dump are compared by their inputs, which is slower.")
	} else if v.ByInputs {
		list = append(list, "Nodes that hold a function, a channel, an error or a map with references in its keys are compared by their inputs, which is slower.")
	}
	return list
}

func (v Verdict) String() string {
	if v.Suspect != "" {
		return v.result() + "\n" + v.Suspect + "."
	}
	return v.result()
}

// slideColumns is the width of [Verdict.Slide].
const slideColumns = 76

// Slide is like String, but has a counterexample's outline in place of its steps, and only the failure's first line.
func (v Verdict) Slide() string {
	if len(v.Steps) == 0 || len(v.Outline) == 0 {
		return v.String()
	}
	paragraph := func(label, text string) string {
		return label + strings.Join(wordwrap.Lines(text, slideColumns-len(label)), "\n"+strings.Repeat(" ", len(label))) + "\n"
	}
	text := fmt.Sprintf("A shortest counterexample, in outline (%s searched):\n\n", counted(v.States, "state"))
	label := "Start: "
	for line := range strings.Lines(v.Outline[0]) {
		text += paragraph(label, line)
		label = strings.Repeat(" ", len(label))
	}
	for i, line := range v.Outline[1:] {
		text += paragraph(fmt.Sprintf("%5d. ", i+1), line)
	}
	sentence, _, _ := strings.Cut(v.Failure.Text, "\n")
	return text + "\n" + paragraph("", fmt.Sprintf("The check %q fails. %s", v.Failure.Check, sentence))
}

func (v Verdict) result() string {
	var text string
	switch {
	case v.Failure != nil && v.Scenario == "":
		return fmt.Sprintf("%s failed the check %q after %s.\n%s", v.Protocol, v.Failure.Check, counted(v.States, "state"), v.Failure.Text)
	case v.Failure != nil && len(v.Steps) == 0:
		return fmt.Sprintf("%s failed the check %q before the search began.\n%s", v.Protocol, v.Failure.Check, v.Failure.Text)
	case v.Failure != nil:
		return fmt.Sprintf("%s failed the check %q after %s.\n%s\n\n%s\n\nA shortest counterexample within the bounds (%v):\n  %s",
			v.Protocol, v.Failure.Check, counted(v.States, "state"), v.Failure.Text, v.reach(), v.Bounds, strings.Join(v.Steps, "\n  "))
	case v.Stopped == StoppedByNondeterminism && v.remote:
		return strings.TrimSpace(fmt.Sprintf("%s: incomplete, because the same inputs gave a node different results or dumps. %s\n%s", v.Protocol, remoteNondeterminismAdvice, v.Difference))
	case v.Stopped == StoppedByNondeterminism:
		return fmt.Sprintf("%s: incomplete, because the same inputs gave a Node different results. %s", v.Protocol, nondeterminismAdvice)
	case v.Complete:
		text = fmt.Sprintf("%s: complete within these bounds: %v\nNo check failed in %s, up to depth %d.", v.Protocol, v.Bounds, counted(v.States, "state"), v.Depth)
	case v.Stopped == StoppedBySources:
		text = fmt.Sprintf("%s: incomplete, because the code has %s. The bounds were: %v\nNo check failed in %s.", v.Protocol, v.Stopped, v.Bounds, counted(v.States, "state"))
	default:
		text = fmt.Sprintf("%s: incomplete, stopped by %s. The bounds were: %v\nNo check failed in %s, including all runs of up to %s.",
			v.Protocol, v.Stopped, v.Bounds, counted(v.States, "state"), counted(v.Depth, "step"))
	}
	text += "\n" + v.reach()
	if len(v.Unreached) > 0 {
		text += "\nWarning: never reached, and so not checked: " + strings.Join(v.Unreached, ", ") + "."
	}
	return strings.Join(append([]string{text}, v.Abstractions...), "\n- ")
}

func (v Verdict) reach() string {
	list := func(names []string) string { return cmp.Or(strings.Join(names, ", "), "none") }
	return fmt.Sprintf("Events reached: %s.\nMessages delivered: %s.", list(v.Reached), list(v.Delivered))
}

func counted(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprint(n, " ", noun)
}
