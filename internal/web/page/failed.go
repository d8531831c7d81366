package page

import (
	"math"
	"strconv"
)

// Share writes a share from 0 to 1 as a percentage. Only 0 gives "0%", and only 1 gives "100%".
func Share(share float64) string {
	switch {
	case share > 0 && share < 0.001:
		return "<0.1%"
	case share > 0.999 && share < 1:
		return ">99.9%"
	}
	return strconv.FormatFloat(math.Round(1000*share)/10, 'f', -1, 64) + "%"
}

// Failed describes the share of requests that failed; "" if none did.
func Failed(share float64) string {
	if share > 0 {
		return Share(share) + " failed"
	}
	return ""
}

// WithFailed appends the share of failed requests, if any, to a latency or to the name of a curve.
func WithFailed(text string, share float64) string { return WithNote(text, Failed(share)) }

// WithNote appends a note in parentheses. Either may be empty.
func WithNote(text, note string) string {
	if text == "" || note == "" {
		return text + note
	}
	return text + " (" + note + ")"
}
