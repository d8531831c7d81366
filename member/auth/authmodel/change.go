package authmodel

import (
	"bytes"
	"fmt"

	"github.com/holdfast-db/holdfast/member/auth"
)

// copyOf returns a copy of a map.
func copyOf[V any](from map[string]V) map[string]V {
	to := map[string]V{}
	for k, v := range from {
		to[k] = v
	}
	return to
}

// Apply returns the table after a change: the same table if nothing has changed.
func (t *Table) Apply(c auth.Change) (*Table, error) {
	next := &Table{Revision: t.Revision + 1, EnabledAt: t.EnabledAt, Users: copyOf(t.Users), Roles: copyOf(t.Roles)}
	altered, err := next.change(c)
	if err != nil || !altered {
		return t, err
	}
	return next, nil
}

func (t *Table) change(c auth.Change) (altered bool, err error) {
	switch c := c.(type) {
	case *auth.Enable:
		return t.enable()
	case *auth.Disable:
		altered, t.EnabledAt = t.Enabled(), 0
		return altered, nil
	case *auth.RoleAdd, *auth.RoleDelete, *auth.RoleGrant, *auth.RoleRevoke:
		return t.changeRole(c)
	default:
		return t.changeUser(c)
	}
}

func (t *Table) enable() (bool, error) {
	if t.Enabled() {
		return false, nil
	}
	if _, ok := t.Users[auth.Root]; !ok {
		return false, auth.ErrRootUserNotExist
	}
	if !t.IsRoot(auth.Root) {
		return false, auth.ErrRootRoleNotExist
	}
	t.Revision-- // as in etcd
	t.EnabledAt = t.Revision
	return true, nil
}

func (t *Table) changeRole(c auth.Change) (bool, error) {
	switch c := c.(type) {
	case *auth.RoleAdd:
		if _, ok := t.Roles[c.Name]; ok {
			return false, auth.ErrRoleExists
		}
		t.Roles[c.Name] = nil
	case *auth.RoleDelete:
		if t.Enabled() && c.Name == auth.Root {
			return false, auth.ErrInvalidManagement
		}
		if _, ok := t.Roles[c.Name]; !ok {
			return false, auth.ErrRoleNotFound
		}
		delete(t.Roles, c.Name)
		for name := range t.Users {
			t.setRole(name, c.Name, false)
		}
	case *auth.RoleGrant:
		return t.changeGrant(c.Role, c.Permission.Key, c.Permission.End, &c.Permission)
	case *auth.RoleRevoke:
		return t.changeGrant(c.Role, c.Key, c.End, nil)
	}
	return true, nil
}

// changeGrant replaces a role's permission on the same range with p, or removes that permission if p is nil.
func (t *Table) changeGrant(role string, key, end []byte, p *auth.Permission) (bool, error) {
	old, ok := t.Roles[role]
	if !ok {
		return false, auth.ErrRoleNotFound
	}
	var list []Grant
	found := false
	for _, g := range old {
		if bytes.Equal(g.Key, key) && bytes.Equal(g.End, end) {
			found = true
			if p == nil {
				continue
			}
			g = Grant{*p, t.Revision}
		}
		list = append(list, g)
	}
	switch {
	case !found && p == nil:
		return false, auth.ErrPermissionNotGranted
	case !found:
		list = append(list, Grant{*p, t.Revision})
	}
	t.Roles[role] = list
	return true, nil
}

func (t *Table) changeUser(c auth.Change) (bool, error) {
	switch c := c.(type) {
	case *auth.UserAdd:
		if _, ok := t.Users[c.Name]; ok {
			return false, auth.ErrUserExists
		}
		t.Users[c.Name] = User{Hash: string(c.Hash), NoPassword: c.NoPassword, Since: t.Revision}
	case *auth.UserDelete:
		if t.Enabled() && c.Name == auth.Root {
			return false, auth.ErrInvalidManagement
		}
		if _, ok := t.Users[c.Name]; !ok {
			return false, auth.ErrUserNotFound
		}
		delete(t.Users, c.Name)
	case *auth.UserPassword:
		u, ok := t.Users[c.Name]
		if !ok {
			return false, auth.ErrUserNotFound
		}
		u.Hash, u.Since = string(c.Hash), t.Revision
		t.Users[c.Name] = u
	case *auth.UserGrant:
		return t.grantRole(c)
	case *auth.UserRevoke:
		return t.revokeRole(c)
	default:
		panic(fmt.Sprintf("authmodel: change %T", c))
	}
	return true, nil
}

func (t *Table) grantRole(c *auth.UserGrant) (bool, error) {
	u, ok := t.Users[c.User]
	_, known := t.Roles[c.Role]
	switch {
	case !ok:
		return false, auth.ErrUserNotFound
	case c.Role != auth.Root && !known:
		return false, auth.ErrRoleNotFound
	case u.Roles[c.Role]:
		return false, nil
	}
	t.setRole(c.User, c.Role, true)
	return true, nil
}

func (t *Table) revokeRole(c *auth.UserRevoke) (bool, error) {
	u, ok := t.Users[c.User]
	switch {
	case t.Enabled() && c.User == auth.Root && c.Role == auth.Root:
		return false, auth.ErrInvalidManagement
	case !ok:
		return false, auth.ErrUserNotFound
	case !u.Roles[c.Role]:
		return false, auth.ErrRoleNotGranted
	}
	t.setRole(c.User, c.Role, false)
	return true, nil
}

// setRole grants a role to a user, or revokes the role.
func (t *Table) setRole(user, role string, has bool) {
	u := t.Users[user]
	u.Roles = copyOf(u.Roles)
	if has {
		u.Roles[role] = true
	} else {
		delete(u.Roles, role)
	}
	t.Users[user] = u
}
