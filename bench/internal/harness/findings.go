package harness

import (
	"fmt"
	"slices"
	"strings"
)

// Findings holds the text of a verdict: its problems and its advice.
type Findings struct {
	Problems []string `json:"problems"` // why the figures prove nothing; mostly none
	Advice   []string `json:"advice"`
	// Comparisons are the estimates behind the advice.
	Comparisons []Comparison `json:"comparisons,omitempty"`
}

// NewFindings has the problem that a disk on which syncs take so long brings with it, if it has one.
func NewFindings(problem string) Findings {
	f := Findings{Problems: []string{}, Advice: []string{}}
	if problem != "" {
		f.Problems = append(f.Problems, problem)
	}
	return f
}

// Say adds a piece of advice.
func (f *Findings) Say(format string, args ...any) {
	f.Advice = append(f.Advice, fmt.Sprintf(format, args...))
}

// Under formats the findings as a list below the given heading.
func (f *Findings) Under(head string) string {
	var b strings.Builder
	if len(f.Problems) > 0 {
		head = "These results are not meaningful."
	}
	fmt.Fprintln(&b, head)
	for _, line := range slices.Concat(f.Problems, f.Advice) {
		fmt.Fprintf(&b, "- %s\n", line)
	}
	return b.String()
}

// Find returns the result of the case with these parameters, or nil if that case wasn't measured.
func Find(results []Result, params []Param) *Result {
	i := slices.IndexFunc(results, func(r Result) bool { return slices.Equal(r.Case.Params, params) && len(r.Rounds) > 0 })
	if i < 0 {
		return nil
	}
	return &results[i]
}
