package versus

import (
	"fmt"
	"math"

	"golang.org/x/perf/benchmath"
)

const (
	confidence = 0.95
	roundsMin  = 3
	// negligible is the factor below which a difference is not worth a verdict, however certain it is.
	negligible = 1.02
	// Two figures count as equal only if the whole interval of their ratio is within these bounds.
	equalLow, equalHigh = 0.9, 1.1
)

// Outcome is the conclusion that the rounds support about a ratio.
type Outcome string

const (
	Higher       Outcome = "higher"
	Lower        Outcome = "lower"
	NoDifference Outcome = "no difference"
	Inconclusive Outcome = "inconclusive" // the interval is too wide, or there are too few rounds for an interval
)

// Estimate is a ratio with its 95% confidence interval.
type Estimate struct {
	Ratio   float64 `json:"ratio"` // geometric mean of the rounds' ratios; 0 if there is none
	Low     float64 `json:"low,omitempty"`
	High    float64 `json:"high,omitempty"`
	Rounds  int     `json:"rounds"`
	Outcome Outcome `json:"outcome"`
}

// Compare estimates a figure relative to the baseline's. Each slice has one value per round.
//
// Values of the same round are paired, because they share the machine's condition at that time. The
// interval is Student's t-interval of the logarithms of the ratios. Rounds without two positive
// values are left out.
func Compare(values, baseline []float64) Estimate {
	var logs []float64
	for i := range min(len(values), len(baseline)) {
		if r := values[i] / baseline[i]; values[i] > 0 && r > 0 && !math.IsInf(r, 0) {
			logs = append(logs, math.Log(r))
		}
	}
	e := Estimate{Rounds: len(logs), Outcome: Inconclusive}
	if len(logs) == 0 {
		return e
	}
	s := benchmath.AssumeNormal.Summary(benchmath.NewSample(logs, &benchmath.DefaultThresholds), confidence)
	e.Ratio = math.Exp(s.Center)
	if len(logs) < roundsMin {
		return e
	}
	e.Low, e.High = math.Exp(s.Lo), math.Exp(s.Hi)
	switch {
	case e.Low > 1 && e.Ratio >= negligible:
		e.Outcome = Higher
	case e.High < 1 && e.Ratio <= 1/negligible:
		e.Outcome = Lower
	case e.Low >= equalLow && e.High <= equalHigh:
		e.Outcome = NoDifference
	}
	return e
}

// Of describes the estimate of a figure, such as "throughput". The text leads with a ratio only if
// the rounds prove a difference.
func (e Estimate) Of(figure string) string {
	switch e.Outcome {
	case Inconclusive:
		reason := e.interval()
		if e.Rounds < roundsMin {
			reason = fmt.Sprintf("fewer than %d rounds", roundsMin)
		}
		return fmt.Sprintf("%s inconclusive (%s; raise --rounds)", figure, reason)
	case NoDifference:
		return fmt.Sprintf("no difference in %s (%s)", figure, e.interval())
	}
	return fmt.Sprintf("%s× the %s (%s)", number(e.Ratio), figure, e.interval())
}

// InconclusiveNote belongs below a table that has an inconclusive estimate.
const InconclusiveNote = "inconclusive: the rounds neither prove a difference nor rule out one of 10%. Raise --rounds, or measure on an idle machine."

// String is the short form, for a table.
func (e Estimate) String() string {
	ratio := number(e.Ratio) + "×"
	switch {
	case e.Rounds < roundsMin:
		return ratio + " (inconclusive)"
	case e.Outcome == NoDifference, e.Outcome == Inconclusive:
		ratio = string(e.Outcome)
	}
	return fmt.Sprintf("%s (%s to %s)", ratio, number(e.Low), number(e.High))
}

func (e Estimate) interval() string {
	return fmt.Sprintf("95%% CI %s× to %s×", number(e.Low), number(e.High))
}
