package api

import (
	"context"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
)

// healthInterval is for how long a member must have been connected to count as
// healthy when others are added or removed (etcd's HealthInterval).
const healthInterval = 5 * time.Second

// roster is the voters as the member that receives a change sees them. Its rules are etcd's, because scripts rely on
// the refusals. The list can be outdated when the change is proposed, so the leader checks the change again
// (replica.Config.StrictReconfig).
type roster struct {
	voters    []state.Member
	self      uint64
	connected func(uint64) (time.Duration, bool)
}

func (s *Service) roster(ctx context.Context) (roster, []state.Member, error) {
	view, err := s.backend.View(ctx, false)
	if err != nil {
		return roster{}, nil, err
	}
	voters := slices.DeleteFunc(slices.Clone(view.Members()), func(m state.Member) bool { return m.Learner })
	return roster{voters: voters, self: s.backend.Head().Member, connected: s.backend.Connected}, view.Members(), nil
}

func quorum(n int) int { return n/2 + 1 }

// started counts the voters that have published their name, excluding the member but.
func (r *roster) started(but uint64) (n int) {
	for _, m := range r.voters {
		if m.ID != but && m.Name != "" {
			n++
		}
	}
	return n
}

// healthy counts the voters that have been connected for healthInterval.
func (r *roster) healthy() (n int) {
	for _, m := range r.voters {
		if age, ok := r.connected(m.ID); m.ID == r.self || ok && age > healthInterval {
			n++
		}
	}
	return n
}

// canSpareVoter reports whether a quorum is still healthy after the removal of a healthy voter.
func (r *roster) canSpareVoter() bool { return r.healthy()-1 >= quorum(len(r.voters)-1) }

// checkMemberAdd refuses to add a voter unless a quorum of the larger cluster
// is started, and any member unless a quorum is healthy; the new member counts
// as neither. A cluster of one that is being rebuilt may always add its second
// voter.
func (s *Service) checkMemberAdd(ctx context.Context, learner bool) error {
	if !s.limits.StrictReconfig {
		return nil
	}
	r, _, err := s.roster(ctx)
	if err != nil {
		return err
	}
	n, started := len(r.voters), r.started(0)
	rebuilding := started == 1 && n == 1
	if !learner && !rebuilding && started < quorum(n+1) {
		return rpctypes.ErrGRPCMemberNotEnoughStarted
	}
	if n > 1 && r.healthy() < quorum(n+1) {
		return replica.ErrUnhealthy
	}
	return nil
}

// checkMemberRemove refuses to remove a voter unless a quorum of the others is
// started and, if the voter is connected, healthy.
func (s *Service) checkMemberRemove(ctx context.Context, id uint64) error {
	if !s.limits.StrictReconfig {
		return nil
	}
	r, members, err := s.roster(ctx)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(members, func(m state.Member) bool { return m.ID == id && m.Learner }) {
		return nil
	}
	left := len(r.voters)
	if slices.ContainsFunc(r.voters, func(m state.Member) bool { return m.ID == id }) {
		left--
	}
	if r.started(id) < quorum(left) {
		return rpctypes.ErrGRPCMemberNotEnoughStarted
	}
	if _, up := r.connected(id); id != r.self && !up {
		return nil
	}
	if !r.canSpareVoter() {
		return replica.ErrUnhealthy
	}
	// A joining member can't replace the removed vote, because its promotion would wait for the removal to commit.
	config := s.backend.Status().Raft.Config.Config
	joining := func(id uint64) bool {
		m, _ := config.Find(raft.NodeID(id))
		return m.Joining
	}
	r.voters = slices.DeleteFunc(r.voters, func(m state.Member) bool { return joining(m.ID) })
	if !joining(id) && !r.canSpareVoter() {
		return replica.ErrUnhealthy
	}
	return nil
}

// checkMemberPromote refuses to promote a learner unless a quorum of the voters
// is then started; the learner counts as started. Whether it is a learner that
// has caught up is checked by the leader.
func (s *Service) checkMemberPromote(ctx context.Context, id uint64) error {
	if !s.limits.StrictReconfig {
		return nil
	}
	r, members, err := s.roster(ctx)
	if err != nil {
		return err
	}
	learner := slices.ContainsFunc(members, func(m state.Member) bool { return m.ID == id && m.Learner })
	if learner && 1+r.started(0) < quorum(1+len(r.voters)) {
		return rpctypes.ErrGRPCMemberNotEnoughStarted
	}
	return nil
}
