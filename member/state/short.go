package state

import "github.com/holdfast-db/holdfast/mvcc"

// shortOpsMax is the largest total number of operations in a batch for which Short returns true.
const shortOpsMax = 100

// Short reports whether an encoded batch of commands is known to apply in microseconds, regardless of how much data
// is stored. Such a batch has few operations, and none on a key range, because a range may contain millions of keys.
func Short(batch []byte) bool {
	b, left := OpenBatch(batch), shortOpsMax
	for b.Next() {
		if left -= shortOps(b.Command.Body); left < 0 {
			return false
		}
	}
	return b.r.close() == nil
}

// shortOps returns the number of operations in an encoded command. If the command may be slow to apply, shortOps
// returns more than shortOpsMax, so that Short rejects the batch.
func shortOps(body []byte) int {
	if len(body) > 0 {
		switch bodyKind(body[0]) {
		case kindPut, kindLeaseGrant:
			return 1 // no need to decode the body
		case kindTxn:
			if txn, err := DecodeBody(body); err == nil {
				return shortTxn(txn.(*mvcc.TxnRequest))
			}
		}
	}
	return shortOpsMax + 1
}

func shortTxn(t *mvcc.TxnRequest) int {
	ops := len(t.Compare) + len(t.Success) + len(t.Failure)
	for i := range t.Compare {
		if len(t.Compare[i].End) > 0 {
			return shortOpsMax + 1
		}
	}
	for _, branch := range [2][]mvcc.Op{t.Success, t.Failure} {
		for _, op := range branch {
			if op.Txn != nil || op.Range != nil && len(op.Range.End) > 0 || op.Delete != nil && len(op.Delete.End) > 0 {
				return shortOpsMax + 1
			}
		}
	}
	return ops
}
