package server

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
)

const (
	// voteWaitMax is the number of election timeouts for which a member that has caught up waits for its vote. A member
	// that the leader never promotes can still serve clients.
	voteWaitMax = 10
	// votePause is how often the waiting member checks its role.
	votePause = 10 * time.Millisecond
)

// firstName returns the name that the member publishes first, which is "" for a new member that must wait for its vote.
// Clients take a name as the sign that a member has started, and scripts then stop the next member. The client URLs can't
// wait: their entry shows that the member has caught up, and tells a later start on an empty disk that data was lost.
// ok is false if the member stops first.
func (s *Server) firstName() (name string, ok bool) {
	var isNew bool
	ok = s.untilPublished(func(ctx context.Context) (err error) {
		isNew, err = s.isNewVoter(ctx)
		return err
	})
	if isNew {
		return "", ok
	}
	return s.settings.Name, ok
}

// isNewVoter reports whether the member is joining as a voter, and has never published its name.
func (s *Server) isNewVoter(ctx context.Context) (bool, error) {
	if own, joined := s.started.Joined.Find(raft.NodeID(s.settings.Member)); joined {
		return own.Voter, nil // a quorum has listed the member as unstarted
	}
	named := func(m state.Member) bool { return m.ID == s.settings.Member && m.Name != "" }
	if slices.ContainsFunc(s.member.Members(), named) {
		return false, nil
	}
	// The member may have served on an earlier disk, which only an up-to-date state shows.
	view, err := s.member.View(ctx, true)
	if err != nil {
		return false, err
	}
	st := s.member.Status()
	return st.Joining() && !slices.ContainsFunc(view.Members(), named), nil
}

// awaitVote delays the client service of a joining member until the member votes. A new voter of etcd counts toward the
// quorum from its start, so scripts stop the next member as soon as the new member responds. awaitVote returns false if
// the member stops first.
func (s *Server) awaitVote(caughtUp time.Time) bool {
	if st := s.member.Status(); !st.Joining() {
		return true
	}
	limit := voteWaitMax * time.Duration(s.settings.ElectionMS) * time.Millisecond
	for !hasJoined(s.member.Status().Raft) {
		if time.Since(caughtUp) >= limit {
			s.log.Warn("serving clients although this member doesn't vote yet", "waited", limit.String(),
				"action", "stop no other member until /readyz passes")
			break
		}
		select {
		case <-time.After(votePause):
		case <-s.stopping:
			return false
		}
	}
	return true
}

// hasJoined reports whether the member's disk votes, or is a learner that is to remain one.
func hasJoined(st raft.Status) bool {
	own, _ := st.Committed.Config.Find(st.ID)
	return st.Votes() || own.Incarnation == st.Incarnation && own.Learner() && !own.Joining
}
