package differential

import (
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

// Placeholders for ids and addresses of members in steps, since those differ between clusters.
const (
	thisMember = 1  // the member that gets the request
	learner    = 2  // the member that was added last
	noMember   = 99 // no member
	ownURL     = "http://this-member"
)

// withOwnIDs returns the request with the target's ids and addresses in place of the placeholders.
func (t *target) withOwnIDs(m proto.Message) proto.Message {
	switch r := m.(type) {
	case *pb.AlarmRequest:
		return &pb.AlarmRequest{Action: r.Action, Alarm: r.Alarm, MemberID: t.id(r.MemberID)}
	case *pb.MoveLeaderRequest:
		return &pb.MoveLeaderRequest{TargetID: t.id(r.TargetID)}
	case *pb.MemberAddRequest:
		return &pb.MemberAddRequest{PeerURLs: t.urls(r.PeerURLs), IsLearner: r.IsLearner}
	case *pb.MemberRemoveRequest:
		return &pb.MemberRemoveRequest{ID: t.id(r.ID)}
	case *pb.MemberPromoteRequest:
		return &pb.MemberPromoteRequest{ID: t.id(r.ID)}
	case *pb.MemberUpdateRequest:
		return &pb.MemberUpdateRequest{ID: t.id(r.ID), PeerURLs: t.urls(r.PeerURLs)}
	}
	return m
}

func (t *target) id(word uint64) uint64 {
	switch {
	case word == thisMember:
		return t.member
	case word == learner && t.learner != 0:
		return t.learner
	}
	return word
}

func (t *target) urls(words []string) (out []string) {
	for _, w := range words {
		out = append(out, strings.ReplaceAll(w, ownURL, t.peerURL))
	}
	return out
}

// keepLearner keeps the id of a member that was added.
func (t *target) keepLearner(m proto.Message) {
	if r, ok := m.(*pb.MemberAddResponse); ok {
		t.learner = r.Member.ID
	}
}
