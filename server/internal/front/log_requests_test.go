package front

import (
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

func TestDeepTransactionIsLoggedByItsKey(t *testing.T) {
	txn := &pb.TxnRequest{Compare: []*pb.Compare{{Key: []byte(strings.Repeat("k", 2*contentBytesMax))}}}
	for range 3000 {
		txn = &pb.TxnRequest{Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestTxn{RequestTxn: txn}}}}
	}
	if got := contentOf(txn); got != `key:"`+strings.Repeat("k", contentBytesMax)+`"` {
		t.Errorf("%d bytes: %.80s", len(got), got)
	}
}
