package applications

import (
	"fmt"
	"slices"
	"strings"
)

// The states of an application after an event.
const (
	runs  = "running"
	stops = "stopped" // with an error
	hangs = "hanging"
	wrong = "wrong" // an invariant is violated
)

type verdict struct {
	identity
	State   string `json:"state"`
	Reason  string `json:"reason,omitempty"`
	Running bool   `json:"running"` // also possible in the state wrong
}

func (v verdict) String() string { return fmt.Sprintf("%s: %s: %s", v.identity, v.State, v.Reason) }

// outcome is the result of a trial.
type outcome struct {
	FailedStep   string    `json:"failed_step,omitempty"`
	Applications []verdict `json:"applications"`
}

func (o *outcome) String() string {
	if o == nil {
		return ""
	}
	if step, _, _ := strings.Cut(o.FailedStep, ":"); step != "" {
		return `fails at "` + step + `"`
	}
	counts := map[string]int{}
	for _, v := range o.Applications {
		counts[v.State]++
	}
	var parts []string
	for _, state := range []string{runs, stops, hangs, wrong} {
		if counts[state] > 0 {
			parts = append(parts, fmt.Sprint(counts[state], " ", state))
		}
	}
	return strings.Join(parts, ", ")
}

func (o *outcome) Details() []string {
	lines := []string{o.FailedStep}
	for _, v := range o.Applications {
		if v.State != runs {
			lines = appendOnce(lines, v.String())
		}
	}
	return lines
}

func appendOnce(lines []string, line string) []string {
	if slices.Contains(lines, line) {
		return lines
	}
	return append(lines, line)
}

// result compares the servers after one event. The outcome of a server that didn't run is nil.
type result struct {
	Event    string   `json:"event"`
	Holdfast *outcome `json:"holdfast,omitempty"`
	Etcd     *outcome `json:"etcd,omitempty"`
	Failures []string `json:"failures,omitempty"`
	Excepted []string `json:"excepted,omitempty"`
}

// compare lists the failures. An invariant must hold, and a crowd must keep running, whatever etcd does.
func compare(event string, ours, theirs *outcome) result {
	r := result{Event: event, Holdfast: ours, Etcd: theirs}
	if theirs != nil && theirs.FailedStep != "" {
		r.Failures = append(r.Failures, "etcd didn't complete the steps, so there is no comparison: "+theirs.FailedStep)
		theirs = nil
	}
	if ours == nil {
		return r
	}
	if ours.FailedStep != "" {
		r.Failures = append(r.Failures, ours.FailedStep)
	}
	for _, v := range ours.Applications {
		switch {
		case v.State == runs || v.State != wrong && v.Role != crowd && (theirs == nil || theirs.alsoFails(v.identity)):
		case slices.ContainsFunc(exceptions, func(e exception) bool { return e.covers(event, v) }):
			r.Excepted = appendOnce(r.Excepted, v.String())
		default:
			r.Failures = appendOnce(r.Failures, v.String())
		}
	}
	return r
}

// alsoFails reports whether the application didn't keep running in this outcome. If the library picks the member, the
// application may have been in the place of any pinned application.
func (o *outcome) alsoFails(i identity) bool {
	return slices.ContainsFunc(o.Applications, func(v verdict) bool {
		return !v.Running && v.Library == i.Library && v.Use == i.Use && (v.Role == i.Role || !i.pinned() && v.pinned())
	})
}

func (r result) Judgment() (failures []string, excepted bool) { return r.Failures, r.Excepted != nil }
