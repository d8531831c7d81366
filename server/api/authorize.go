package api

import (
	"context"

	"github.com/holdfast-db/holdfast/server/auth"
	"github.com/holdfast-db/holdfast/server/state"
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

// authorizeAt checks the permission in one view.
func (s *Service) authorizeAt(ctx context.Context, view *state.View, check func(*state.View, auth.Caller) error) error {
	c, err := s.authorizer.caller(ctx, view.Auth())
	if err != nil {
		return err
	}
	return check(view, c)
}

// authorizeWrite checks a command's permission before it is proposed, and returns its caller. The state machine makes
// the authoritative check; this early check only keeps denied commands out of the log.
func (s *Service) authorizeWrite(ctx context.Context, body state.Body) (auth.Caller, error) {
	markChecked(ctx)
	if !s.backend.Auth().Enabled() {
		return auth.Caller{}, nil
	}
	return s.authorizer.require(ctx, func(v *auth.View, c auth.Caller) error { return state.PermitKeys(v, c, body) })
}
