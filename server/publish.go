package server

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/server/settings"
)

// publishRetry is the pause before a failed step of publishing is repeated.
const publishRetry = 100 * time.Millisecond

// untilPublished repeats a step of publishing until that step succeeds. It returns false if the member stops first.
func (s *Server) untilPublished(step func(context.Context) error) bool {
	for {
		err := step(context.Background()) // ends with the member
		if err == nil {
			return true
		}
		s.log.Debug("cannot publish this member's attributes yet", "reason", err.Error())
		select {
		case <-s.stopping:
			return false
		case <-time.After(publishRetry):
		}
	}
}

// publishAs publishes this member's client URLs under the given name. It returns false if the member stops first.
func (s *Server) publishAs(name string) bool {
	return s.untilPublished(func(ctx context.Context) error { return s.publish(ctx, name) })
}

// publish writes a name and this member's client URLs through the log.
func (s *Server) publish(ctx context.Context, name string) error {
	want := &state.MemberAttributesRequest{
		Member: s.settings.Member, Name: name, ClientURLs: settings.URLStrings(s.settings.AdvertiseClient),
	}
	res, err := s.member.Propose(ctx, want)
	switch {
	case err == nil:
		return res.Err
	case (errors.Is(err, replica.ErrTimeout) || errors.Is(err, replica.ErrTimeoutLeaderFailed)) && s.published(ctx, want):
		return nil
	}
	return err
}

// published reports whether the cluster has the attributes already. On slow disks every attempt
// commits after its timeout. The linearizable read proves what the response would have: there is
// a quorum, and this member has caught up with it.
func (s *Server) published(ctx context.Context, want *state.MemberAttributesRequest) bool {
	view, err := s.member.View(ctx, true)
	return err == nil && slices.ContainsFunc(view.Members(), func(m state.Member) bool {
		return m.ID == want.Member && m.Name == want.Name && slices.Equal(m.ClientURLs, want.ClientURLs)
	})
}
