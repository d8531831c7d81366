package auth

import (
	"slices"
	"sync/atomic"

	"github.com/google/btree"
)

// View is the table at one moment. It never changes and is safe for concurrent
// use.
type View struct {
	revision uint64
	// enabledAt is the revision at which auth was last turned on; 0: it is off.
	enabledAt uint64
	users     *btree.BTreeG[*User]
	roles     *btree.BTreeG[*Role]
	rolesID   *rolesID
	// work is nil, except in the Table's own View, which is never shared. See Table.Work.
	work *int64
}

func (v *View) count(work int) {
	if v.work != nil {
		*v.work += int64(work)
	}
}

// rolesID identifies one state of all roles. Every change to a role gives the table a new one.
type rolesID struct{ _ byte }

// Revision returns the number that every change increments; an untouched table
// has 1.
func (v *View) Revision() uint64 { return v.revision }

// Enabled reports whether auth is on.
func (v *View) Enabled() bool { return v.enabledAt != 0 }

// EnabledAt is the revision at which auth was turned on; 0 while it is off. No two periods have the same revision,
// because turning auth off is a change.
func (v *View) EnabledAt() uint64 { return v.enabledAt }

// User returns a user, or nil. Shared: don't modify.
func (v *View) User(name string) *User {
	u, _ := v.users.Get(&User{Name: name})
	return u
}

// Role returns a role, or nil. Shared: don't modify.
func (v *View) Role(name string) *Role {
	r, _ := v.roles.Get(&Role{Name: name})
	return r
}

// Users is the number of users.
func (v *View) Users() int { return v.users.Len() }

// Roles is the number of roles.
func (v *View) Roles() int { return v.roles.Len() }

// AscendUsers visits the users by name until visit returns false.
func (v *View) AscendUsers(visit func(*User) bool) { v.users.Ascend(visit) }

// AscendRoles visits the roles by name until visit returns false.
func (v *View) AscendRoles(visit func(*Role) bool) { v.roles.Ascend(visit) }

// Has reports whether the user has a role.
func (u *User) Has(role string) bool {
	_, has := slices.BinarySearch(u.Roles, role)
	return has
}

// Login returns an error if auth is on and the caller has no name.
func (v *View) Login(c Caller) error {
	if v.Enabled() && c.Name == "" {
		return ErrUserEmpty
	}
	return nil
}

// Admin returns nil if the caller may administer: auth is off, or the caller
// has the role root. As in etcd the caller's revision doesn't matter, since an
// administrator's own changes would make it old.
func (v *View) Admin(c Caller) error {
	if !v.Enabled() {
		return nil
	}
	if c.Name == "" {
		return ErrUserEmpty
	}
	u := v.User(c.Name)
	switch {
	case u == nil:
		return ErrUserNotFound
	case !u.Has(Root):
		return ErrDenied
	}
	return nil
}

// Keys returns nil if the caller has access to all keys of [key, end).
func (v *View) Keys(c Caller, access Access, key, end []byte) error {
	if !v.Enabled() {
		return nil
	}
	if c.Revision == 0 {
		return ErrUserEmpty
	}
	if c.Revision < v.revision {
		return ErrOldRevision
	}
	u := v.User(c.Name)
	if u == nil {
		return ErrDenied
	}
	if u.Has(Root) || cover(v.grants(u, access), spanOf(key, end)) {
		return nil
	}
	return ErrDenied
}

const (
	// fewRoles is the number of roles up to which a check searches each of a user's roles.
	fewRoles = 16
	// fewSpans is the size up to which a role is merged with a user's other roles. Larger roles are searched
	// separately, because a copy for each of their users would take too much memory and time.
	fewSpans = 16
)

// grantCache holds a user's merged grants, for Read and for Write. Checks fill it from any goroutine.
type grantCache [2]atomic.Pointer[mergedGrants]

// mergedGrants is the result of View.grants for one state of the roles. It never changes.
type mergedGrants struct {
	rolesID *rolesID
	lists   []spans
}

// grants returns lists of spans whose union is the keys to which a user's roles give access. Shared: don't modify.
func (v *View) grants(u *User, access Access) []spans {
	if u.merged == nil {
		return v.roleGrants(u, access)
	}
	if m := u.merged[access].Load(); m != nil && m.rolesID == v.rolesID {
		v.count(len(m.lists))
		return m.lists
	}
	var lists []spans
	var small []span
	for _, l := range v.roleGrants(u, access) {
		if len(l) > fewSpans {
			lists = append(lists, l)
		} else {
			small = append(small, l...)
		}
	}
	v.count(len(u.Roles) + len(small))
	lists = append(lists, merge(small))
	u.merged[access].Store(&mergedGrants{v.rolesID, lists})
	return lists
}

// roleGrants returns the spans that each of a user's roles gives.
func (v *View) roleGrants(u *User, access Access) []spans {
	lists := make([]spans, 0, len(u.Roles))
	for _, name := range u.Roles {
		r := v.Role(name)
		switch {
		case r == nil:
		case access == Read:
			lists = append(lists, r.read)
		case access == Write:
			lists = append(lists, r.write)
		default:
			panic("auth: permission check requires read or write access")
		}
	}
	return lists
}
