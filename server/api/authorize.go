package api

import (
	"context"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/state"
)

// authorizeRead checks a read's permission in the same view that the read will use, and returns that view. If a
// possibly stale view denies the read, authorizeRead retries with a linearizable view.
func (s *Service) authorizeRead(ctx context.Context, view *state.View, linearizable bool,
	check func(*state.View, auth.Caller) error) (*state.View, error) {
	markChecked(ctx)
	if !view.Auth().Enabled() {
		return view, nil
	}
	err := s.authorizeAt(ctx, view, check)
	if err == nil || linearizable {
		return view, ToGRPC(err)
	}
	newest, err := s.authorizer.confirmedView(ctx)
	if err != nil {
		return nil, ToGRPC(err)
	}
	return newest, ToGRPC(s.authorizeAt(ctx, newest, check))
}

// authorizedView returns a view in which check permits the caller. A method's rule doesn't suffice for a read, because
// the member may apply a revocation between that rule and the view.
func (s *Service) authorizedView(ctx context.Context, linearizable bool, check func(*auth.View, auth.Caller) error) (*state.View, error) {
	view, err := s.backend.View(ctx, linearizable)
	if err != nil {
		return nil, ToGRPC(err)
	}
	return s.authorizeRead(ctx, view, linearizable, func(v *state.View, c auth.Caller) error { return check(v.Auth(), c) })
}

// authorizeAt checks the permission in one view.
func (s *Service) authorizeAt(ctx context.Context, view *state.View, check func(*state.View, auth.Caller) error) error {
	c, err := s.authorizer.caller(ctx, view.Auth())
	if err != nil {
		return err
	}
	return check(view, c)
}

// authorizeWrite checks a command's permission before it is proposed, and returns its caller. For keys, this early
// check only keeps denied commands out of the log: the state machine makes the authoritative check. Apply doesn't check
// the caller of a grant, nor the token in a revocation by an administrator or of a lease without keys.
func (s *Service) authorizeWrite(ctx context.Context, body state.Body) (auth.Caller, error) {
	markChecked(ctx)
	switch body.(type) {
	case *state.CompactRequest, *state.AlarmRequest, auth.Change:
		return s.confirmAdmin(ctx)
	}
	if !s.backend.Auth().Enabled() {
		return auth.Caller{}, nil
	}
	switch body.(type) {
	case *state.LeaseGrantRequest, *state.LeaseRevokeRequest:
		return s.authorizer.confirm(ctx, checkUser)
	}
	return s.authorizer.require(ctx, func(v *auth.View, c auth.Caller) error { return state.PermitKeys(v, c, body) })
}

// confirmAdmin is the authoritative check of an administrator's change, and must precede its proposal. Apply doesn't
// check the caller of a compaction, an alarm or a membership change, and never checks whether an administrator's token is
// still valid. Members of all releases must agree on each entry, so apply can't begin to do that.
//
// The quorum round is needed even while this member has auth off, because the member may not have applied AuthEnable.
// The change needs a quorum anyway.
func (s *Service) confirmAdmin(ctx context.Context) (auth.Caller, error) {
	return s.authorizer.confirm(ctx, checkAdmin)
}
