package procedures

import (
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/test/runner"
)

// outcome is the state of one server's members after a procedure.
type outcome struct {
	FailedStep string               `json:"failed_step,omitempty"`
	Members    []runner.MemberState `json:"members"`
	Seconds    float64              `json:"seconds"`           // of the steps and the verdict
	WayOut     *outcome             `json:"way_out,omitempty"` // after the steps of an exception
}

func (o *outcome) serves() bool {
	return o.FailedStep == "" && len(o.Members) > 0 && runner.Failure(o.Members...) == nil
}

func (o *outcome) String() string {
	if o == nil {
		return ""
	}
	var parts []string
	if step, _, _ := strings.Cut(o.FailedStep, ":"); step != "" {
		parts = append(parts, `fails at "`+step+`"`)
	}
	for _, m := range o.Members {
		if m.State != runner.Serves && (o.FailedStep == "" || m.WrongData()) {
			parts = append(parts, m.Name+" "+m.State)
		}
	}
	switch {
	case o.serves():
		return runner.Serves
	case o.WayOut != nil:
		return strings.Join(parts, ", ") + "; after the way out: " + o.WayOut.String()
	}
	return strings.Join(parts, ", ")
}

func (o *outcome) Details() []string {
	lines := []string{o.FailedStep}
	for _, m := range o.Members {
		if m.State != runner.Serves {
			lines = append(lines, m.Name+" "+m.State+": "+m.Error, m.Log)
		}
	}
	if o.WayOut != nil {
		lines = append(lines, o.WayOut.Details()...)
	}
	return lines
}

// result compares the servers after one procedure. The outcome of a server that didn't run is nil.
type result struct {
	Name     string   `json:"name"`
	Summary  string   `json:"summary"`
	Source   string   `json:"source,omitempty"`
	Holdfast *outcome `json:"holdfast,omitempty"`
	Etcd     *outcome `json:"etcd,omitempty"`
	Failure  string   `json:"failure,omitempty"`
}

func compare(p procedure, ours, theirs *outcome) result {
	return result{p.name, p.summary, p.source, ours, theirs, failure(p, ours, theirs)}
}

// failure returns the reason why a procedure fails the run, or "".
func failure(p procedure, ours, theirs *outcome) string {
	switch {
	case ours != nil && !acceptable(p, ours, theirs):
		return "Holdfast: " + ours.String()
	case theirs != nil && theirs.FailedStep != "" && !p.beyondEtcd:
		return "etcd didn't complete the steps, so there is no comparison: " + theirs.FailedStep
	}
	return ""
}

// acceptable reports whether Holdfast served wherever it must. Wrong data is never acceptable.
func acceptable(p procedure, ours, theirs *outcome) bool {
	switch {
	case ours.serves():
		return true
	case slices.ContainsFunc(ours.Members, runner.MemberState.WrongData):
		return false
	case p.exception != nil:
		return ours.WayOut != nil && ours.WayOut.serves()
	case ours.FailedStep != "" || p.beyondEtcd || theirs == nil:
		return false
	}
	for _, m := range theirs.Members {
		if m.State == runner.Serves && !slices.ContainsFunc(ours.Members, func(s runner.MemberState) bool { return s.Name == m.Name && s.State == runner.Serves }) {
			return false
		}
	}
	return true
}

func (r result) Judgment() (failures []string, excepted bool) {
	if r.Failure != "" {
		failures = []string{r.Failure}
	}
	return failures, r.Holdfast != nil && r.Holdfast.WayOut != nil
}
