package sim

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/auth/authmodel"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/sim/internal/model"
)

// In some runs an administrator creates users and roles, enables authentication, and keeps changing permissions while
// the clients work. Passwords and tokens (server/api, server/internal/token) are not simulated. A request carries only their
// result: a user name and the member's auth revision.

// usersMax is the number of users besides root; each has a role of its own.
const usersMax = 3

func userName(i int) string {
	if i%(usersMax+1) == 0 {
		return auth.Root
	}
	return fmt.Sprintf("u%d", i%(usersMax+1))
}

func roleName(i int) string { return fmt.Sprintf("r%d", i) }

// administrator is the client that changes users and roles.
type administrator struct {
	w    *World
	step int // the next index in beginning()
}

func (l *workload) startUsers() {
	if !l.w.plan.Load.Users {
		return
	}
	for i, c := range l.clients {
		c.user = userName(i)
	}
	c := &client{w: l.w, id: len(l.clients) + 1, user: auth.Root, role: &administrator{w: l.w}}
	l.clients = append(l.clients, c)
	c.next(nil)
}

// next repeats a change whose outcome is unknown, or draws another one.
func (a *administrator) next(c *client, ended *op) {
	if ended != nil && ended.answer == AnswerOK && a.done(ended.result.Err) {
		a.step++
		c.w.count.add("changes of users and roles")
	}
	pause := c.w.loadDraw.Around(60 * millisecond)
	c.w.at(pause, eventClient, 0, func() {
		if c.stop || c.busy != nil {
			return
		}
		change := a.change()
		if change == nil {
			c.next(nil)
			return
		}
		c.chooseNode()
		c.send(&op{kind: opAuth, body: change})
	})
}

// keepAuthDisabled lets a stopped administrator disable authentication again. An Enable whose client has given up can
// take effect after the last Disable, and would deny some watches for ever.
func (l *workload) keepAuthDisabled() {
	if !l.w.plan.Load.Users || !l.w.oracle.model.Auth.Now().Enabled() {
		return
	}
	for _, c := range l.clients {
		if _, ok := c.role.(*administrator); ok && c.busy == nil {
			c.chooseNode()
			c.send(&op{kind: opAuth, body: &auth.Disable{}})
		}
	}
}

// done reports whether a change has taken effect. "Already exists" means that an earlier attempt succeeded, and its
// response was lost.
func (a *administrator) done(err error) bool { return err == nil || alreadyThere(err) }

// alreadyThere reports whether err says that a user or role already exists.
func alreadyThere(err error) bool {
	return errors.Is(err, auth.ErrUserExists) || errors.Is(err, auth.ErrRoleExists)
}

// change returns the next request, or nil. After the faults it disables authentication, so that all requests and
// watches can complete.
func (a *administrator) change() state.Body {
	switch begin := a.beginning(); {
	case a.w.phase >= PhaseConverge && a.w.oracle.model.Auth.Now().Enabled():
		return &auth.Disable{}
	case a.w.phase >= PhaseConverge:
		return nil
	case a.step < len(begin):
		return begin[a.step]
	}
	return a.any()
}

func (a *administrator) beginning() []state.Body {
	list := []state.Body{&auth.UserAdd{Name: auth.Root, NoPassword: true}, &auth.RoleAdd{Name: auth.Root}, &auth.UserGrant{User: auth.Root, Role: auth.Root}}
	half := keyName(a.w.plan.Load.Keys / 2)
	all := auth.Permission{Access: auth.Read, Key: []byte{0}, End: []byte{0}}
	low := auth.Permission{Access: auth.ReadWrite, Key: keyName(0), End: half}
	high := auth.Permission{Access: auth.ReadWrite, Key: half, End: []byte{0}}
	for i, p := range []auth.Permission{low, high, all} {
		list = append(list, &auth.RoleAdd{Name: roleName(i + 1)}, &auth.RoleGrant{Role: roleName(i + 1), Permission: p},
			&auth.UserAdd{Name: userName(i + 1), NoPassword: true}, &auth.UserGrant{User: userName(i + 1), Role: roleName(i + 1)})
	}
	return append(list, &auth.Enable{})
}

// any draws a change: usually of a permission, and sometimes of a user, a password, or whether authentication is
// enabled.
func (a *administrator) any() state.Body {
	d := a.w.loadDraw
	user, role := userName(1+d.IntN(usersMax)), roleName(1+d.IntN(usersMax))
	switch n := d.IntN(100); {
	case n < 40:
		key, end := watchSpan(d, a.w.plan.Load.Keys)
		return &auth.RoleGrant{Role: role, Permission: auth.Permission{Access: auth.Access(d.IntN(3)), Key: key, End: end}}
	case n < 60:
		return a.revoke(role)
	case n < 75:
		return &auth.UserGrant{User: user, Role: role}
	case n < 83:
		return &auth.UserRevoke{User: user, Role: role}
	case n < 87:
		return &auth.UserDelete{Name: user}
	case n < 92:
		return &auth.UserAdd{Name: user, NoPassword: true}
	case n < 95:
		return &auth.UserPassword{Name: user}
	case n < 96:
		return &auth.Disable{}
	}
	return &auth.Enable{}
}

// revoke takes away one of the permissions that a role has in the model.
func (a *administrator) revoke(role string) state.Body {
	list := slices.Clone(a.w.oracle.model.Auth.Now().Roles[role])
	slices.SortFunc(list, func(a, b authmodel.Grant) int { return cmp.Compare(a.At, b.At) })
	if len(list) == 0 {
		return &auth.RoleRevoke{Role: role, Key: keyName(0)}
	}
	p := list[a.w.loadDraw.IntN(len(list))]
	return &auth.RoleRevoke{Role: role, Key: p.Key, End: p.End}
}

// caller returns the identity that the member's authentication would give to a user.
func (n *Node) caller(user string) auth.Caller {
	v := stateOf(n.rep).Auth()
	if user == "" || !v.Enabled() {
		return auth.Caller{}
	}
	return auth.Caller{Name: user, Revision: v.Revision()}
}

// authNow returns the model's users and roles at the member's current auth revision.
func (n *Node) authNow() *model.AuthState {
	v := stateOf(n.rep).Auth()
	a := n.w.oracle.model.Auth.At(v.Revision(), v.Enabled())
	if a == nil {
		n.w.unsafe("M1 equal index, equal state", uint8(n.id), "auth revision %d, enabled %v: the model never had this state", v.Revision(), v.Enabled())
	}
	return a
}

// mayRead authorizes a read as the server does, and compares the decision with the model's (property A1).
func (w *World) mayRead(o *op, view *state.View) error {
	if o.client == 0 {
		return nil
	}
	v := view.Auth()
	a := w.oracle.model.Auth.At(v.Revision(), v.Enabled())
	if a == nil {
		w.unsafe("M1 equal index, equal state", uint8(o.node.id), "a view has auth revision %d, enabled %v: the model never had this state", v.Revision(), v.Enabled())
	}
	err, want := view.PermitRange(o.caller, o.query.Key, o.query.End), a.May(o.caller, auth.Read, o.query.Key, o.query.End)
	if err != want {
		w.unsafe("A1 clients see only permitted keys", uint8(o.node.id), "%s of %q: %v, the model has %v", o.details(), o.caller.Name, err, want)
	}
	return err
}
