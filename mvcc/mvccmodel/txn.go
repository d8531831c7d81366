package mvccmodel

import (
	"bytes"
	"cmp"

	"github.com/holdfast-db/holdfast/mvcc"
)

// branch is a transaction whose branches, nested ones too, are chosen.
type branch struct {
	succeeded bool
	ops       []mvcc.Op
	nested    []*branch // parallel to ops; nil for other operations
}

// Txn runs a transaction, or returns the error of its first bad operation. It
// chooses all branches against the state before, checks all operations of the
// chosen ones, and only then runs them.
func (s *Store) Txn(q *mvcc.TxnRequest) (*mvcc.TxnResult, error) {
	chosen := s.choose(q)
	if err := s.checkBranch(chosen); err != nil {
		return nil, err
	}
	w := writer{Store: s}
	res := w.run(chosen)
	w.end()
	res.Revision = s.Revision
	return res, nil
}

func (s *Store) choose(q *mvcc.TxnRequest) *branch {
	b := &branch{succeeded: true, ops: q.Success}
	for i := range q.Compare {
		if !s.holds(&q.Compare[i]) {
			b.succeeded, b.ops = false, q.Failure
			break
		}
	}
	b.nested = make([]*branch, len(b.ops))
	for i := range b.ops {
		if b.ops[i].Txn != nil {
			b.nested[i] = s.choose(b.ops[i].Txn)
		}
	}
	return b
}

// holds evaluates a condition on every key in its range. In an empty range, it evaluates a key whose numbers are all 0,
// and a comparison of values fails.
func (s *Store) holds(c *mvcc.Compare) bool {
	kvs := s.Find(c.Key, c.End, s.Revision)
	if len(kvs) == 0 {
		if c.Target == mvcc.CompareValue {
			return false
		}
		kvs = []mvcc.KeyValue{{}}
	}
	for i := range kvs {
		if !holdsFor(c, &kvs[i]) {
			return false
		}
	}
	return true
}

func holdsFor(c *mvcc.Compare, kv *mvcc.KeyValue) bool {
	var order int
	switch c.Target {
	case mvcc.CompareVersion:
		order = cmp.Compare(kv.Version, c.Number)
	case mvcc.CompareCreate:
		order = cmp.Compare(kv.CreateRevision, c.Number)
	case mvcc.CompareMod:
		order = cmp.Compare(kv.ModRevision, c.Number)
	case mvcc.CompareLease:
		order = cmp.Compare(kv.Lease, c.Number)
	case mvcc.CompareValue:
		order = bytes.Compare(kv.Value, c.Value)
	}
	switch c.Op {
	case mvcc.CompareEqual:
		return order == 0
	case mvcc.CompareNotEqual:
		return order != 0
	case mvcc.CompareGreater:
		return order > 0
	case mvcc.CompareLess:
		return order < 0
	default:
		return true
	}
}

func (s *Store) checkBranch(b *branch) error {
	for i := range b.ops {
		var err error
		switch op := &b.ops[i]; {
		case op.Range != nil:
			err = s.checkRevision(op.Range.Revision)
		case op.Put != nil:
			err = s.checkPut(op.Put)
		case op.Txn != nil:
			err = s.checkBranch(b.nested[i])
		case op.Delete == nil:
			err = mvcc.ErrKeyNotFound // etcd's answer to an operation without a request
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) checkRevision(rev int64) error {
	switch {
	case rev > s.Revision:
		return mvcc.ErrFutureRevision
	case rev != 0 && rev < s.Compacted: // also a negative one, as in etcd
		return mvcc.ErrCompacted
	}
	return nil
}

// run runs a branch. Its reads see the writes before them.
func (w *writer) run(b *branch) *mvcc.TxnResult {
	res := &mvcc.TxnResult{Succeeded: b.succeeded}
	for i := range b.ops {
		var out mvcc.OpResult
		switch op := &b.ops[i]; {
		case op.Range != nil:
			out.Range, _ = w.ViewAt(w.now(), w.Compacted).Range(op.Range) // its revision was checked
		case op.Put != nil:
			out.Put = w.put(op.Put)
		case op.Delete != nil:
			out.Delete = w.delete(op.Delete)
		case op.Txn != nil:
			out.Txn = w.run(b.nested[i])
		}
		res.Ops = append(res.Ops, out)
	}
	return res
}
