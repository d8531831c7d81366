package replica

import (
	"math"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
)

// callers keeps one client's changes to users and roles from failing the commands of all other clients.
//
// The state machine refuses a command if the auth table has changed since its caller was authenticated, because the
// change may have ended the caller's login. Under a stream of changes, every attempt would fail. The leader knows which
// changes precede a command in the log. If none of them concerns the caller's login, the leader gives the command a
// revision that can't become old. The state machine still checks the caller's current permissions.
type callers struct {
	view *auth.View // of the applied state
	// from is the end of the log when this member became leader. Nothing is known of the entries up to there.
	from raft.Index
	// changed is at or after the last change in the log, and logins has that index for each user whose login an
	// unapplied change may end. The name "" stands for all users.
	changed raft.Index
	logins  map[string]raft.Index
	order   []endedLogin
}

type endedLogin struct {
	user  string
	index raft.Index
}

// confirm updates the callers of commands that the leader is about to append, in entries that end at most at last.
func (k *callers) confirm(commands []state.Encoded, applied, last raft.Index) {
	for i := range commands {
		c := &commands[i]
		if c.Caller.Revision != 0 && applied >= k.from && k.becomesOld(c.Caller, applied) && k.keepsLogin(c.Caller) {
			c.Caller.Revision = math.MaxInt64
		}
		if state.IsAuthChange(c.Body) {
			k.note(c.Body, last)
		}
	}
}

func (k *callers) becomesOld(c auth.Caller, applied raft.Index) bool {
	return k.view != nil && (c.Revision < k.view.Revision() || k.changed > applied)
}

// keepsLogin reports whether no change since the caller's revision, applied or not, can have ended its login.
func (k *callers) keepsLogin(c auth.Caller) bool {
	u := k.view.User(c.Name)
	return u != nil && u.Since <= c.Revision && k.view.Enabled() && k.view.EnabledAt() <= c.Revision && k.logins[c.Name] == 0 && k.logins[""] == 0
}

func (k *callers) note(encoded []byte, index raft.Index) {
	k.changed = max(k.changed, index)
	var user string
	switch body, _ := state.DecodeBody(encoded); change := body.(type) {
	case *auth.UserDelete:
		user = change.Name
	case *auth.UserPassword:
		user = change.Name
	case *auth.Disable:
	default:
		return
	}
	if k.logins == nil {
		k.logins = map[string]raft.Index{}
	}
	k.logins[user], k.order = k.changed, append(k.order, endedLogin{user, k.changed})
}

// applied records the auth table as of the given index.
func (k *callers) applied(view *auth.View, index raft.Index) {
	for k.view = view; len(k.order) > 0 && k.order[0].index <= index; k.order = k.order[1:] {
		if user := k.order[0].user; k.logins[user] <= index {
			delete(k.logins, user)
		}
	}
}
