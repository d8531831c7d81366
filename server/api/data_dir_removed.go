package api

import (
	"context"
	"errors"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/server/internal/condition"
)

// DataDirRemovedTag starts the entry for Status.DataDirRemoved in the Status RPC's errors.
const DataDirRemovedTag = "[data-dir-removed]"

// ErrDataDirRemoved is a Backend's response to every request that needs Raft once
// Status.DataDirRemoved is set. The request had no effect; another member may serve it.
var ErrDataDirRemoved = condition.DataDirRemoved.Err()

// DataDirProblem describes DataDirRemoved for operators; "" if the files are in place.
func (s *Status) DataDirProblem() string {
	if s.DataDirRemoved == "" {
		return ""
	}
	return DataDirRemovedTag + " " + s.DataDirRemoved +
		"; this member accepts no writes and its data may exist only in memory: run holdfast backup before stopping it"
}

// confirmedView returns a linearizable view for checking credentials. A member without its data
// directory uses its last state, since nobody could otherwise log in to take a backup.
func (a authorizer) confirmedView(ctx context.Context) (*state.View, error) {
	view, err := a.backend.View(ctx, true)
	if errors.Is(err, ErrDataDirRemoved) {
		return a.backend.View(ctx, false)
	}
	return view, err
}

// localToken assigns a simple token that only this member accepts.
func (s *Service) localToken(u *auth.User, users *auth.View) string {
	keeper := s.backend.Tokens()
	t := state.Token{Text: keeper.Prefix() + ".0", User: u.Name, Since: u.Since, EnabledAt: users.EnabledAt()}
	keeper.Assigned(t)
	return t.Text
}
