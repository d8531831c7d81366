package auth

import (
	"fmt"
	"strings"

	"github.com/google/btree"

	"github.com/holdfast-db/holdfast/member/internal/statehash"
)

// Table is the users and roles of a replicated state. One goroutine, the apply
// actor, owns it; others read Views.
//
// Invariants:
//  1. It depends only on the changes applied, in their order.
//  2. Users' and roles' names are neither empty nor longer than NameBytesMax; a
//     user's roles are sorted, and all exist, except for root.
//  3. While auth is on, the user root exists and has the role root.
//  4. sum is the sum of the hashes of all rows.
//  5. shared is nil or equals the table.
type Table struct {
	View
	sum    uint64
	shared *View
}

const degree = 16

// NewTable returns an empty table with revision 1, as in etcd.
func NewTable() *Table {
	return &Table{View: View{
		revision: 1,
		work:     new(int64),
		users:    btree.NewG(degree, func(a, b *User) bool { return a.Name < b.Name }),
		roles:    btree.NewG(degree, func(a, b *Role) bool { return a.Name < b.Name }),
	}}
}

// Share returns the present state. It copies the table, in O(1), only if that
// has changed since the last call.
func (t *Table) Share() *View {
	if t.shared == nil {
		v := t.View
		v.users, v.roles, v.work = t.users.Clone(), t.roles.Clone(), nil
		t.shared = &v
	}
	return t.shared
}

// Work returns the number of users, roles and permissions that the table's changes and checks have examined, where
// that number has no small bound. It never decreases. Checks on the result of Share don't count.
func (t *Table) Work() int64 { return *t.work }

// Hash returns a hash of the whole table: equal tables have equal hashes.
func (t *Table) Hash() uint64 {
	return uint64(statehash.Sum(t.sum).Add(t.revision).Add(t.enabledAt).Add(uint64(t.users.Len())))
}

func (t *Table) setUser(u *User) {
	t.count(len(u.Roles))
	u.merged = nil
	if len(u.Roles) > fewRoles {
		u.merged = new(grantCache)
	}
	if old, had := t.users.ReplaceOrInsert(u); had {
		t.sum -= old.hash()
	}
	t.sum += u.hash()
}

func (t *Table) setRole(r *Role) {
	t.count(len(r.Permissions))
	r.index()
	t.rolesID = new(rolesID)
	if old, had := t.roles.ReplaceOrInsert(r); had {
		t.sum -= old.hash()
	}
	t.sum += r.hash()
}

// index computes the spans that the permissions cover.
func (r *Role) index() {
	size := 0
	for _, p := range r.Permissions {
		size += len(p.Key) + max(len(p.End), 1)
	}
	var text strings.Builder
	text.Grow(size)
	read, write := make([]span, 0, len(r.Permissions)), make([]span, 0, len(r.Permissions))
	for _, p := range r.Permissions {
		s := spanIn(&text, p.Key, p.End)
		if p.Access != Write {
			read = append(read, s)
		}
		if p.Access != Read {
			write = append(write, s)
		}
	}
	r.read, r.write = merge(read), merge(write)
}

// Restore makes a table from a snapshot, whose rows are in the order of their
// names. It checks the invariants; the caller compares hashes.
func Restore(revision, enabledAt uint64, roles []*Role, users []*User) (*Table, error) {
	t := NewTable()
	t.revision, t.enabledAt = revision, enabledAt
	if revision == 0 || enabledAt > revision {
		return nil, fmt.Errorf("auth: bad revision: %d, with auth enabled at %d", revision, enabledAt)
	}
	for i, r := range roles {
		if checkName(r.Name, ErrRoleEmpty) != nil || i > 0 && roles[i-1].Name >= r.Name || !r.valid() {
			return nil, fmt.Errorf("auth: bad role %q", r.Name)
		}
		t.setRole(r)
	}
	for i, u := range users {
		if checkName(u.Name, ErrUserEmpty) != nil || i > 0 && users[i-1].Name >= u.Name || !t.validUser(u) {
			return nil, fmt.Errorf("auth: bad user %q", u.Name)
		}
		t.setUser(u)
	}
	if err := t.checkRoot(); t.Enabled() && err != nil {
		return nil, err
	}
	return t, nil
}

// valid reports whether the permissions are valid and in order.
func (r *Role) valid() bool {
	for i, p := range r.Permissions {
		if p.check() != nil || i > 0 && string(r.Permissions[i-1].Key) > string(p.Key) {
			return false
		}
	}
	return true
}

// validUser reports whether a user's roles are in order and exist.
func (t *Table) validUser(u *User) bool {
	for i, name := range u.Roles {
		if name != Root && t.Role(name) == nil || i > 0 && u.Roles[i-1] >= name {
			return false
		}
	}
	return u.Since <= t.revision
}

// checkRoot returns an error unless the user root exists and has the role root, which enabling auth requires.
func (t *Table) checkRoot() error {
	u := t.User(Root)
	switch {
	case u == nil:
		return ErrRootUserNotExist
	case !u.Has(Root):
		return ErrRootRoleNotExist
	}
	return nil
}
