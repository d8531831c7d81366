package api

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
)

// renewingUser is the user of a keep-alive stream. Like a watch, the stream outlives its token, but not its user's
// password or permission. jetcd doesn't log in again when a renewal is refused, and would lose its leases.
type renewingUser struct {
	session atomic.Pointer[auth.Session] // nil until a renewal was permitted
}

// authorize identifies the stream's caller in v, and returns the result of check.
func (u *renewingUser) authorize(ctx context.Context, a authorizer, v *auth.View, check func(auth.Caller) error) error {
	caller, err := a.caller(ctx, v) // always called, because each use extends a simple token
	if session := u.session.Load(); session != nil {
		known := auth.Caller{Name: session.Name, Revision: v.Revision()}
		if v.User(known.Name) != nil && v.Session(known) == *session {
			return check(known)
		}
	}
	if err == nil {
		err = check(caller)
	}
	if err == nil {
		session := v.Session(caller)
		u.session.Store(&session)
	}
	return err
}

// authorizeKeepAlive permits a renewal only if the caller could also revoke the lease. It reads the latest state,
// because this member may not have applied all puts that attach keys to the lease.
//
// A backlog must not cost the caller its lease. If committed entries keep the read waiting for half an election timeout,
// the applied state may therefore permit the renewal, as it always does in etcd.
func (s *Service) authorizeKeepAlive(ctx context.Context, user *renewingUser, lease int64) error {
	markChecked(ctx)
	v := s.backend.Auth()
	if !v.Enabled() {
		return nil
	}
	select {
	case <-s.backend.Stranded(): // the member would never learn that the caller has lost its permission
		return errDiskStalled
	default:
	}
	if user.authorize(ctx, s.authorizer, v, v.Admin) == nil {
		return nil
	}
	check := func(view *state.View, err error) error {
		if err != nil || !view.Auth().Enabled() {
			return ToGRPC(err)
		}
		return ToGRPC(user.authorize(ctx, s.authorizer, view.Auth(), func(c auth.Caller) error {
			return cmp.Or(view.Auth().Login(c), view.PermitLease(c, auth.Write, lease))
		}))
	}
	wait, cancel := context.WithTimeout(ctx, time.Duration(s.limits.ElectionMS)*time.Millisecond/2)
	defer cancel()
	view, err := s.backend.View(wait, true)
	if delayed := errors.Is(err, replica.ErrTooManyRequests) || errors.Is(err, context.DeadlineExceeded); !delayed {
		return check(view, err)
	}
	if status := s.backend.Status(); uint64(status.Raft.Commit) > status.Applied && check(s.backend.View(ctx, false)) == nil {
		return nil
	}
	return check(s.backend.View(ctx, true))
}
