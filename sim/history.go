package sim

import (
	"io"
	"slices"

	"github.com/holdfast-db/holdfast/linearizability"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
)

// history converts the clients' operations and watches to a history for package linearizability. That package is
// independent of the simulator and the replicas, so it cross-checks the checks that run during the simulation.
func (w *World) history() *linearizability.History {
	h := &linearizability.History{Log: []linearizability.Change{}}
	if w.load == nil {
		return h
	}
	h.Operations = slices.Grow(h.Operations, len(w.load.ops))
	h.Log = slices.Grow(h.Log, len(w.oracle.model.Changes))
	for _, o := range w.load.ops {
		if request, ok := requestOf(o); ok && !w.neverApplied(o) {
			h.Operations = append(h.Operations, operationOf(o, request))
		}
	}
	for _, c := range w.oracle.model.Changes {
		h.Log = append(h.Log, linearizability.Change{KV: kvOf(&c.KeyValue), Deleted: c.Deleted()})
	}
	for _, r := range w.load.watches {
		h.Watches = append(h.Watches, *r)
	}
	return h
}

// neverApplied reports whether o is a write with an unknown outcome that, according to the oracle, was never
// applied. The history omits such writes, because they would only slow down the search for a linearization.
func (w *World) neverApplied(o *op) bool {
	if !o.write() || o.answer == AnswerOK || o.answer == AnswerRefused {
		return false
	}
	if o.request == nil {
		return true // the request never reached a member
	}
	out := w.oracle.outcomes[replica.RequestIDOf(o.request)]
	return out == nil || !out.applied
}

// countUndecided is the name of the counter for linearizability searches that timed out.
const countUndecided = "searches without an answer"

// checkClientHistory records and checks the history of a run that ends.
func (w *World) checkClientHistory() {
	w.clientHistory = w.history()
	w.checkHistory(w.clientHistory, w.porcupine)
}

// checkHistory checks C1, C2 and W1–W9 again, with package linearizability. It always checks the order given by the
// revisions (the witness), real-time order and watches. If porcupine is set, it also runs Porcupine's searches.
func (w *World) checkHistory(h *linearizability.History, porcupine bool) {
	report := linearizability.Check(h, linearizability.Options{LeasesExpire: true, Windows: 2, NoSearch: !porcupine})
	w.applyVerdicts(report.Verdicts)
	if porcupine {
		w.count["full-state windows checked"] += int64(report.Windows)
	}
}

// applyVerdicts fails the run for the first failed verdict. A search that timed out, which happens with many
// concurrent clients, is only counted, because the witness check has already verified a linearization.
func (w *World) applyVerdicts(verdicts []linearizability.Verdict) {
	for _, v := range verdicts {
		switch {
		case v.Result == linearizability.Unknown && (v.Check == "per-key" || v.Check == "window"):
			w.count.add(countUndecided)
		case v.Failed() && w.failure == nil: // with Options.GoOn, keep an earlier failure
			w.failure = &Failure{Class: Unsafe, Check: "C1 history: " + v.Check, At: w.now, Text: v.Reason}
			return
		}
	}
}

// Render writes the run's client history as an HTML page, if the history fails a check of package linearizability.
// It reports whether it has written a page.
func (r *Result) Render(out io.Writer) (bool, error) {
	if r.History == nil || len(r.History.Operations) == 0 {
		return false, nil
	}
	report := linearizability.Check(r.History, linearizability.Options{LeasesExpire: true})
	if report.OK() {
		return false, nil // any failure of the run is not visible in the client history
	}
	return true, linearizability.Render(out, r.History, report)
}

func operationOf(o *op, request linearizability.Request) linearizability.Operation {
	p := linearizability.Operation{
		Client: o.client, Call: o.call, Return: o.ret, Request: request,
		Member:  o.node.id.String(),
		Session: int64(o.client)<<32 + int64(o.epoch)<<8 + int64(o.node.id),
	}
	switch o.answer {
	case AnswerOK:
		p.Response = responseOf(o)
	case AnswerRefused:
		p.Response = linearizability.Response{Outcome: linearizability.Failed, Error: textOf(o.err)}
	case AnswerPending:
		p.Return = linearizability.Never
	}
	return p
}

func textOf(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// responseOf converts the response to an operation. An error from the store becomes a failed operation.
func responseOf(o *op) linearizability.Response {
	if o.result == nil {
		if o.err != nil {
			return linearizability.Response{Outcome: linearizability.Failed, Error: checkerError(o.err)}
		}
		r := rangeResponse(o.read)
		r.Outcome, r.Revision = linearizability.OK, o.revision
		return r
	}
	if o.result.Err != nil {
		return linearizability.Response{Outcome: linearizability.Failed, Error: checkerWriteError(o)}
	}
	var r linearizability.Response
	switch {
	case o.result.Put != nil:
		r = putResponse(o.result.Put)
	case o.result.Delete != nil:
		r = deleteResponse(o.result.Delete)
	case o.result.Txn != nil:
		r = txnResponse(o.body.(*mvcc.TxnRequest), o.result.Txn)
	}
	r.Outcome, r.Revision = linearizability.OK, o.result.Revision
	return r
}

func checkerError(err error) string {
	switch err {
	case mvcc.ErrCompacted:
		return linearizability.ErrorCompacted
	case mvcc.ErrFutureRevision:
		return linearizability.ErrorFuture
	}
	return err.Error()
}

// checkerWriteError returns the error text of a failed write for the checkers. The checkers verify a "compacted" or
// "future revision" error against the request's revision. A transaction can have several revisions, so its error
// gets a prefix that exempts it from this check.
func checkerWriteError(o *op) string {
	if _, ok := o.body.(*mvcc.TxnRequest); ok {
		return "transaction: " + o.result.Err.Error()
	}
	return checkerError(o.result.Err)
}

func rangeResponse(r *mvcc.RangeResult) linearizability.Response {
	return linearizability.Response{KVs: kvsOf(r.KVs), Count: r.Count, More: r.More}
}

func putResponse(r *mvcc.PutResult) linearizability.Response {
	var p linearizability.Response
	if r.Prev != nil {
		p.Prev = []linearizability.KeyValue{kvOf(r.Prev)}
	}
	return p
}

func deleteResponse(r *mvcc.DeleteRangeResult) linearizability.Response {
	return linearizability.Response{Deleted: r.Deleted, Prev: kvsOf(r.Prev)}
}

func txnResponse(b *mvcc.TxnRequest, r *mvcc.TxnResult) linearizability.Response {
	t := linearizability.Response{Succeeded: r.Succeeded}
	ops := b.Success
	if !r.Succeeded {
		ops = b.Failure
	}
	for i := range r.Ops {
		var p linearizability.Response
		switch o := &r.Ops[i]; {
		case unmodelled(&ops[i]):
			continue
		case o.Range != nil:
			p = rangeResponse(o.Range)
		case o.Put != nil:
			p = putResponse(o.Put)
		case o.Delete != nil:
			p = deleteResponse(o.Delete)
		case o.Txn != nil:
			p = txnResponse(ops[i].Txn, o.Txn)
		}
		p.Outcome = linearizability.OK
		t.Responses = append(t.Responses, p)
	}
	return t
}

func kvOf(kv *mvcc.KeyValue) linearizability.KeyValue {
	return linearizability.KeyValue{
		Key: string(kv.Key), Value: string(kv.Value), Create: kv.CreateRevision, Mod: kv.ModRevision, Version: kv.Version, Lease: kv.Lease,
	}
}

func kvsOf(kvs []mvcc.KeyValue) []linearizability.KeyValue {
	var list []linearizability.KeyValue
	for i := range kvs {
		list = append(list, kvOf(&kvs[i]))
	}
	return list
}

// requestOf converts the request of an operation. It returns false for requests that the checkers don't model and
// that change no keys: lease requests other than revocations, and ranges with a sort order or filters.
func requestOf(o *op) (linearizability.Request, bool) {
	switch b := o.body.(type) {
	case nil:
		if o.query == nil || filtered(o.query) || sorted(o.query) {
			return linearizability.Request{}, false
		}
		return rangeRequest(o.query), true
	case *state.CompactRequest:
		return linearizability.Request{Kind: linearizability.Compact, Revision: b.Revision}, true
	case *state.LeaseRevokeRequest:
		return linearizability.Request{Kind: linearizability.Revoke, Lease: b.ID}, true
	case *mvcc.PutRequest:
		return putRequest(b), true
	case *mvcc.DeleteRangeRequest:
		return deleteRequest(b), true
	case *mvcc.TxnRequest:
		return txnRequest(b), true
	}
	return linearizability.Request{}, false
}

func filtered(q *mvcc.RangeRequest) bool {
	return q.MinModRevision != 0 || q.MaxModRevision != 0 || q.MinCreateRevision != 0 || q.MaxCreateRevision != 0
}

func sorted(q *mvcc.RangeRequest) bool {
	return q.SortTarget != mvcc.SortByKey || q.SortOrder != mvcc.SortNone
}

func rangeRequest(q *mvcc.RangeRequest) linearizability.Request {
	return linearizability.Request{
		Kind: linearizability.Range, Key: string(q.Key), End: string(q.End), Revision: q.Revision, Limit: q.Limit,
		KeysOnly: q.KeysOnly, CountOnly: q.CountOnly, Serializable: q.Serializable,
	}
}

func putRequest(b *mvcc.PutRequest) linearizability.Request {
	return linearizability.Request{
		Kind: linearizability.Put, Key: string(b.Key), Value: string(b.Value), Lease: b.Lease, PrevKV: b.PrevKV,
		IgnoreValue: b.IgnoreValue, IgnoreLease: b.IgnoreLease,
	}
}

func deleteRequest(b *mvcc.DeleteRangeRequest) linearizability.Request {
	return linearizability.Request{Kind: linearizability.Delete, Key: string(b.Key), End: string(b.End), PrevKV: b.PrevKV}
}

func txnRequest(b *mvcc.TxnRequest) linearizability.Request {
	t := linearizability.Request{Kind: linearizability.Txn, Then: branchRequests(b.Success), Else: branchRequests(b.Failure)}
	for i := range b.Compare {
		t.Compares = append(t.Compares, compareOf(&b.Compare[i]))
	}
	return t
}

// unmodelled reports whether an operation in a transaction is a read that the checkers don't model: a read at a
// past revision, or with a sort order or filters. The oracle has checked these reads.
func unmodelled(o *mvcc.Op) bool {
	return o.Range != nil && (o.Range.Revision > 0 || filtered(o.Range) || sorted(o.Range))
}

func branchRequests(ops []mvcc.Op) []linearizability.Request {
	var list []linearizability.Request
	for i := range ops {
		switch o := &ops[i]; {
		case unmodelled(o):
		case o.Range != nil:
			list = append(list, rangeRequest(o.Range))
		case o.Put != nil:
			list = append(list, putRequest(o.Put))
		case o.Delete != nil:
			list = append(list, deleteRequest(o.Delete))
		case o.Txn != nil:
			list = append(list, txnRequest(o.Txn))
		}
	}
	return list
}

func compareOf(c *mvcc.Compare) linearizability.Compare {
	return linearizability.Compare{
		Key: string(c.Key), End: string(c.End), Value: string(c.Value), Number: c.Number,
		Target: map[mvcc.CompareTarget]linearizability.Target{
			mvcc.CompareVersion: linearizability.TargetVersion, mvcc.CompareCreate: linearizability.TargetCreate,
			mvcc.CompareMod: linearizability.TargetMod, mvcc.CompareValue: linearizability.TargetValue, mvcc.CompareLease: linearizability.TargetLease,
		}[c.Target],
		Relation: map[mvcc.CompareOp]linearizability.Relation{
			mvcc.CompareEqual: linearizability.Equal, mvcc.CompareGreater: linearizability.Greater,
			mvcc.CompareLess: linearizability.Less, mvcc.CompareNotEqual: linearizability.NotEqual,
		}[c.Op],
	}
}

// recordWatch adds a watch to the client history. A watcher gets a new record each time it is created.
func (at *watcher) recordWatch(q *mvcc.WatchRequest) {
	w := at.stream.w
	at.record = &linearizability.Watch{
		Client: 1000 + at.stream.index, Key: string(q.Key), End: string(q.End), Start: q.StartRevision, PrevKV: q.PrevKV,
		Fragment: q.Fragment, NoPuts: q.NoPut, NoDeletes: q.NoDelete, CreateCall: w.now,
	}
	w.load.watches = append(w.load.watches, at.record)
}

// recordResponse adds a response to the watcher's record in the client history.
func (at *watcher) recordResponse(r *mvcc.WatchResponse) {
	if r.Created {
		at.record.Created = r.Revision
		return
	}
	n := linearizability.WatchResponse{
		Time: at.stream.w.now, Revision: r.Revision, Fragment: r.Fragment, Canceled: r.Canceled, Compacted: r.CompactRevision,
	}
	for _, e := range r.Events {
		c := linearizability.Change{KV: kvOf(&e.KV), Deleted: e.Type == mvcc.EventDelete}
		if e.Prev != nil {
			prev := kvOf(e.Prev)
			c.Prev = &prev
		}
		n.Events = append(n.Events, c)
	}
	at.record.Responses = append(at.record.Responses, n)
}
