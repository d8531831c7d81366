package page

import "math"

// scale places values between 0 and 1.
type scale struct {
	Axis
	low, high float64
	ticks     []float64
}

// newScale begins and ends at round numbers, or just around the values if they lie close together on a Log axis. Other
// axes begin at 0, so that lengths can be compared.
func newScale(a Axis, values []float64) scale {
	low, high := math.Inf(1), math.Inf(-1)
	for _, v := range values {
		if !math.IsNaN(v) && !math.IsInf(v, 0) && (!a.Log || v > 0) {
			low, high = min(low, v), max(high, v)
		}
	}
	if high < low {
		low, high = 1, 1
	}
	if a.Log {
		return logScale(a, low, high)
	}
	low, high = min(low, 0), max(high, 0)
	if high == low {
		high = 1
	}
	step := roundStep((high - low) / 4)
	s := scale{Axis: a, low: math.Floor(low/step) * step, high: math.Ceil(high/step) * step}
	for i := 0; s.low+float64(i)*step <= s.high+step/2; i++ {
		s.ticks = append(s.ticks, s.low+float64(i)*step)
	}
	return s
}

// roundStep is the next of 1, 2, 5, 10, 20, 50, …
func roundStep(least float64) float64 {
	power := math.Pow(10, math.Floor(math.Log10(least)))
	for _, f := range []float64{1, 2, 5} {
		if f*power >= least*(1-1e-9) {
			return f * power
		}
	}
	return 10 * power
}

// logScale has a tick for each power of ten, and between them if there are few.
func logScale(a Axis, low, high float64) scale {
	from, to := int(math.Floor(math.Log10(low)+1e-9)), int(math.Ceil(math.Log10(high)-1e-9))
	to = max(to, from+1)
	between := []float64{1}
	if to-from <= 2 {
		between = []float64{1, 2, 5}
	}
	s := scale{Axis: a}
	for power := from; power <= to; power++ {
		for _, f := range between {
			s.ticks = append(s.ticks, f*math.Pow(10, float64(power)))
		}
	}
	for len(s.ticks) > 2 && s.ticks[1] <= low*(1+1e-9) {
		s.ticks = s.ticks[1:]
	}
	for n := len(s.ticks); n > 2 && s.ticks[n-2] >= high*(1-1e-9); n = len(s.ticks) {
		s.ticks = s.ticks[:n-1]
	}
	s.low, s.high = s.ticks[0], s.ticks[len(s.ticks)-1]
	return s
}

// at is the place of a value; ok is false if it has none.
func (s scale) at(v float64) (place float64, ok bool) {
	if s.Log {
		if v <= 0 {
			return 0, false
		}
		place = math.Log(v/s.low) / math.Log(s.high/s.low)
	} else {
		place = (v - s.low) / (s.high - s.low)
	}
	return place, !math.IsNaN(place) && !math.IsInf(place, 0)
}
