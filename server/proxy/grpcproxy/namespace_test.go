package grpcproxy

import (
	"context"
	"fmt"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// echo keeps the last transaction.
type echo struct {
	keys
	asked proto.Message
}

func (e *echo) Txn(_ context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	e.asked = proto.Clone(r)
	return &pb.TxnResponse{}, nil
}

func nestedTxn() *pb.TxnRequest {
	op := func(name string) []*pb.RequestOp {
		return []*pb.RequestOp{
			{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: []byte(name + "r"), RangeEnd: []byte("z")}}},
			{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte(name + "p"), Value: []byte("v")}}},
			{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{Key: []byte(name + "d"), RangeEnd: []byte{0}}}},
		}
	}
	inner := &pb.TxnRequest{
		Compare: []*pb.Compare{{Key: []byte("c2"), Target: pb.Compare_MOD, Result: pb.Compare_GREATER, TargetUnion: &pb.Compare_ModRevision{ModRevision: 3}}},
		Success: op("inner"),
	}
	return &pb.TxnRequest{
		Compare: []*pb.Compare{{Key: []byte("c1"), RangeEnd: []byte("c9"), Target: pb.Compare_VALUE, TargetUnion: &pb.Compare_Value{Value: []byte("v")}}},
		Success: append(op("s"), &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: inner}}),
		Failure: op("f"),
	}
}

// TestNamespaceFindsEveryKey: each key and end of a request gets the prefix, and an empty key is refused.
func TestNamespaceFindsEveryKey(t *testing.T) {
	e := &echo{}
	k := &namespaced{e, "app/"}
	if _, err := k.Txn(t.Context(), nestedTxn()); err != nil {
		t.Fatal(err)
	}
	keys := 0
	checkKeys(t, e.asked.ProtoReflect(), &keys)
	if keys != 18 {
		t.Errorf("%d keys and ends were looked at", keys)
	}
	txn := func(op *pb.RequestOp) *pb.TxnRequest { return &pb.TxnRequest{Failure: []*pb.RequestOp{op}} }
	for name, f := range map[string]func() error{
		"range":   func() error { _, err := k.Range(t.Context(), &pb.RangeRequest{RangeEnd: []byte{0}}); return err },
		"put":     func() error { _, err := k.Put(t.Context(), &pb.PutRequest{}); return err },
		"delete":  func() error { _, err := k.DeleteRange(t.Context(), &pb.DeleteRangeRequest{}); return err },
		"compare": func() error { _, err := k.Txn(t.Context(), &pb.TxnRequest{Compare: []*pb.Compare{{}}}); return err },
		"in a transaction": func() error {
			_, err := k.Txn(t.Context(), txn(&pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{}}}))
			return err
		},
	} {
		if err := f(); err != rpctypes.ErrGRPCEmptyKey {
			t.Errorf("%s without a key: %v", name, err)
		}
	}
}

func checkKeys(t *testing.T, m protoreflect.Message, keys *int) {
	m.Range(func(field protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case field.IsList():
			for i := range v.List().Len() {
				checkKeys(t, v.List().Get(i).Message(), keys)
			}
		case field.Message() != nil:
			checkKeys(t, v.Message(), keys)
		case field.Name() == "key", field.Name() == "range_end":
			*keys++
			if b := string(v.Bytes()); b != "app0" && (len(b) < 5 || b[:4] != "app/") {
				t.Errorf("%s is %q", field.FullName(), b)
			}
		}
		return true
	})
}

func TestNamespaceRanges(t *testing.T) {
	for _, c := range []struct{ space, key, end, from, to string }{
		{"", "a", "b", "a", "b"},
		{"p/", "a", "", "p/a", ""},
		{"p/", "a", "b", "p/a", "p/b"},
		{"p/", "a", "\x00", "p/a", "p0"},
		{"p\xff", "a", "\x00", "p\xffa", "q"},
		{"\xff\xff", "a", "\x00", "\xff\xffa", "\x00"},
	} {
		from, to := namespace(c.space).addRange([]byte(c.key), []byte(c.end))
		if string(from) != c.from || string(to) != c.to {
			t.Errorf("%q: %q to %q is %q to %q", c.space, c.key, c.end, from, to)
		}
	}
	if got := fmt.Sprintf("%q", namespace("p/").strip([]byte("p/a"))); got != `"a"` {
		t.Error(got)
	}
}
