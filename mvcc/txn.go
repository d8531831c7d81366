package mvcc

import (
	"bytes"
	"cmp"
	"math"
)

// Txn executes a transaction atomically. It first evaluates the comparisons, including those of nested
// transactions, against the state before the transaction. It then validates all operations in the
// chosen branches, and only then executes them. An error therefore leaves the store unchanged, and is
// the same on every replica: [ErrCompacted], [ErrFutureRevision], [ErrEmptyKey], [ErrLeaseNotFound] or
// [ErrKeyNotFound].
//
// A transaction that changes nothing doesn't increment the revision. The caller must reject a
// transaction that writes a key twice, as etcd does; otherwise the last write wins.
func (s *Store) Txn(req *TxnRequest, leases Leases) (*TxnResult, error) {
	return s.txn(req, leases, true)
}

// TxnWithoutRanges is like [Store.Txn], for a caller that doesn't need the result. It validates the transaction's
// ranges, but doesn't execute them. The error and the effect on the store are those of Txn.
func (s *Store) TxnWithoutRanges(req *TxnRequest, leases Leases) error {
	_, err := s.txn(req, leases, false)
	return err
}

func (s *Store) txn(req *TxnRequest, leases Leases, ranges bool) (*TxnResult, error) {
	r := s.reader()
	path := r.choose(req, make([]bool, 0, 8))
	if _, err := r.checkTxn(req, path, leases); err != nil {
		return nil, err
	}
	res, _ := s.runTxn(req, path, leases, ranges)
	s.commit()
	res.Revision = s.rev
	return res, nil
}

// ReadTxn executes a read-only transaction on the view. It panics if the chosen branch contains a write.
func (v *View) ReadTxn(req *TxnRequest) (*TxnResult, error) {
	r := v.reader()
	path := r.choose(req, make([]bool, 0, 8))
	if _, err := r.checkTxn(req, path, nil); err != nil {
		return nil, err
	}
	res, _ := r.runReads(req, path)
	return res, nil
}

// choose decides which branches a transaction takes. It appends one outcome to path: true if all of req's comparisons
// hold. It then does the same, depth first, for the transactions nested in the chosen branch. It returns the extended
// path.
func (r reader) choose(req *TxnRequest, path []bool) []bool {
	ok := true
	for i := range req.Compare {
		if !r.holds(&req.Compare[i]) {
			ok = false
			break
		}
	}
	path = append(path, ok)
	for _, op := range req.branch(ok) {
		if op.Txn != nil {
			path = r.choose(op.Txn, path)
		}
	}
	return path
}

func (q *TxnRequest) branch(ok bool) []Op {
	if ok {
		return q.Success
	}
	return q.Failure
}

// comparedBytesPerKey is the length of a value whose comparison costs as much as examining a key.
const comparedBytesPerKey = 1024

// holds reports whether the comparison is true for every existing key in its range. If there is no such key, a
// comparison of values is false, and any other comparison is made against zero.
func (r reader) holds(c *Compare) bool {
	found, ok, cost := false, true, int64(1+len(c.Value)/comparedBytesPerKey)
	r.tree.ascendLive(spanOf(c.Key, c.End), math.MaxInt64, func(it *item) bool {
		if r.store != nil {
			r.store.examine(cost)
		}
		if it.tombstone() {
			return true
		}
		rec := it.load()
		found, ok = true, c.match(&rec)
		return ok
	})
	if !found {
		return c.Target != CompareValue && c.match(&record{})
	}
	return ok
}

// match reports whether the comparison is true for r, one version of a key. As in etcd, an unknown target compares
// as equal.
func (c *Compare) match(r *record) bool {
	var result int
	switch c.Target {
	case CompareVersion:
		result = cmp.Compare(r.version, c.Number)
	case CompareCreate:
		result = cmp.Compare(r.create, c.Number)
	case CompareMod:
		result = cmp.Compare(r.rev.Main, c.Number)
	case CompareLease:
		result = cmp.Compare(r.lease, c.Number)
	case CompareValue:
		result = bytes.Compare(r.value, c.Value)
	}
	switch c.Op {
	case CompareEqual:
		return result == 0
	case CompareGreater:
		return result > 0
	case CompareLess:
		return result < 0
	case CompareNotEqual:
		return result != 0
	}
	return true
}

// checkTxn returns the error that executing req would cause, if any. It checks only the branches that will run. path,
// computed by choose, identifies them with one element per transaction. checkTxn consumes the elements for req and
// its nested transactions, and returns the rest.
func (r reader) checkTxn(req *TxnRequest, path []bool, leases Leases) (rest []bool, err error) {
	ok, rest := path[0], path[1:]
	for _, op := range req.branch(ok) {
		switch {
		case op.Range != nil:
			err = r.checkRange(op.Range)
		case op.Put != nil:
			if err = checkPut(op.Put, leases); err == nil {
				err = r.checkIgnore(op.Put)
			}
		case op.Delete != nil:
		case op.Txn != nil:
			rest, err = r.checkTxn(op.Txn, rest, leases)
		default:
			err = ErrKeyNotFound
		}
		if err != nil {
			return nil, err
		}
	}
	return rest, nil
}

// checkRange validates the revision of a range request that is part of a transaction. As in etcd, it checks against
// the store as it was before the transaction. A negative revision, which outside a transaction means the current
// revision, fails here with ErrCompacted. The exception is -1 on a store that has never been compacted.
func (r reader) checkRange(req *RangeRequest) error {
	switch {
	case req.Revision == 0:
		return nil
	case req.Revision > r.rev:
		return ErrFutureRevision
	case req.Revision < r.compacted:
		return ErrCompacted
	}
	return nil
}

// runTxn executes a validated transaction. path lists the outcomes of the comparisons of req and its nested
// transactions, as computed by choose; runTxn returns the result and the outcomes that it didn't consume. Each
// operation's result carries the store's revision after that operation, except that a nested transaction's
// revision is 0, as in etcd. Unless ranges is true, a range has an empty result.
func (s *Store) runTxn(req *TxnRequest, path []bool, leases Leases, ranges bool) (*TxnResult, []bool) {
	ok, rest := path[0], path[1:]
	res := &TxnResult{Succeeded: ok}
	for _, op := range req.branch(ok) {
		var out OpResult
		switch {
		case op.Range != nil:
			if ranges {
				out.Range = s.reader().mustRange(op.Range)
			}
		case op.Put != nil:
			out.Put = s.put(op.Put, leases)
		case op.Delete != nil:
			out.Delete = s.deleteRange(op.Delete, leases)
		case op.Txn != nil:
			out.Txn, rest = s.runTxn(op.Txn, rest, leases, ranges)
		}
		res.Ops = append(res.Ops, out)
	}
	return res, rest
}

// runReads is like runTxn for a transaction without writes.
func (r reader) runReads(req *TxnRequest, path []bool) (*TxnResult, []bool) {
	ok, rest := path[0], path[1:]
	res := &TxnResult{Succeeded: ok, Revision: r.rev}
	for _, op := range req.branch(ok) {
		var out OpResult
		switch {
		case op.Range != nil:
			out.Range = r.mustRange(op.Range)
		case op.Txn != nil:
			out.Txn, rest = r.runReads(op.Txn, rest)
			out.Txn.Revision = 0
		default:
			panic("mvcc: write in a read-only transaction")
		}
		res.Ops = append(res.Ops, out)
	}
	return res, rest
}

// mustRange executes a range that checkTxn has validated.
func (r reader) mustRange(req *RangeRequest) *RangeResult {
	res, err := r.rangeKeys(req)
	if err != nil {
		panic("mvcc: range failed after validation: " + err.Error())
	}
	return res
}
