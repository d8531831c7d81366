package cluster

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/holdfast-db/holdfast/course/service"
)

// operation is one element of the history.
type operation struct {
	service.Operation
	client *client
	// mark is a part of Value that no other operation has, or "".
	mark         string
	began, ended time.Duration
	// call and ret order the beginnings and ends of all operations. ret is 0 until the operation ends.
	call, ret int64
	known     bool // the operation has a result
	result    string
	// answer is the response during whose delivery the operation ended, or nil.
	answer *response
	// entries has the requests that the client sent for this operation; member got the newest request.
	entries []*entry
	member  int
	bursts  int // see receiveBurst
}

func (op *operation) String() string {
	switch op.Kind {
	case service.Put:
		return fmt.Sprintf("Put(%s, %s)", quoted(op.Key), quoted(op.Value))
	case service.Append:
		return fmt.Sprintf("Append(%s, %s)", quoted(op.Key), quoted(op.Value))
	}
	return fmt.Sprintf("Get(%s)", quoted(op.Key))
}

func (op *operation) title() string { return fmt.Sprintf("%s's %s", op.client.name, op) }

// after returns the value that the operation makes of a value.
func (op *operation) after(value string) string {
	if op.Kind == service.Put {
		return op.Value
	}
	return value + op.Value
}

// knownBy reports whether the operation had a result at a moment.
func (op *operation) knownBy(moment int64) bool { return op.known && op.ret <= moment }

// shows reports whether the operation's result has the effect of a write.
func (op *operation) shows(write *operation) bool {
	return op.known && write.mark != "" && strings.Contains(op.result, write.mark)
}

// observation is the output of an operation in Porcupine's history. For an operation without a result, text is a value
// that begins with the value after that operation, if witnessed is set.
type observation struct {
	known, witnessed bool
	text             string
}

// model is the specification of one key.
var model = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, input, output any) (bool, any) {
		value := state.(string)
		op := input.(*operation)
		seen := output.(observation)
		if seen.known && seen.text != value {
			return false, nil
		}
		value = op.after(value)
		return !seen.witnessed || strings.HasPrefix(seen.text, value), value
	},
}

// linearizable judges the history of one key up to a moment.
//
// A write without a result may take effect at any later time, or never, and Porcupine would try all orders of such writes.
// But every result is the key's whole value. A marked write that no result shows can therefore be left out, and any
// other marked write precedes the first result that shows the mark.
func linearizable(ops []*operation, moment int64) bool {
	var history []porcupine.Operation
	for _, op := range ops {
		o := porcupine.Operation{Input: op, Call: op.call, Return: math.MaxInt64, Output: observation{}}
		switch {
		case op.knownBy(moment):
			o.Return, o.Output = op.ret, observation{known: true, text: op.result}
		case op.call > moment || op.Kind == service.Get:
			continue
		case op.mark != "":
			witness := firstEnded(ops, func(other *operation) bool { return other.knownBy(moment) && other.ret > op.call && other.shows(op) })
			if witness == nil {
				continue
			}
			o.Return, o.Output = witness.ret, observation{witnessed: true, text: witness.result}
		}
		history = append(history, o)
	}
	return porcupine.CheckOperations(model, history)
}

// firstEnded returns the matching operation that ended first, or nil.
func firstEnded(ops []*operation, matches func(*operation) bool) (first *operation) {
	for _, op := range ops {
		if op.known && (first == nil || op.ret < first.ret) && matches(op) {
			first = op
		}
	}
	return first
}

// judgeHistory describes the first result that no order of the operations explains, or returns nil.
func judgeHistory(history []*operation) *failure {
	byKey := map[string][]*operation{}
	for _, op := range history {
		byKey[op.Key] = append(byKey[op.Key], op)
	}
	var first *operation
	for _, ops := range byKey {
		if linearizable(ops, math.MaxInt64) {
			continue
		}
		ended := slices.DeleteFunc(slices.Clone(ops), func(op *operation) bool { return !op.known })
		slices.SortFunc(ended, func(a, b *operation) int { return cmp.Compare(a.ret, b.ret) })
		op := ended[sort.Search(len(ended)-1, func(i int) bool { return !linearizable(ops, ended[i].ret) })]
		if first == nil || op.ret < first.ret {
			first = op
		}
	}
	if first == nil {
		return nil
	}
	f := explain(byKey[first.Key], first)
	f.verdict, f.at = unsafe, first.ended
	f.subjects = append(f.subjects, first)
	f.detail = lastResults(byKey[first.Key], first)
	return f
}

// explain names the likeliest cause of an impossible result. Only the wording depends on these guesses.
func explain(ops []*operation, witness *operation) *failure {
	seen := fmt.Sprintf("%s returned %s", witness.title(), quoted(witness.result))
	if a := witness.answer; a != nil && a.request.op != nil && a.request.op != witness {
		f := &failure{rule: ruleResult, reason: fmt.Sprintf("%s, which the client took from the response to its earlier %s", seen, a.request.op)}
		if witness.Kind != service.Get && len(witness.copies(witness.ended)) == 0 {
			f.rule = ruleNever
			f.reason = fmt.Sprintf("%s never ran: the client finished it with the response to its earlier %s", witness.title(), a.request.op)
		}
		return f
	}
	if witness.shows(witness) && len(witness.copies(witness.ended)) < 2 {
		return &failure{rule: ruleResult, reason: seen + ", which has its own effect; the result is the value before the operation"}
	}
	for _, write := range slices.Backward(ops) {
		if verdict := ranTwice(ops, write, witness); verdict != "" {
			return &failure{rule: ruleTwice, subjects: []*operation{write},
				reason: fmt.Sprintf("%s %s%s: %s", write.title(), verdict, write.places(witness.ended), seen)}
		}
	}
	for _, write := range slices.Backward(ops) {
		if neverRan(ops, write, witness) {
			return &failure{rule: ruleNever, subjects: []*operation{write},
				reason: fmt.Sprintf("%s finished, but never ran or is not visible%s: later, %s", write.title(), write.places(witness.ended), seen)}
		}
	}
	f := &failure{rule: ruleResult, reason: seen + ", which no order of the operations explains" + witness.places(witness.ended)}
	if e := suspect(ops, witness); e != nil {
		f.subjects = []*operation{e.operation()}
		f.reason += fmt.Sprintf("; a second effect of %s would explain the result, and entry %d is a copy of that request", e.operation().title(), e.Index)
	}
	return f
}

// suspect returns the newest copy of a write whose second effect would explain the witness's result, or nil.
// Unlike ranTwice, suspect needs no mark.
func suspect(ops []*operation, witness *operation) *entry {
	const triesMax = 16 // each try is a search by Porcupine
	var copies []*entry
	for _, op := range ops {
		if e := op.lastRepetition(witness.ended); e != nil && op.Kind != service.Get {
			copies = append(copies, e)
		}
	}
	slices.SortFunc(copies, func(a, b *entry) int { return cmp.Compare(b.Index, a.Index) })
	for _, e := range copies[:min(len(copies), triesMax)] {
		again := &operation{Operation: e.operation().Operation, call: e.operation().call}
		if linearizable(append(slices.Clip(ops), again), witness.ret) {
			return e
		}
	}
	return nil
}

// lastRepetition returns the newest entry up to a time that repeats an earlier request of the operation, or nil.
// If a response has ended the operation, the other requests, such as a registration, don't count.
func (op *operation) lastRepetition(until time.Duration) (last *entry) {
	seen := map[string]bool{}
	for _, e := range op.entries {
		answered := op.answer == nil || op.answer.request.text == e.Request
		if answered && seen[e.Request] && e.appliedAt <= until {
			last = e
		}
		seen[e.Request] = true
	}
	return last
}

// copies returns the indexes of the operation's entries up to a time. If any of its requests has the mark in plain text,
// the other requests, such as a registration, don't count.
func (op *operation) copies(until time.Duration) (indexes []string) {
	marked := func(e *entry) bool { return strings.Contains(e.Request, op.mark) }
	plain := slices.ContainsFunc(op.entries, marked)
	for _, e := range op.entries {
		if e.appliedAt <= until && (!plain || marked(e)) {
			indexes = append(indexes, fmt.Sprint(e.Index))
		}
	}
	return indexes
}

// places lists the operation's entries. The grader can't see which of those entries had an effect.
func (op *operation) places(until time.Duration) string {
	indexes := op.copies(until)
	switch len(indexes) {
	case 0:
		return ""
	case 1:
		return " (entry " + indexes[0] + ")"
	}
	return " (its requests, including any ignored copies, are entries " + excerpt(strings.Join(indexes, ", "), 60) + ")"
}

// ranTwice says how certainly the witness shows a second effect of a write, or returns "".
func ranTwice(ops []*operation, write, witness *operation) string {
	switch {
	case !witness.shows(write) || len(write.copies(witness.ended)) < 2:
		return ""
	case strings.Count(witness.result, write.mark) > 1:
		return "ran twice"
	case write == witness:
		return "ran twice, or a copy got a new result"
	case !slices.ContainsFunc(ops, func(op *operation) bool {
		return op != witness && op.knownBy(witness.ret) && op.precludes(write, witness)
	}):
		return ""
	case witness.Kind == service.Get:
		return "ran twice, or a read is stale"
	}
	return "probably ran twice"
}

// precludes reports whether the operation contradicts the place of a write's mark in the witness's result.
func (op *operation) precludes(write, witness *operation) bool {
	place := strings.Index(witness.result, write.mark)
	switch {
	case op == write:
		return strings.Index(write.after(write.result), write.mark) != place
	case !op.shows(write):
		return false
	}
	undone := op.ret < witness.call && op.mark != "" && !witness.shows(op)
	return undone || strings.Index(op.result, write.mark) != place
}

// neverRan reports whether a write had finished before the witness began, and no result shows that write.
func neverRan(ops []*operation, write, witness *operation) bool {
	if write.mark == "" || !write.knownBy(witness.call) {
		return false
	}
	return !slices.ContainsFunc(ops, func(op *operation) bool {
		hides := op.Kind == service.Put && op.call < witness.ret && !op.knownBy(witness.ret)
		return op.knownBy(witness.ret) && op.shows(write) || hides && witness.shows(op)
	})
}

// lastResults lists the last operations on the witness's key.
func lastResults(ops []*operation, witness *operation) string {
	const linesMax = 8
	var lines []string
	for _, op := range ops {
		switch {
		case op.knownBy(witness.ret):
			lines = append(lines, fmt.Sprintf("  %s to %s  %s returned %s", clock(op.began), clock(op.ended), op.title(), quoted(op.result)))
		case op.call < witness.ret:
			lines = append(lines, fmt.Sprintf("  %s to %-*s  %s has no result", clock(op.began), len(clock(op.began)), "…", op.title()))
		}
	}
	return "The history is not linearizable. The last operations on the key:\n" + strings.Join(lines[max(0, len(lines)-linesMax):], "\n")
}
