package model

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
)

// DiffResult describes the first difference between a member's result and the model's, or returns "" if they agree.
// It ignores the revisions of a transaction's operations, which add nothing to the transaction's own revision.
func DiffResult(got, want *state.Result) string {
	switch {
	case got.Err != want.Err:
		return fmt.Sprintf("error %v, the model has %v", got.Err, want.Err)
	case got.Revision != want.Revision:
		return fmt.Sprintf("revision %d, the model has %d", got.Revision, want.Revision)
	case want.Put != nil:
		return diffPut(got.Put, want.Put)
	case want.Delete != nil:
		return diffDelete(got.Delete, want.Delete)
	case want.Txn != nil:
		return diffTxn(got.Txn, want.Txn)
	case want.Lease != nil && (got.Lease == nil || *got.Lease != *want.Lease):
		return fmt.Sprintf("lease %+v, the model has %+v", got.Lease, want.Lease)
	}
	return ""
}

func diffPut(got, want *mvcc.PutResult) string {
	if got == nil {
		return "no put result"
	}
	if (got.Prev == nil) != (want.Prev == nil) || got.Prev != nil && !SameKV(got.Prev, want.Prev) {
		return fmt.Sprintf("previous %s, the model has %s", KVText(got.Prev), KVText(want.Prev))
	}
	return ""
}

func diffDelete(got, want *mvcc.DeleteRangeResult) string {
	if got == nil {
		return "no delete result"
	}
	if got.Deleted != want.Deleted {
		return fmt.Sprintf("deleted %d, the model %d", got.Deleted, want.Deleted)
	}
	return diffKVs(got.Prev, want.Prev)
}

func diffTxn(got, want *mvcc.TxnResult) string {
	if got == nil || got.Succeeded != want.Succeeded || len(got.Ops) != len(want.Ops) {
		return fmt.Sprintf("txn %+v, the model has %+v", got, want)
	}
	for i := range want.Ops {
		if diff := diffOp(&got.Ops[i], &want.Ops[i]); diff != "" {
			return fmt.Sprintf("operation %d: %s", i, diff)
		}
	}
	return ""
}

func diffOp(got, want *mvcc.OpResult) string {
	switch {
	case want.Range != nil:
		return DiffRange(got.Range, want.Range)
	case want.Put != nil:
		return diffPut(got.Put, want.Put)
	case want.Delete != nil:
		return diffDelete(got.Delete, want.Delete)
	default:
		return diffTxn(got.Txn, want.Txn)
	}
}

func DiffRange(got, want *mvcc.RangeResult) string {
	if got == nil {
		return "no range result"
	}
	if got.Count != want.Count || got.More != want.More {
		return fmt.Sprintf("count %d more %v, the model has %d %v", got.Count, got.More, want.Count, want.More)
	}
	return diffKVs(got.KVs, want.KVs)
}

func diffKVs(got, want []mvcc.KeyValue) string {
	if len(got) != len(want) {
		return fmt.Sprintf("%d keys %s, the model has %d %s", len(got), kvsText(got), len(want), kvsText(want))
	}
	for i := range want {
		if !SameKV(&got[i], &want[i]) {
			return fmt.Sprintf("key %s, the model has %s", KVText(&got[i]), KVText(&want[i]))
		}
	}
	return ""
}

func SameKV(a, b *mvcc.KeyValue) bool {
	return bytes.Equal(a.Key, b.Key) && bytes.Equal(a.Value, b.Value) && a.CreateRevision == b.CreateRevision &&
		a.ModRevision == b.ModRevision && a.Version == b.Version && a.Lease == b.Lease
}

func KVText(kv *mvcc.KeyValue) string {
	if kv == nil {
		return "nothing"
	}
	return fmt.Sprintf("%s=%s{create %d mod %d version %d lease %d}", kv.Key, kv.Value, kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease)
}

func kvsText(kvs []mvcc.KeyValue) string {
	var s []string
	for i := range kvs {
		s = append(s, KVText(&kvs[i]))
	}
	return "[" + strings.Join(s, " ") + "]"
}
