package sim

import (
	"cmp"
	"slices"

	"github.com/holdfast-db/holdfast/linearizability"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
)

// Bounds of a history that is judged after each response. The search is exponential in the
// number of concurrent operations.
const (
	judgedMax     = 40
	concurrentMax = 8
)

// judgement is the checker's verdict on the clients' history up to one moment. Unlike the check at the end of a run, it
// ignores revisions, and requires serializable reads to be linearizable too. So it can be Violated in a correct run.
type judgement struct {
	// ops are the judged operations, in the order of their calls.
	ops []*op
	// sent and waiting count all requests, and those without a response.
	sent, waiting int
	tooLarge      bool
	result        linearizability.Result
	// order is a linearization of each key's operations, key after key; nil if the history is
	// not linearizable, or its revisions suggest no valid order.
	order []*op
}

// judge checks the history so far, unless it is unchanged since the last call.
func (w *World) judge() *judgement {
	ops, waiting := w.load.ops, 0
	if old := w.judged; old != nil && old.tooLarge {
		return old
	}
	for _, o := range ops {
		if o.answer == AnswerPending {
			waiting++
		}
	}
	if old := w.judged; old != nil && old.sent == len(ops) && old.waiting == waiting {
		return old
	}
	j := &judgement{sent: len(ops), waiting: waiting, result: linearizability.Unknown}
	w.judged = j
	if j.tooLarge = len(ops) > judgedMax || mostConcurrent(ops) > concurrentMax; j.tooLarge {
		return j
	}
	for _, o := range ops {
		_, compacts := o.body.(*state.CompactRequest)
		if _, ok := requestOf(o); ok && !compacts && (o.query == nil || o.query.Revision == 0) {
			j.ops = append(j.ops, o)
		}
	}
	h := &linearizability.History{}
	for _, o := range j.ops {
		request, _ := requestOf(o)
		request.Serializable = false
		h.Operations = append(h.Operations, operationOf(o, request))
	}
	if j.result = linearizability.Check(h, linearizability.Options{IgnoreRevisions: true}).Result(); j.result == linearizability.Holds {
		j.order = w.linearization(j.ops)
	}
	return j
}

// mostConcurrent is the largest number of operations that were in progress at one time.
func mostConcurrent(ops []*op) (most int) {
	for i, o := range ops {
		count := 1
		for _, earlier := range ops[:i] {
			if earlier.answer == AnswerPending || earlier.ret >= o.call {
				count++
			}
		}
		most = max(most, count)
	}
	return most
}

// keyOf is the key of a put, delete or read.
func keyOf(o *op) string {
	request, _ := requestOf(o)
	return request.Key
}

// linearization orders each key's operations by revision. A write without a response is
// included if a read of its key has seen its revision.
func (w *World) linearization(ops []*op) []*op {
	var order []*op
	after := map[*op]int64{} // the revision of the write that an operation is, or follows
	for _, o := range ops {
		revision := w.appliedAt(o)
		seen := func(r *op) bool { return r.told() == AnswerOK && keyOf(r) == keyOf(o) && r.revision >= revision }
		if revision != 0 && slices.ContainsFunc(ops, seen) {
			order, after[o] = append(order, o), revision
		}
	}
	writes := slices.Clone(order)
	for _, o := range ops {
		if o.write() || o.told() != AnswerOK {
			continue
		}
		for _, write := range writes {
			if keyOf(write) == keyOf(o) && after[write] <= o.revision {
				after[o] = max(after[o], after[write])
			}
		}
		order = append(order, o)
	}
	slices.SortStableFunc(order, func(a, b *op) int { return cmp.Or(cmp.Compare(keyOf(a), keyOf(b)), cmp.Compare(after[a], after[b])) })
	for i, later := range order {
		for _, o := range order[:i] {
			if keyOf(o) == keyOf(later) && later.answer == AnswerOK && later.ret < o.call {
				return nil
			}
		}
	}
	return order
}

// appliedAt is the revision at which a write took effect; 0 if it has not, or is a read.
func (w *World) appliedAt(o *op) int64 {
	if !o.write() || !w.committed(o) {
		return 0
	}
	if out := w.oracle.outcomes[replica.RequestIDOf(o.request)]; out.result.Err == nil {
		return out.result.Revision
	}
	return 0
}
