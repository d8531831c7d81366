package api

import (
	"context"
	"fmt"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

func listTo(end string) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte(end)}}}
}

// A write reserves bytes for exactly the keys that it has walked, so the reservation shows which branches were read.
func TestWriteMeasuresOnlyItsLikelyBranch(t *testing.T) {
	const keys, responseMax = 1000, 50_000 // one list fits in a response, and two lists don't
	s := newTester(t)
	for i := range keys {
		s.put(fmt.Sprintf("k%03d", i), "v")
	}
	txn := func(c *pb.Compare, success, failure []*pb.RequestOp) *pb.TxnRequest {
		return &pb.TxnRequest{Compare: []*pb.Compare{c}, Success: success, Failure: failure}
	}
	holds, fails := &pb.Compare{Key: []byte("absent")}, &pb.Compare{Key: []byte("k000")}
	holdsForFew := &pb.Compare{Key: []byte("k"), RangeEnd: []byte("k005"), Result: pb.Compare_GREATER}
	holdsForAll := &pb.Compare{Key: []byte("k"), RangeEnd: []byte("l"), Result: pb.Compare_GREATER}
	write, list := ops(put("x", "")), ops(listTo("l"))
	tooLarge := ops(put("x", ""), listTo("l"), listTo("l"))
	inner := &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: txn(holds, write, list)}}
	for name, c := range map[string]struct {
		txn         *pb.TxnRequest
		rows, bytes int64
		code        codes.Code
	}{
		"untaken Else":            {txn: txn(holds, write, list), rows: keys},
		"untaken Then":            {txn: txn(fails, list, write), rows: keys},
		"nested":                  {txn: &pb.TxnRequest{Success: ops(inner)}, rows: keys},
		"short range compared":    {txn: txn(holdsForFew, write, list), rows: keys},
		"taken Else":              {txn: txn(fails, write, list), rows: keys, bytes: 64 << 10},
		"taken Then":              {txn: txn(holds, list, write), rows: keys, bytes: 64 << 10},
		"long range compared":     {txn: txn(holdsForAll, write, list), rows: keys, bytes: 64 << 10},
		"short untaken list":      {txn: txn(holds, write, ops(listTo("k100"))), rows: 100, bytes: 4 << 10},
		"likely branch too large": {txn: txn(holds, tooLarge, write), rows: 2 * keys, bytes: 64 << 10},
		"both branches too large": {txn: txn(holds, tooLarge, tooLarge), rows: 4 * keys, code: codes.ResourceExhausted},
	} {
		memory := NewResponses(100<<20, responseMax, time.Second).newReservation(bg)
		_, err := s.svc.Txn(context.WithValue(bg, reservationKey{}, memory), c.txn)
		rows, bytes := memory.rows.Bytes()/keyBytes, memory.bytes.Bytes()
		if status.Code(err) != c.code || rows != c.rows || bytes != c.bytes {
			t.Errorf("%s: %v with %d rows and %d bytes, want %v with %d and %d", name, err, rows, bytes, c.code, c.rows, c.bytes)
		}
	}
}
