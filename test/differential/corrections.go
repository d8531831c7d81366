package differential

import (
	"bytes"
	"strconv"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/server/api/v3electionpb"
)

// ownRequest returns the request that the target gets for a step's request.
func (t *target) ownRequest(m proto.Message) proto.Message {
	if t.name == etcdName {
		m = spelledOut(m)
	}
	return t.withOwnIDs(m)
}

// spelledOut returns a copy of a request that states what Holdfast infers and etcd gets wrong. Holdfast's response to
// the original must equal etcd's response to the copy. Each case is a row of docs/reference/differences.md.
func spelledOut(m proto.Message) proto.Message {
	m = proto.Clone(m)
	switch r := m.(type) {
	case *pb.RangeRequest:
		spellOutOrder(r)
	case *pb.TxnRequest:
		spellOutOrders(r)
	case *pb.AuthUserAddRequest:
		if r.Password == "" && r.HashedPassword == hashOf {
			r.Password = hashedPassword
		}
	case *v3electionpb.ProclaimRequest:
		if l := r.Leader; l != nil && l.Lease == 0 {
			_, lease, _ := bytes.Cut(l.Key, []byte("/"))
			l.Lease, _ = strconv.ParseInt(string(lease), 16, 64) // 0 unless the key is a queueKey
		}
	}
	return m
}

// spellOutOrder makes etcd sort before it applies the limit.
func spellOutOrder(r *pb.RangeRequest) {
	if r.GetLimit() > 0 && r.SortTarget != pb.RangeRequest_KEY && r.SortOrder == pb.RangeRequest_NONE {
		r.SortOrder = pb.RangeRequest_ASCEND
	}
}

func spellOutOrders(r *pb.TxnRequest) {
	for _, ops := range [][]*pb.RequestOp{r.GetSuccess(), r.GetFailure()} {
		for _, op := range ops {
			spellOutOrder(op.GetRequestRange())
			spellOutOrders(op.GetRequestTxn())
		}
	}
}
