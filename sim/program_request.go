package sim

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/mvcc/mvccmodel"
)

// A program's requests take the path of the built-in workload, so the same checks see them.
// This file does the work of the gRPC layer, which is not simulated: it validates and copies a
// request, and classifies and copies the result.

func (c *Client) read(q mvcc.RangeRequest) (*op, error) {
	c.invalid(state.CheckBody(&mvcc.TxnRequest{Success: []mvcc.Op{{Range: &q}}}))
	q.Key, q.End = bytes.Clone(q.Key), bytes.Clone(q.End)
	o := &op{kind: opRange, query: &q}
	if q.Serializable {
		o.kind = opSerializable
	} else if len(q.End) == 0 {
		o.kind = opGet
	}
	return c.do(o)
}

// write returns an operation without a revision if it fails.
func (c *Client) write(kind opKind, body state.Body) (*op, error) {
	c.invalid(state.CheckBody(body))
	if t, ok := body.(*mvcc.TxnRequest); ok {
		_, err := writesOf(t)
		c.invalid(err)
	}
	copied, err := state.DecodeBody(state.AppendBody(nil, body))
	c.invalid(err)
	return c.do(&op{kind: kind, body: copied})
}

// invalid fails the run if err is not nil. A program would retry the request forever.
func (c *Client) invalid(err error) {
	if err != nil {
		c.abort(Crashed, checkRequests, "%s at %s: %v", c.method, c.site, err)
	}
}

// do sends a request and waits for its end.
func (c *Client) do(o *op) (*op, error) {
	p := c.program
	p.ops++
	c.limit(p.ops, p.limits.ops, "requests")
	o.given = true
	c.conn.chooseNode()
	c.conn.send(o)
	c.block()
	err := o.programError()
	c.note(uint8(o.node.id), c.method+o.summary(err))
	if err != nil {
		return &op{}, err
	}
	return o, nil
}

// programError classifies the end of an operation.
func (o *op) programError() error {
	cause, class := o.why(), ErrNoEffect
	switch {
	case o.answer == AnswerOK && o.kind == opKeepAlive && o.ttl <= 0:
		cause = mvcc.ErrLeaseNotFound
	case cause == nil:
		return nil
	case o.answer == AnswerAmbiguous && o.query == nil,
		o.kind == opKeepAlive && o.request != nil: // the leader may have renewed the lease before the refusal
		class = ErrUnknownOutcome
	}
	return fmt.Errorf("%w: %w", class, cause)
}

// summary describes the arguments and the result of a finished operation.
func (o *op) summary(err error) string {
	var text string
	switch b := o.body.(type) {
	case *mvcc.PutRequest:
		text = fmt.Sprintf(" %.40q = %.40q", b.Key, b.Value)
	case *mvcc.DeleteRangeRequest:
		text = fmt.Sprintf(" %.40q", b.Key)
	}
	if o.query != nil {
		text = fmt.Sprintf(" %.40q", o.query.Key)
	} else if o.lease != 0 {
		text = fmt.Sprintf(" lease %d", o.lease)
	}
	switch {
	case err != nil:
		return fmt.Sprintf("%s: after %s, %v", text, micros(o.ret-o.call), err)
	case o.kind == opGet && len(o.read.KVs) == 1:
		return fmt.Sprintf("%s: %.40q at revision %d", text, o.read.KVs[0].Value, o.revision)
	case o.read != nil:
		return fmt.Sprintf("%s: %d keys at revision %d", text, o.read.Count, o.revision)
	case o.kind == opTxn:
		return fmt.Sprintf(": succeeded %v at revision %d", o.result.Txn.Succeeded, o.revision)
	case o.lease != 0:
		return text + ": ok"
	}
	return fmt.Sprintf("%s: ok at revision %d", text, o.revision)
}

// writesOf lists the puts and deletes of both branches. As in etcd, two operations of one branch
// must not put the same key, or put and delete it.
func writesOf(t *mvcc.TxnRequest) (all []mvcc.Op, err error) {
	for _, branch := range [...][]mvcc.Op{t.Success, t.Failure} {
		var earlier []mvcc.Op
		for _, o := range branch {
			writes := []mvcc.Op{o}
			switch {
			case o == mvcc.Op{}:
				return nil, errors.New("an operation is empty; set one of its fields")
			case o.Range != nil:
				continue
			case o.Txn != nil:
				if writes, err = writesOf(o.Txn); err != nil {
					return nil, err
				}
			}
			for _, a := range writes {
				if slices.ContainsFunc(earlier, func(b mvcc.Op) bool { return overwrites(a, b) || overwrites(b, a) }) {
					return nil, errors.New("a branch writes a key twice, which the server refuses; use two transactions")
				}
			}
			earlier = append(earlier, writes...)
		}
		all = append(all, earlier...)
	}
	return all, nil
}

// overwrites reports whether a is a put of a key that b puts or deletes.
func overwrites(a, b mvcc.Op) bool {
	switch {
	case a.Put == nil:
		return false
	case b.Put != nil:
		return bytes.Equal(a.Put.Key, b.Put.Key)
	}
	return mvccmodel.InRange(a.Put.Key, b.Delete.Key, b.Delete.End)
}

// Results point into a member's store, and the checks read them again at the end of the run.

func cloneKV(kv mvcc.KeyValue) mvcc.KeyValue {
	kv.Key, kv.Value = bytes.Clone(kv.Key), bytes.Clone(kv.Value)
	return kv
}

func clonePrev(kv *mvcc.KeyValue) *mvcc.KeyValue {
	if kv == nil {
		return nil
	}
	return new(cloneKV(*kv))
}

func cloneKVs(list []mvcc.KeyValue) (clones []mvcc.KeyValue) {
	for _, kv := range list {
		clones = append(clones, cloneKV(kv))
	}
	return clones
}

func cloneRange(r *mvcc.RangeResult) *mvcc.RangeResult {
	clone := *r
	clone.KVs = cloneKVs(r.KVs)
	return &clone
}

func cloneTxn(t *mvcc.TxnResult) *mvcc.TxnResult {
	clone := *t
	clone.Ops = make([]mvcc.OpResult, len(t.Ops))
	for i, o := range t.Ops {
		to := &clone.Ops[i]
		switch {
		case o.Range != nil:
			to.Range = cloneRange(o.Range)
		case o.Put != nil:
			to.Put = &mvcc.PutResult{Prev: clonePrev(o.Put.Prev), Revision: o.Put.Revision}
		case o.Delete != nil:
			to.Delete = &mvcc.DeleteRangeResult{Deleted: o.Delete.Deleted, Prev: cloneKVs(o.Delete.Prev), Revision: o.Delete.Revision}
		case o.Txn != nil:
			to.Txn = cloneTxn(o.Txn)
		}
	}
	return &clone
}
