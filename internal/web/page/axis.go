package page

import (
	"math"
	"strconv"
	"strings"
)

// Axis describes one axis of a plot.
type Axis struct {
	Name  string
	Log   bool                 // each step is a factor; values of 0 or less are left out
	Write func(float64) string // four digits by default
}

func (a Axis) write(v float64) string {
	if a.Write != nil {
		return a.Write(v)
	}
	return strconv.FormatFloat(v, 'g', 4, 64)
}

// Durations is an axis of nanoseconds, from microseconds to seconds.
func Durations(name string) Axis {
	return Axis{name, true, func(ns float64) string {
		return unit(ns, []string{" ns", " µs", " ms", " s"})
	}}
}

// Counts is an axis of numbers such as requests a second; k stands for thousands, M for millions.
func Counts(name string) Axis {
	return Axis{name, false, func(n float64) string { return unit(n, []string{"", "k", "M", "G"}) }}
}

// unit writes three digits, with the unit that leaves one to three of them before the point.
func unit(v float64, thousands []string) string {
	for len(thousands) > 1 && math.Abs(v) >= 999.5 {
		v, thousands = v/1000, thousands[1:]
	}
	text := strconv.FormatFloat(v, 'g', 3, 64)
	if strings.Contains(text, "e") {
		text = strconv.FormatFloat(v, 'f', 0, 64)
	}
	return text + thousands[0]
}
