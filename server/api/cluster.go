package api

import (
	"context"
	"errors"
	"net"
	"net/url"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
)

// Replies of the cluster service have no revision, as in etcd: members aren't
// in the store.

// MemberList lists the members, with the names and client URLs that they have
// published.
func (s *Service) MemberList(ctx context.Context, r *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	view, err := s.authorizedView(ctx, r.Linearizable, checkLogin)
	if err != nil {
		return nil, err
	}
	return &pb.MemberListResponse{Header: s.header(0), Members: membersPB(view.Members())}, nil
}

// MemberAdd adds a voter or a learner, and chooses its ID.
func (s *Service) MemberAdd(ctx context.Context, r *pb.MemberAddRequest) (*pb.MemberAddResponse, error) {
	urls, err := peerURLs(r.PeerURLs)
	if err != nil {
		return nil, err
	}
	if err := s.checkMemberAdd(ctx, r.IsLearner); err != nil {
		return nil, ToGRPC(err)
	}
	id := s.backend.NewMemberID(urls)
	members, err := s.changeMembers(ctx, replica.MemberChange{
		Op: replica.AddMember, ID: raft.NodeID(id), URLs: urls, Learner: r.IsLearner, LearnersMax: s.limits.LearnersMax,
	})
	if err != nil {
		return nil, err
	}
	added := &pb.Member{ID: id, PeerURLs: urls, IsLearner: r.IsLearner}
	return &pb.MemberAddResponse{Header: s.header(0), Member: added, Members: members}, nil
}

// MemberRemove removes a member. That member exits when it learns of the removal.
func (s *Service) MemberRemove(ctx context.Context, r *pb.MemberRemoveRequest) (*pb.MemberRemoveResponse, error) {
	if err := s.checkMemberRemove(ctx, r.ID); err != nil {
		return nil, ToGRPC(err)
	}
	members, err := s.changeMembers(ctx, replica.MemberChange{Op: replica.RemoveMember, ID: raft.NodeID(r.ID)})
	if err != nil {
		return nil, err
	}
	return &pb.MemberRemoveResponse{Header: s.header(0), Members: members}, nil
}

// MemberUpdate replaces a member's peer URLs. (etcd accepts any text here, and
// stops when it can't use it; this refuses the URLs that MemberAdd refuses.)
func (s *Service) MemberUpdate(ctx context.Context, r *pb.MemberUpdateRequest) (*pb.MemberUpdateResponse, error) {
	urls, err := peerURLs(r.PeerURLs)
	if err != nil {
		return nil, err
	}
	members, err := s.changeMembers(ctx, replica.MemberChange{Op: replica.UpdateMember, ID: raft.NodeID(r.ID), URLs: urls})
	if err != nil {
		return nil, err
	}
	return &pb.MemberUpdateResponse{Header: s.header(0), Members: members}, nil
}

// MemberPromote makes a learner that has caught up a voter.
func (s *Service) MemberPromote(ctx context.Context, r *pb.MemberPromoteRequest) (*pb.MemberPromoteResponse, error) {
	if err := s.checkMemberPromote(ctx, r.ID); err != nil {
		return nil, ToGRPC(err)
	}
	members, err := s.changeMembers(ctx, replica.MemberChange{Op: replica.PromoteMember, ID: raft.NodeID(r.ID)})
	if err != nil {
		return nil, err
	}
	return &pb.MemberPromoteResponse{Header: s.header(0), Members: members}, nil
}

var errLastVoter = status.Error(codes.FailedPrecondition,
	"etcdserver: the last voter can't be removed: first add or promote another voter, or stop the member to decommission the cluster")

func (s *Service) changeMembers(ctx context.Context, m replica.MemberChange) ([]*pb.Member, error) {
	if m.ID == 0 {
		return nil, rpctypes.ErrGRPCMemberNotFound
	}
	if _, err := s.confirmAdmin(ctx); err != nil {
		return nil, ToGRPC(err)
	}
	if m.Op == replica.RemoveMember {
		// Check again: the wait for a quorum may have ended because the member to be removed has returned.
		if err := s.checkMemberRemove(ctx, uint64(m.ID)); err != nil {
			return nil, ToGRPC(err)
		}
	}
	res, err := s.backend.ChangeMember(ctx, m)
	if err == nil {
		err = res.Err
	}
	// A removal has no other way to be invalid. A follower receives Raft's refusal as ErrBadMemberChange.
	if m.Op == replica.RemoveMember && (errors.Is(err, raft.ErrBadConfiguration) || errors.Is(err, replica.ErrBadMemberChange)) {
		return nil, errLastVoter
	}
	if err != nil {
		return nil, ToGRPC(err)
	}
	return membersPB(res.Members), nil
}

// peerURLs validates, normalizes and sorts peer URLs. Each URL must be dialable, and the comma-separated list must fit
// in replica.MemberURLsBytesMax.
func peerURLs(raw []string) ([]string, error) {
	urls := make([]string, 0, len(raw))
	for _, text := range raw {
		u, err := url.Parse(strings.TrimSpace(text))
		if err != nil || !dialable(u) {
			return nil, rpctypes.ErrGRPCMemberBadURLs
		}
		urls = append(urls, u.String())
	}
	if len(urls) == 0 || len(strings.Join(urls, ",")) > replica.MemberURLsBytesMax {
		return nil, rpctypes.ErrGRPCMemberBadURLs
	}
	slices.Sort(urls)
	return slices.Compact(urls), nil
}

// dialable reports whether a URL names a host and port, or a socket.
func dialable(u *url.URL) bool {
	switch u.Scheme {
	case "http", "https":
		if _, port, err := net.SplitHostPort(u.Host); err != nil || port == "" || u.Path != "" {
			return false
		}
	case "unix", "unixs":
		if u.Host+u.Path == "" {
			return false
		}
	default:
		return false
	}
	return !strings.Contains(u.String(), ",")
}
