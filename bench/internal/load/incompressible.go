package load

import (
	"context"
	"crypto/rand"
	"sync/atomic"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

// Incompressible writes the first count keys in turn, each time with new random bytes. The values of other operations
// overlap, so a snapshot of many large ones compresses well. A request is a put if batch is 1, and otherwise a
// transaction of batch puts; batch must not exceed count.
func (k Keys) Incompressible(count, batch int) Operation {
	var next atomic.Int64
	return func(buf []byte) (string, []byte) {
		first := next.Add(int64(batch)) - int64(batch)
		txn := &etcdserverpb.TxnRequest{}
		for i := range int64(batch) {
			put := &etcdserverpb.PutRequest{Key: k.key(int((first + i) % int64(count))), Value: make([]byte, k.ValueBytes)}
			rand.Read(put.Value)
			txn.Success = append(txn.Success, &etcdserverpb.RequestOp{Request: &etcdserverpb.RequestOp_RequestPut{RequestPut: put}})
		}
		method, request := "Txn", proto.Message(txn)
		if batch == 1 {
			method, request = "Put", txn.Success[0].GetRequestPut()
		}
		buf, err := proto.MarshalOptions{}.MarshalAppend(buf, request)
		if err != nil {
			panic(err) // only text that isn't UTF-8 fails, and these requests have none
		}
		return kv + method, buf
	}
}

// PutBytes returns the size of one key and its value.
func (k Keys) PutBytes() int64 { return int64(len(k.key(0)) + k.ValueBytes) }

// FillIncompressible writes all keys with random values.
func (t *Target) FillIncompressible(ctx context.Context) error {
	batch := min(max(64<<10/int(t.Keys.PutBytes()), 1), 128, t.Keys.Count)
	return all(ctx, t.Calls(t.Keys.Incompressible(t.Keys.Count, batch)), int64((t.Keys.Count+batch-1)/batch))
}
