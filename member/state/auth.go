package state

import (
	"fmt"
	"strconv"

	"github.com/holdfast-db/holdfast/member/auth"
)

// LoginRequest is the command that creates an authentication token. It goes through the log so that every member
// learns the token. Package server/api verifies the password before it proposes the command, because verification
// is slow.
type LoginRequest struct {
	User string
	// Since identifies the verified password by the auth revision at which it was set. (The auth revision counts
	// changes to users and roles.) If the password has changed by the time the command is applied, the command fails
	// with [auth.ErrOldRevision].
	Since uint64
	// Prefix is the random part of the token. The full token is Prefix, a dot, and the index of the command's log
	// entry.
	Prefix string
}

// tokenPrefixMax bounds the length of LoginRequest.Prefix.
const tokenPrefixMax = 64

// Token describes the authentication token that a login has created. It is passed to Options.TokenAssigned.
type Token struct {
	Text string
	User string
	// Since and EnabledAt are auth revisions, which count the changes to users and roles. Since records when the
	// user's password was set, and EnabledAt when authentication was enabled. The token becomes invalid when the
	// password is changed or authentication is disabled.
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

// login applies a LoginRequest: it builds the user's token, passes the token to Options.TokenAssigned, and returns
// its text. Tokens are not part of the replicated state or its snapshots, so a restart finds only the logins in the log.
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

func (s *State) changeAuth(by auth.Caller, c auth.Change) error {
	before := s.auth.Share()
	if err := s.auth.Apply(c); err != nil {
		return err
	}
	if s.options.AuthAudit != nil && (before.Revision() != s.auth.Revision() || before.Enabled() != s.auth.Enabled()) {
		s.options.AuthAudit(s.applied, by, c)
	}
	if s.options.AuthChanged != nil {
		s.options.AuthChanged(s.auth.Share())
	}
	if s.options.AuthApplied != nil {
		s.options.AuthApplied(before, c)
	}
	return nil
}
