package api

import (
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/holdfast-db/holdfast/mvcc"
)

// This file encodes the responses to puts, ranges, transactions of these, and keep-alives. For one key the protobuf
// library takes five times as long, which is a twentieth of a put's CPU time.

// answerSize returns the encoded size of a response, or false if only the protobuf library can encode it.
func answerSize(m any) (size int, ok bool) {
	switch m := m.(type) {
	case *pb.PutResponse:
		return putSize(m), true
	case *pb.RangeResponse:
		return rangeSize(m), true
	case *pb.TxnResponse:
		return txnSize(m)
	case *pb.LeaseKeepAliveResponse:
		return headSize(m.Header) + sizeInt(m.ID) + sizeInt(m.TTL), true
	}
	return 0, false
}

func appendAnswer(dst []byte, m any) []byte {
	switch m := m.(type) {
	case *pb.PutResponse:
		return appendPut(dst, m)
	case *pb.RangeResponse:
		return appendRange(dst, m)
	case *pb.TxnResponse:
		return appendTxn(dst, m)
	case *pb.LeaseKeepAliveResponse:
		return appendInt(appendInt(appendHead(dst, m.Header), 2, m.ID), 3, m.TTL)
	}
	panic("api: response type has no encoder")
}

func putSize(m *pb.PutResponse) int { return headSize(m.Header) + rowSize(m.PrevKv) }

func appendPut(dst []byte, m *pb.PutResponse) []byte {
	return appendRow(appendHead(dst, m.Header), m.PrevKv)
}

func rangeSize(m *pb.RangeResponse) int {
	size := headSize(m.Header) + sizeFlag(m.More) + sizeInt(m.Count)
	for _, kv := range m.Kvs {
		size += rowSize(kv)
	}
	return size
}

func appendRange(dst []byte, m *pb.RangeResponse) []byte {
	dst = appendHead(dst, m.Header)
	for _, kv := range m.Kvs {
		dst = appendRow(dst, kv)
	}
	return appendInt(appendFlag(dst, 3, m.More), 4, m.Count)
}

func txnSize(m *pb.TxnResponse) (size int, ok bool) {
	size = headSize(m.Header) + sizeFlag(m.Succeeded)
	for _, op := range m.Responses {
		_, inner := opSize(op)
		if inner < 0 {
			return 0, false
		}
		size += sizeMessage(sizeMessage(inner))
	}
	return size, true
}

func appendTxn(dst []byte, m *pb.TxnResponse) []byte {
	dst = appendFlag(appendHead(dst, m.Header), 2, m.Succeeded)
	for _, op := range m.Responses {
		field, size := opSize(op)
		dst = appendMessage(appendMessage(dst, 3, sizeMessage(size)), field, size)
		if field == opRange {
			dst = appendRange(dst, op.GetResponseRange())
		} else {
			dst = appendPut(dst, op.GetResponsePut())
		}
	}
	return dst
}

// Fields of a ResponseOp.
const (
	opRange protowire.Number = 1
	opPut   protowire.Number = 2
)

// opSize returns an operation's field number and size. The size is -1 for an unsupported operation.
func opSize(op *pb.ResponseOp) (field protowire.Number, size int) {
	switch r := op.Response.(type) {
	case *pb.ResponseOp_ResponseRange:
		return opRange, rangeSize(r.ResponseRange)
	case *pb.ResponseOp_ResponsePut:
		return opPut, putSize(r.ResponsePut)
	}
	return 0, -1
}

// headSize returns the size of the header, which is field 1 of every response.
func headSize(h *pb.ResponseHeader) int {
	if h == nil {
		return 0
	}
	return sizeMessage(headerSize(headOf(h), h.Revision))
}

func appendHead(dst []byte, h *pb.ResponseHeader) []byte {
	if h == nil {
		return dst
	}
	head := headOf(h)
	return appendHeader(appendMessage(dst, 1, headerSize(head, h.Revision)), head, h.Revision)
}

func headOf(h *pb.ResponseHeader) Head {
	return Head{Cluster: h.ClusterId, Member: h.MemberId, Term: h.RaftTerm}
}

// rowSize returns the size of a key-value, which is field 2 of put and range responses.
func rowSize(kv *mvccpb.KeyValue) int {
	if kv == nil {
		return 0
	}
	row := rowOf(kv)
	return sizeMessage(kvSize(&row))
}

func appendRow(dst []byte, kv *mvccpb.KeyValue) []byte {
	if kv == nil {
		return dst
	}
	row := rowOf(kv)
	return appendKV(appendMessage(dst, 2, kvSize(&row)), &row)
}

func rowOf(kv *mvccpb.KeyValue) mvcc.KeyValue {
	return mvcc.KeyValue{Key: kv.Key, Value: kv.Value, CreateRevision: kv.CreateRevision,
		ModRevision: kv.ModRevision, Version: kv.Version, Lease: kv.Lease}
}
