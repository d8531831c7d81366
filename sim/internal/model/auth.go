package model

import (
	"slices"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/auth/authmodel"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
)

// AuthHistory models users and roles. It keeps every past state, because a member may lag behind the model.
type AuthHistory struct {
	past []*AuthState // oldest first; the last state is current
}

// AuthState is an immutable state of the users and roles.
type AuthState struct {
	*authmodel.Table
	since int64 // the store's revision when the state took effect
}

func newAuthHistory() AuthHistory { return AuthHistory{past: []*AuthState{{Table: authmodel.New()}}} }

func (m *AuthHistory) Now() *AuthState { return m.past[len(m.past)-1] }

// At returns the newest state with the given auth revision and enabled flag, or nil if there never was such a
// state.
func (m *AuthHistory) At(revision uint64, enabled bool) *AuthState {
	for _, a := range slices.Backward(m.past) {
		if a.Revision == revision && a.Enabled() == enabled {
			return a
		}
	}
	return nil
}

// When returns the state that was in effect when the store created the revision main.
func (m *AuthHistory) When(main int64) *AuthState {
	i := len(m.past) - 1
	for i > 0 && m.past[i].since >= main {
		i--
	}
	return m.past[i]
}

// ChangeAuth applies a change to the users and roles.
func (m *Model) ChangeAuth(c auth.Change) error {
	old := m.Auth.Now()
	table, err := old.Apply(c)
	if table != old.Table {
		m.Auth.past = append(m.Auth.past, &AuthState{Table: table, since: m.Revision})
	}
	return err
}

// permit returns nil if the caller may make the request, and otherwise the error that a member must return.
func (m *Model) permit(c auth.Caller, body state.Body) error {
	a := m.Auth.Now()
	if !a.Enabled() {
		return nil
	}
	switch b := body.(type) {
	case *mvcc.PutRequest:
		return m.permitPut(a, c, b)
	case *mvcc.DeleteRangeRequest:
		return permitDelete(a, c, b)
	case *mvcc.TxnRequest:
		if c.Name == "" {
			return auth.ErrUserEmpty
		}
		return m.permitTxn(a, c, b)
	case *state.LeaseRevokeRequest:
		switch {
		case b.Expired:
			return nil
		case c.Name == "":
			return auth.ErrUserEmpty
		}
		return m.permitLease(a, c, b.ID)
	case auth.Change:
		_, known := a.Users[c.Name]
		switch {
		case c.Name == "":
			return auth.ErrUserEmpty
		case !known:
			return auth.ErrUserNotFound
		case !a.IsRoot(c.Name):
			return auth.ErrDenied
		}
	}
	return nil
}

func (m *Model) permitLease(a *AuthState, c auth.Caller, id int64) error {
	if m.Granted[id] == nil || a.IsRoot(c.Name) {
		return nil
	}
	for _, key := range m.keysOf(id) {
		if err := a.May(c, auth.Write, key, nil); err != nil {
			return err
		}
	}
	return nil
}

func (m *Model) permitPut(a *AuthState, c auth.Caller, b *mvcc.PutRequest) error {
	err := a.May(c, auth.Write, b.Key, nil)
	if err == nil && b.Lease != 0 {
		err = m.permitLease(a, c, b.Lease)
	}
	if err == nil && b.PrevKV {
		err = a.May(c, auth.Read, b.Key, nil)
	}
	return err
}

func permitDelete(a *AuthState, c auth.Caller, b *mvcc.DeleteRangeRequest) error {
	err := a.May(c, auth.Write, b.Key, b.End)
	if err == nil && b.PrevKV {
		err = a.May(c, auth.Read, b.Key, b.End)
	}
	return err
}

// permitTxn requires permission for all comparisons and for both branches, whichever branch is taken.
func (m *Model) permitTxn(a *AuthState, c auth.Caller, t *mvcc.TxnRequest) error {
	for i := range t.Compare {
		if err := a.May(c, auth.Read, t.Compare[i].Key, t.Compare[i].End); err != nil {
			return err
		}
	}
	for _, op := range append(append([]mvcc.Op(nil), t.Success...), t.Failure...) {
		var err error
		switch {
		case op.Range != nil:
			err = a.May(c, auth.Read, op.Range.Key, op.Range.End)
		case op.Put != nil:
			err = m.permitPut(a, c, op.Put)
		case op.Delete != nil:
			err = permitDelete(a, c, op.Delete)
		case op.Txn != nil:
			err = m.permitTxn(a, c, op.Txn)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// WatchSession identifies the login under which a watch was created. A session becomes invalid when its user is
// deleted or gets a new password, or when authentication is enabled again at another auth revision.
type WatchSession struct {
	User             string
	Since, EnabledAt uint64
}

// SessionValid reports whether a session is still valid, and its user may read the range from key to end.
func (a *AuthState) SessionValid(s WatchSession, key, end []byte) bool {
	u, known := a.Users[s.User]
	switch {
	case !a.Enabled():
		return true
	case s.User == "" || !known || u.Since != s.Since || a.EnabledAt != s.EnabledAt:
		return false
	}
	return a.Covers(s.User, auth.Read, key, end)
}
