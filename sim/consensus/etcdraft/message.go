package etcdraft

import (
	"strings"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// message is an encoded message or disk record. The host can't copy a protobuf value, which points to its type's tables.
type message struct {
	kind pb.MessageType
	data []byte
}

func encode(m *pb.Message) message { return message{m.GetType(), must(proto.Marshal(m))} }

func (m message) decode() *pb.Message {
	decoded := &pb.Message{}
	check(proto.Unmarshal(m.data, decoded))
	return decoded
}

func (m message) Kind() string { return m.kind.String() }

func (m message) String() string {
	return strings.Join(strings.Fields(raft.DescribeMessage(m.decode(), nil)), " ")
}
