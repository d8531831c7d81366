// Package versus computes medians, and ratios between two servers that were measured in the same rounds.
package versus

import (
	"fmt"
	"slices"
)

// Ratio is one server's figure divided by another server's.
type Ratio struct {
	Median float64 `json:"median"` // one's median by the other's
	Low    float64 `json:"low"`    // of the rounds
	High   float64 `json:"high"`
}

// Of compares two servers' figures, each with one for each round.
func Of(server, base []float64) Ratio {
	r := Ratio{Median: Median(server) / Median(base)}
	for i := range min(len(server), len(base)) {
		of := server[i] / base[i]
		if i == 0 {
			r.Low, r.High = of, of
		}
		r.Low, r.High = min(r.Low, of), max(r.High, of)
	}
	return r
}

// String has the range only if there were several rounds.
func (r Ratio) String() string {
	text := number(r.Median)
	if r.Low == r.High {
		return text + "×"
	}
	return fmt.Sprintf("%s× (%s to %s)", text, number(r.Low), number(r.High))
}

// number has two digits behind the point, or as many as are needed for two that aren't 0.
func number(v float64) string {
	switch {
	case v >= 100:
		return fmt.Sprintf("%.0f", v)
	case v >= 0.1:
		return fmt.Sprintf("%.2f", v)
	}
	return fmt.Sprintf("%.2g", v)
}

// Median is the mean of the two middle values if their number is even, and 0 of none.
func Median(values []float64) float64 {
	if len(values) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(values))
	n := len(sorted)
	return (sorted[(n-1)/2] + sorted[n/2]) / 2
}
