package state

import (
	"fmt"
	"strconv"

	"github.com/holdfast-db/holdfast/server/auth"
)

// LoginRequest distributes an authentication token to all members. Package server/api verifies the
// password before it proposes the request, because verification is slow.
type LoginRequest struct {
	User string
	// Since identifies the password that was verified, by the auth revision at which it was set. If the
	// password has changed since, the request fails with [auth.ErrOldRevision].
	Since uint64
	// Prefix is the random part of the token. The entry's index is appended to it.
	Prefix string
}

// tokenPrefixMax bounds the length of LoginRequest.Prefix.
const tokenPrefixMax = 64

// Token describes an authentication token, for Options.TokenAssigned.
type Token struct {
	Text string
	User string
	// Since is the auth revision at which the user's password was set, and EnabledAt the revision at which
	// authentication was enabled. The token is invalid once either changes.
	Since, EnabledAt uint64
}

func (q *LoginRequest) check() error {
	if len(q.User) > auth.NameBytesMax || q.Prefix == "" || len(q.Prefix) > tokenPrefixMax {
		return fmt.Errorf("%w: login with a %d-byte name and a %d-byte token", ErrInvalidBody, len(q.User), len(q.Prefix))
	}
	return nil
}

func checkChange(c auth.Change) error {
	if err := c.Check(); err != nil {
		return fmt.Errorf("%w: %w", ErrInvalidBody, err)
	}
	return nil
}

// login builds a token and passes it to Options.TokenAssigned. Tokens are not part of the state, so a
// restart discards them, as in etcd.
func (s *State) login(q *LoginRequest) (string, error) {
	u := s.auth.User(q.User)
	switch {
	case !s.auth.Enabled():
		return "", auth.ErrNotEnabled
	case u == nil, u.NoPassword:
		return "", auth.ErrFailed
	case u.Since != q.Since:
		return "", auth.ErrOldRevision
	}
	t := Token{Text: q.Prefix + "." + strconv.FormatUint(s.applied, 10), User: q.User, Since: q.Since, EnabledAt: s.auth.EnabledAt()}
	if s.options.TokenAssigned != nil {
		s.options.TokenAssigned(t)
	}
	return t.Text, nil
}

func (s *State) changeAuth(c auth.Change) error {
	if err := s.auth.Apply(c); err != nil {
		return err
	}
	if s.options.AuthChanged != nil {
		s.options.AuthChanged(s.auth.Share())
	}
	return nil
}
