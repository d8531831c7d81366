package api

import (
	"bytes"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

// writes checks that a list of operations writes a key at most once on any path that can be executed, since all
// changes of a transaction share one revision. Only a put can conflict with an earlier write, so only the keys of puts
// matter, and each write is an interval of those keys. The check of n operations takes O(n log² n), however they nest.
type writes struct {
	keys    [][]byte // of all puts, sorted and distinct
	deletes int
	// failureFirst has the nested transactions with fewer writes in their failure branch than in their success branch.
	failureFirst map[*pb.TxnRequest]bool

	added  []interval // the writes that have been checked, in order
	counts coverage   // of the added writes, except for those in a branch that excludes the current operation
}

// interval is the positions [from, to) in writes.keys.
type interval struct{ from, to int }

// collectWrites returns the writes of a list of operations, and ErrGRPCDuplicateKey if two of them conflict. The two
// branches of a nested transaction exclude each other, so they may write the same key.
func collectWrites(ops []*pb.RequestOp) (w writes, err error) {
	w.survey(ops)
	slices.SortFunc(w.keys, bytes.Compare)
	puts := len(w.keys)
	w.keys = slices.CompactFunc(w.keys, bytes.Equal)
	if puts == 0 || w.deletes == 0 && len(w.keys) == puts {
		return w, nil
	}
	w.counts = make(coverage, len(w.keys)+1)
	err = w.addOps(ops)
	return w, err
}

// survey fills in keys, deletes and failureFirst, and returns the number of writes in ops.
func (w *writes) survey(ops []*pb.RequestOp) int {
	before := len(w.keys) + w.deletes
	for i, op := range ops {
		switch u := op.GetRequest().(type) {
		case *pb.RequestOp_RequestPut:
			w.keys = append(slices.Grow(w.keys, len(ops)-i), u.RequestPut.GetKey())
		case *pb.RequestOp_RequestDeleteRange:
			w.deletes++
		case *pb.RequestOp_RequestTxn:
			if t := u.RequestTxn; w.survey(t.GetSuccess()) > w.survey(t.GetFailure()) {
				if w.failureFirst == nil {
					w.failureFirst = map[*pb.TxnRequest]bool{}
				}
				w.failureFirst[t] = true
			}
		}
	}
	return len(w.keys) + w.deletes - before
}

// addOps adds the writes of a list of operations, and fails if a put's key has already been written.
//
// The order is etcd's, and clients can observe it: deletes of this level first, then nested transactions in order,
// then puts of this level. So a put inside a nested transaction conflicts with deletes of its parents and of the
// siblings before it, not of those after.
func (w *writes) addOps(ops []*pb.RequestOp) error {
	for _, op := range ops {
		if d := op.GetRequestDeleteRange(); d != nil {
			w.add(w.intervalOf(d.Key, d.RangeEnd))
		}
	}
	for _, op := range ops {
		if t := op.GetRequestTxn(); t != nil {
			if err := w.addTxn(t); err != nil {
				return err
			}
		}
	}
	for _, op := range ops {
		if p := op.GetRequestPut(); p != nil {
			key := w.intervalOf(p.Key, nil)
			if w.counts.at(key.from) > 0 {
				return rpctypes.ErrGRPCDuplicateKey
			}
			w.add(key)
		}
	}
	return nil
}

// addTxn adds both branches of a nested transaction, and hides the writes of the first while it checks the second.
// The smaller branch is the first, so that no write is hidden more than log n times.
func (w *writes) addTxn(t *pb.TxnRequest) error {
	first, second := t.Success, t.Failure
	if w.failureFirst[t] {
		first, second = second, first
	}
	start := len(w.added)
	if err := w.addOps(first); err != nil {
		return err
	}
	hidden := w.added[start:]
	w.counts.add(-1, hidden...)
	err := w.addOps(second)
	w.counts.add(1, hidden...)
	return err
}

func (w *writes) add(in interval) {
	if in.from < in.to {
		w.added = append(w.added, in)
		w.counts.add(1, in)
	}
}

// intervalOf returns the keys of puts that a key and range end select. As in etcd's check, an end of "\x00" (all keys
// from here on) selects none: a put beside such a delete is allowed, and takes place before or after it, in the order
// given.
func (w *writes) intervalOf(key, end []byte) interval {
	from, found := slices.BinarySearchFunc(w.keys, key, bytes.Compare)
	to := from
	if len(end) > 0 {
		to, _ = slices.BinarySearchFunc(w.keys, end, bytes.Compare)
	} else if found {
		to++
	}
	return interval{from, to}
}

// coverage counts the intervals that contain each position. It is a Fenwick tree of the differences between the
// counts of adjacent positions, in which position p has the index p+1.
type coverage []int

// add adds delta to the count of every position in each interval.
func (c coverage) add(delta int, intervals ...interval) {
	for _, in := range intervals {
		for i := in.from + 1; i < len(c); i += i & -i {
			c[i] += delta
		}
		for i := in.to + 1; i < len(c); i += i & -i {
			c[i] -= delta
		}
	}
}

func (c coverage) at(position int) (count int) {
	for i := position + 1; i > 0; i -= i & -i {
		count += c[i]
	}
	return count
}
