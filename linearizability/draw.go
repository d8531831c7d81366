package linearizability

import (
	"context"
	"fmt"
	"html"
	"io"
	"maps"
	"slices"

	"github.com/anishathalye/porcupine"
)

// RenderKeys writes Porcupine's visualization (HTML) of any history, with an order for each key. It draws about the
// first 400 operations, and omits those that the per-key check does not use.
func RenderKeys(w io.Writer, h *History) error {
	k := projectKeys(h)
	var calls []int64
	for _, key := range k.keys {
		for _, m := range k.byKey[key] {
			calls = append(calls, m.call)
		}
	}
	end, notes := Never, []porcupine.Annotation(nil)
	if len(calls) > renderedMax {
		slices.Sort(calls)
		end = calls[renderedMax-1]
		notes = append(notes, cutNote(end))
	}
	var searches []*search[cell]
	for _, key := range k.keys {
		if s := k.search(key).until(end); len(s.moves) > 0 {
			searches = append(searches, s)
		}
	}
	if len(searches) == 0 {
		searches = append(searches, k.search(""))
	}
	return draw(w, h, searches, notes)
}

// drawViolation marks the first response that no order explains. A long history is drawn only up to that response.
func drawViolation[S fmt.Stringer](w io.Writer, h *History, s *search[S], v *Verdict) error {
	var notes []porcupine.Annotation
	first := -1
	if len(v.Operations) == 1 { // the check has found the response
		first = v.Operations[0]
	} else if v.Check != versionsCheck {
		first = s.firstUnexplained(context.Background(), h)
	}
	if first >= 0 {
		op := &h.Operations[first]
		notes = append(notes, porcupine.Annotation{
			Tag: v.Check, Start: op.Call, End: op.Return,
			Description: "first unexplained response", Details: v.Reason, BackgroundColor: "#ff9191",
		})
		if cut := s.until(op.Return); len(s.moves) > renderedMax && len(cut.moves) < len(s.moves) {
			s, notes = cut, append(notes, cutNote(op.Return))
		}
	}
	return draw(w, h, []*search[S]{s}, notes)
}

func cutNote(end int64) porcupine.Annotation {
	return porcupine.Annotation{Tag: "note", Start: end, Description: "later calls and responses are not drawn"}
}

// draw writes one picture with a partition for each search.
func draw[S fmt.Stringer](w io.Writer, h *History, searches []*search[S], notes []porcupine.Annotation) error {
	var ops []porcupine.Operation
	for _, s := range searches {
		ops = append(ops, s.operations()...)
	}
	for i := range ops {
		ops[i].ClientId = h.Operations[ops[i].Input.(*input[S]).operation].Client
	}
	model := searches[0].model(context.Background())
	model.Partition = func(all []porcupine.Operation) (parts [][]porcupine.Operation) {
		for _, s := range searches {
			parts, all = append(parts, all[:len(s.moves)]), all[len(s.moves):]
		}
		return parts
	}
	model.DescribeOperation = func(in, _ any) string { return h.Operations[in.(*input[S]).operation].describeShort() }
	// Porcupine's page inserts a state as HTML, but operations and annotations as text.
	model.DescribeState = func(state any) string { return html.EscapeString(state.(*position[S]).now.String()) }
	packRows(&model, ops)
	result, info := porcupine.CheckOperationsVerbose(model, ops, renderTimeout)
	if result == porcupine.Unknown && len(ops) > 0 {
		notes = append(notes, porcupine.Annotation{Tag: "timeout", Start: ops[0].Call,
			Description: "the search for this picture timed out: the orders are incomplete"})
	}
	info.AddAnnotations(notes)
	return porcupine.Visualize(model, info, w)
}

// packRows renumbers the clients if their numbers are large or negative, because the page has a row for every number
// up to the highest. The tooltips then show the original numbers.
func packRows(model *porcupine.Model, ops []porcupine.Operation) {
	if !slices.ContainsFunc(ops, func(op porcupine.Operation) bool { return op.ClientId < 0 || op.ClientId > renderedMax }) {
		return
	}
	present := map[int]bool{}
	for _, op := range ops {
		present[op.ClientId] = true
	}
	clients := slices.Sorted(maps.Keys(present))
	for i := range ops {
		ops[i].Metadata = ops[i].ClientId
		ops[i].ClientId, _ = slices.BinarySearch(clients, ops[i].ClientId)
	}
	model.DescribeOperationMetadata = func(client any) string { return fmt.Sprint("Client: ", client) }
}
