package api

import (
	"bytes"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// Decode decodes a request into an empty message. It has a fast path for common puts and ranges, transactions of these,
// and keep-alives, which takes a third of the protobuf library's time. The library decodes all other messages.
func Decode(encoded []byte, request proto.Message) error {
	switch request.(type) {
	case *pb.PutRequest, *pb.RangeRequest, *pb.TxnRequest:
		encoded = bytes.Clone(encoded)
	}
	return DecodeShared(encoded, request)
}

// DecodeShared is like Decode, but the keys and values of a put, range or transaction may point into encoded.
func DecodeShared(encoded []byte, request proto.Message) error {
	switch r := request.(type) {
	case *pb.PutRequest:
		if decodePut(encoded, r) {
			return nil
		}
	case *pb.RangeRequest:
		if decodeRange(encoded, r) {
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

func decodePut(encoded []byte, r *pb.PutRequest) bool {
	var numbers [5]uint64
	ok := decodeFields(encoded, &r.Key, &r.Value, numbers[:])
	r.Lease, r.PrevKv = int64(numbers[3]), numbers[4] != 0
	return ok
}

func decodeRange(encoded []byte, r *pb.RangeRequest) bool {
	var numbers [10]uint64
	ok := decodeFields(encoded, &r.Key, &r.RangeEnd, numbers[:])
	r.Limit, r.Revision = int64(numbers[3]), int64(numbers[4])
	r.SortOrder, r.SortTarget = pb.RangeRequest_SortOrder(numbers[5]), pb.RangeRequest_SortTarget(numbers[6])
	r.Serializable, r.KeysOnly, r.CountOnly = numbers[7] != 0, numbers[8] != 0, numbers[9] != 0
	return ok
}

// decodeFields decodes a message whose fields 1 and 2 are bytes, and whose other fields are varints. numbers receives
// the varints by field number, and has at most 16 elements.
func decodeFields(encoded []byte, first, second *[]byte, numbers []uint64) bool {
	for len(encoded) > 0 {
		field, kind := int(encoded[0]>>3), protowire.Type(encoded[0]&7)
		_, value, n := consumeBytes(encoded)
		switch {
		case field == 1 && len(value) > 0:
			*first = value
		case field == 2 && len(value) > 0:
			*second = value
		case field > 2 && field < len(numbers) && kind == protowire.VarintType:
			if numbers[field], n = protowire.ConsumeVarint(encoded[1:]); n < 0 {
				return false
			}
			n++
		default:
			return false
		}
		encoded = encoded[n:]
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
		return decodeRange(part, r)
	case 2:
		r := &pb.PutRequest{}
		op.Request = &pb.RequestOp_RequestPut{RequestPut: r}
		return decodePut(part, r)
	}
	return false
}

func decodeCompare(encoded []byte, c *pb.Compare) bool {
	for len(encoded) > 0 {
		if field, part, n := consumeBytes(encoded); field == 3 && n > 0 && len(part) > 0 {
			c.Key, encoded = part, encoded[n:]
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
	return encoded[0] >> 3, value[:len(value):len(value)], 1 + n
}
