package load

import (
	"math"
	"slices"
	"time"
)

// Climb looks for the rate at which latency breaks: it doubles the rate until that happens, and then looks between the
// highest rate that held and the lowest that didn't.
type Climb struct {
	Start float64       // requests a second
	Limit time.Duration // latency breaks if more than one of a hundred requests takes longer
}

const (
	rateMin   = 1.0       // requests a second
	rateMax   = 2_000_000 // more than this program can send
	closeRate = 1.2       // how many times the highest rate that held the lowest one that didn't may be at the end
)

// Holds reports whether the server kept up: latency didn't break, and hardly a request failed.
func (c Climb) Holds(o *Outcome) bool {
	return !o.Overload && o.Failed*100 <= o.Sent && time.Duration(o.Latency.ValueAtPercentile(99)) <= c.Limit
}

// Next returns the next rate to try, given the rates that were sustained (held) and the rates that weren't (broke). It
// returns 0 when the search is complete.
func (c Climb) Next(held, broke []float64) float64 {
	switch {
	case len(held)+len(broke) == 0:
		return c.Start
	case len(broke) == 0:
		if rate := 2 * slices.Max(held); rate <= rateMax {
			return rate
		}
		return 0
	case len(held) == 0:
		if rate := slices.Min(broke) / 4; rate >= rateMin {
			return round(rate)
		}
		return 0
	}
	low, high := slices.Max(held), slices.Min(broke)
	if high <= closeRate*low {
		return 0
	}
	return round(min(2*low, math.Sqrt(low*high)))
}

// round keeps two digits, so that people can remember a rate.
func round(rate float64) float64 {
	unit := math.Pow(10, math.Floor(math.Log10(rate))-1)
	return math.Round(rate/unit) * unit
}
