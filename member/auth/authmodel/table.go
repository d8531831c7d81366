// Package authmodel is a naive reference model of the table of users and roles. It uses maps, and
// evaluates permissions at every point where the result could change. The model shares the request
// and error types of package member/auth, but none of its code. The tests of member/auth and the
// simulator compare the real table with the model.
package authmodel

import (
	"bytes"
	"slices"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/mvcc/mvccmodel"
)

// Table is one state of users and roles. It never changes.
type Table struct {
	Revision  uint64
	EnabledAt uint64 // 0: off
	Users     map[string]User
	Roles     map[string][]Grant
}

// User is one user.
type User struct {
	Hash       string
	NoPassword bool
	Roles      map[string]bool
	Since      uint64 // the revision that made the user or changed the password
}

// Grant is a permission of a role.
type Grant struct {
	auth.Permission
	At uint64 // the revision that granted it last
}

// New returns a table without users and roles.
func New() *Table { return &Table{Revision: 1} }

// Enabled reports whether permissions count.
func (t *Table) Enabled() bool { return t.EnabledAt != 0 }

// IsRoot reports whether a user has the role root.
func (t *Table) IsRoot(name string) bool { return t.Users[name].Roles[auth.Root] }

// Covers reports whether the user's roles together cover every key of [key, end). An uncovered range can begin only at
// key or at the end of a permission, so Covers tests only those points.
func (t *Table) Covers(name string, access auth.Access, key, end []byte) bool {
	if t.IsRoot(name) {
		return true
	}
	var list []Grant
	for role := range t.Users[name].Roles {
		for _, g := range t.Roles[role] {
			if g.Access == access || g.Access == auth.ReadWrite {
				list = append(list, g)
			}
		}
	}
	points := [][]byte{key}
	for _, g := range list {
		stop := g.End
		if len(stop) == 0 {
			stop = append(bytes.Clone(g.Key), 0)
		}
		if !open(stop) && len(end) > 0 && bytes.Compare(stop, key) > 0 && (open(end) || bytes.Compare(stop, end) < 0) {
			points = append(points, stop)
		}
	}
	for _, point := range points {
		if !slices.ContainsFunc(list, func(g Grant) bool { return mvccmodel.InRange(point, g.Key, g.End) }) {
			return false
		}
	}
	return true
}

// open reports whether an end means: all keys from the beginning on.
func open(end []byte) bool { return len(end) == 1 && end[0] == 0 }

// May returns nil if the caller has access to all keys of [key, end).
func (t *Table) May(c auth.Caller, access auth.Access, key, end []byte) error {
	_, known := t.Users[c.Name]
	switch {
	case !t.Enabled():
		return nil
	case c.Revision == 0:
		return auth.ErrUserEmpty
	case c.Revision < t.Revision:
		return auth.ErrOldRevision
	case !known || !t.Covers(c.Name, access, key, end):
		return auth.ErrDenied
	}
	return nil
}
