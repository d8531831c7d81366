package api

import (
	"bytes"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// Decode decodes a request into an empty message. It has a fast path for plain puts and ranges, transactions of these,
// and keep-alives, which takes a third of the protobuf library's time. The library decodes all other messages.
func Decode(encoded []byte, request proto.Message) error {
	switch r := request.(type) {
	case *pb.PutRequest:
		if decodePair(encoded, &r.Key, &r.Value) {
			return nil
		}
	case *pb.RangeRequest:
		if decodePair(encoded, &r.Key, &r.RangeEnd) {
			return nil
		}
	case *pb.TxnRequest:
		if decodeTxn(encoded, r) {
			return nil
		}
	case *pb.LeaseKeepAliveRequest:
		if len(encoded) > 0 && encoded[0] == 1<<3|byte(protowire.VarintType) {
			if id, n := protowire.ConsumeVarint(encoded[1:]); n == len(encoded)-1 {
				r.ID = int64(id)
				return nil
			}
		}
	}
	return proto.Unmarshal(encoded, request) // resets a partly decoded message
}

// decodePair decodes a message that has at most the fields 1 and 2, both bytes. They share one copy.
func decodePair(encoded []byte, first, second *[]byte) bool {
	rest := bytes.Clone(encoded)
	for len(rest) > 0 {
		field := first
		switch rest[0] {
		case 1<<3 | byte(protowire.BytesType):
		case 2<<3 | byte(protowire.BytesType):
			field = second
		default:
			return false
		}
		value, n := protowire.ConsumeBytes(rest[1:])
		if n < 0 || len(value) == 0 {
			return false
		}
		*field, rest = value[:len(value):len(value)], rest[1+n:]
	}
	return true
}

// decodeTxn decodes transactions that compare numbers, and put or read.
func decodeTxn(encoded []byte, t *pb.TxnRequest) bool {
	for len(encoded) > 0 {
		field, part, n := consumeBytes(encoded)
		ok := n > 0
		switch field {
		case 1:
			c := &pb.Compare{}
			t.Compare, ok = append(t.Compare, c), ok && decodeCompare(part, c)
		case 2:
			op := &pb.RequestOp{}
			t.Success, ok = append(t.Success, op), ok && decodeOp(part, op)
		case 3:
			op := &pb.RequestOp{}
			t.Failure, ok = append(t.Failure, op), ok && decodeOp(part, op)
		default:
			return false
		}
		if !ok {
			return false
		}
		encoded = encoded[n:]
	}
	return true
}

func decodeOp(encoded []byte, op *pb.RequestOp) bool {
	field, part, n := consumeBytes(encoded)
	if n != len(encoded) {
		return false
	}
	switch field {
	case 1:
		r := &pb.RangeRequest{}
		op.Request = &pb.RequestOp_RequestRange{RequestRange: r}
		return decodePair(part, &r.Key, &r.RangeEnd)
	case 2:
		r := &pb.PutRequest{}
		op.Request = &pb.RequestOp_RequestPut{RequestPut: r}
		return decodePair(part, &r.Key, &r.Value)
	}
	return false
}

func decodeCompare(encoded []byte, c *pb.Compare) bool {
	for len(encoded) > 0 {
		if field, part, n := consumeBytes(encoded); field == 3 && n > 0 && len(part) > 0 {
			c.Key, encoded = bytes.Clone(part), encoded[n:]
			continue
		}
		number, n := protowire.ConsumeVarint(encoded[1:])
		if n < 0 {
			return false
		}
		switch encoded[0] {
		case 1<<3 | byte(protowire.VarintType):
			c.Result = pb.Compare_CompareResult(number)
		case 2<<3 | byte(protowire.VarintType):
			c.Target = pb.Compare_CompareTarget(number)
		case 4<<3 | byte(protowire.VarintType):
			c.TargetUnion = &pb.Compare_Version{Version: int64(number)}
		case 5<<3 | byte(protowire.VarintType):
			c.TargetUnion = &pb.Compare_CreateRevision{CreateRevision: int64(number)}
		case 6<<3 | byte(protowire.VarintType):
			c.TargetUnion = &pb.Compare_ModRevision{ModRevision: int64(number)}
		default:
			return false
		}
		encoded = encoded[1+n:]
	}
	return true
}

// consumeBytes decodes a length-delimited field with a number below 16. size is the encoded length, or 0 if the input
// doesn't begin with such a field.
func consumeBytes(encoded []byte) (field byte, value []byte, size int) {
	if len(encoded) == 0 || encoded[0]&0x87 != byte(protowire.BytesType) {
		return 0, nil, 0
	}
	value, n := protowire.ConsumeBytes(encoded[1:])
	if n < 0 {
		return 0, nil, 0
	}
	return encoded[0] >> 3, value, 1 + n
}
