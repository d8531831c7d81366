package cluster

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// step is a line of the trace. Its text is formatted only if the trace is shown.
type step struct {
	at time.Duration
	// At most one of client and member acts.
	client *client
	member int
	// op is the operation that the step belongs to, and during is the operation that the step may influence. Each may be nil.
	op, during *operation
	// A minor step is routine. A background step changes the cluster.
	minor, background bool

	format string
	args   []any
}

func (w *world) note(s step, format string, args ...any) {
	s.at = w.now
	s.format, s.args = format, args
	w.steps = append(w.steps, s)
}

func (s *step) text() string {
	text := fmt.Sprintf(s.format, s.args...)
	switch {
	case s.client != nil:
		return s.client.name + " " + text
	case s.member != 0:
		return fmt.Sprintf("n%d %s", s.member, text)
	}
	return text
}

func (s *step) concerns(ops []*operation) bool {
	return s.op != nil && slices.Contains(ops, s.op) || s.during != nil && slices.Contains(ops, s.during)
}

func lines(steps []step) (list []string) {
	for _, s := range steps {
		list = append(list, clock(s.at)+" "+s.text())
	}
	return list
}

// stepsUntil returns the steps up to a time.
func (w *world) stepsUntil(at time.Duration) []step {
	if i := slices.IndexFunc(w.steps, func(s step) bool { return s.at > at }); i >= 0 {
		return w.steps[:i]
	}
	return w.steps
}

// stepsShown limits the steps that explain a failure.
const stepsShown = 24

// evidence returns the steps of a failure's operations, and the changes of the cluster meanwhile.
func (w *world) evidence(f *failure) []string {
	var steps []step
	for _, s := range w.stepsUntil(f.at) {
		if s.concerns(f.subjects) || s.background && len(steps) > 0 {
			steps = append(steps, s)
		}
	}
	// A client that is stuck may have only minor steps.
	if len(steps) > stepsShown && f.rule != ruleProgress {
		steps = slices.DeleteFunc(steps, func(s step) bool { return s.minor })
	}
	if len(steps) <= stepsShown {
		return lines(steps)
	}
	head, tail := steps[:stepsShown/2], steps[len(steps)-stepsShown/2:]
	gap := fmt.Sprintf("%s (%d more steps)", clock(steps[len(head)].at), len(steps)-stepsShown)
	return slices.Concat(lines(head), []string{gap}, lines(tail))
}

func clock(d time.Duration) string { return fmt.Sprintf("%.6f", d.Seconds()) }

// quoted is a key or a value, which is abbreviated in the middle when it is formatted.
type quoted string

func (q quoted) String() string {
	const head, tail = 12, 40
	if len(q) <= head+tail+8 {
		return strconv.Quote(string(q))
	}
	return strconv.Quote(strings.ToValidUTF8(string(q[:head]+"…"+q[len(q)-tail:]), ""))
}

// shown abbreviates a request or a response.
func shown(text string) string { return excerpt(text, 160) }

// excerpt returns the beginning of a student's text as one printable line.
func excerpt(text string, bytesMax int) string {
	if len(text) > bytesMax {
		for bytesMax > 0 && !utf8.RuneStart(text[bytesMax]) {
			bytesMax--
		}
		text = text[:bytesMax] + "…"
	}
	if text == "" || !utf8.ValidString(text) || strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return strconv.Quote(text)
	}
	return text
}
