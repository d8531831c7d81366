package console

import (
	"context"
	"encoding/json"
	"slices"

	"go.etcd.io/etcd/api/v3/authpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// access holds the key ranges that the user's roles permit. The server refuses a whole range if any part of the range
// is not permitted, so the console reads only the permitted parts. The server alone enforces permissions.
type access struct {
	read, write spans
	hidden      bool // the user is restricted, but the roles are unknown; read and write then hold all keys
}

var allKeys = spans{{}}

// readAccess asks for the user's roles, which every user may do.
func readAccess(ctx context.Context, c *clientv3.Client, user string) (*access, error) {
	// The server checks the permissions of both branches. Without a condition, it never runs this branch.
	_, err := c.Txn(ctx).Else(clientv3.OpGet("\x00", clientv3.WithFromKey(), clientv3.WithCountOnly())).Commit()
	restricted := denied(err)
	if err != nil && !restricted {
		return nil, err
	}
	unknown := &access{allKeys, allKeys, restricted}
	if user == "" {
		return unknown, nil
	}
	account, err := c.UserGet(ctx, user)
	if unanswered(err) {
		return nil, err
	} else if err != nil || slices.Contains(account.Roles, "root") {
		return unknown, nil
	}
	a, err := accessOfRoles(ctx, c, account.Roles)
	if err != nil || restricted {
		return a, err
	}
	if auth, err := c.AuthStatus(ctx); err == nil && !auth.Enabled { // the roles have no effect
		return unknown, nil
	}
	a.read = allKeys
	return a, nil
}

func accessOfRoles(ctx context.Context, c *clientv3.Client, roles []string) (*access, error) {
	var read, write []span
	for _, name := range roles {
		role, err := c.RoleGet(ctx, name)
		if is(err, rpctypes.ErrRoleNotFound) {
			continue
		} else if err != nil {
			return nil, err
		}
		for _, p := range role.Perm {
			if p.PermType != authpb.Permission_WRITE {
				read = append(read, spanOf(p))
			}
			if p.PermType != authpb.Permission_READ {
				write = append(write, spanOf(p))
			}
		}
	}
	return &access{read: union(read), write: union(write)}, nil
}

func spanOf(p *authpb.Permission) span {
	s := span{key(p.Key), key(p.RangeEnd)}
	if s.to == "" {
		return only(s.from)
	}
	if s.from == "\x00" { // the first possible key
		s.from = ""
	}
	if s.to == "\x00" {
		s.to = ""
	}
	return s
}

// MarshalJSON describes the permissions for the page.
func (a *access) MarshalJSON() ([]byte, error) {
	describe := func(set spans) []string {
		texts := []string{}
		for _, s := range set {
			texts = append(texts, s.String())
		}
		return texts
	}
	return json.Marshal(map[string]any{
		"restricted": a.hidden || !a.read.covers(span{}) || !a.write.covers(span{}),
		"hidden":     a.hidden, "read": describe(a.read), "write": describe(a.write),
	})
}

// mayRead returns an error unless the user may read all of s.
func (a *access) mayRead(s span) error {
	if !a.read.covers(s) {
		return failf(kindDenied, "Not permitted: this user may not read %s.", s.whole())
	}
	return nil
}

// mayChange returns an error unless the user may read and write all of s. A compare-and-swap needs both.
func (a *access) mayChange(s span) error {
	if !a.write.covers(s) {
		return failf(kindDenied, "Not permitted: this user may not change %s.", s.whole())
	}
	return a.mayRead(s)
}

// rights say what the user may do with the keys of a folder.
type rights struct {
	ReadAll    bool `json:"read_all"`
	ChangeSome bool `json:"change_some"`
	ChangeAll  bool `json:"change_all"`
}

// folderRights tells the page which actions to offer for the prefix q.Key.
func folderRights(_ context.Context, c *session, q *request) (any, error) {
	folder := under(q.Key)
	readable := func(s span) bool { return len(c.read.within(s)) > 0 }
	return rights{c.read.covers(folder), slices.ContainsFunc(c.write.within(folder), readable), c.mayChange(folder) == nil}, nil
}

// readable returns the parts of s that the user may read, or an error if there is none.
func (a *access) readable(s span) (spans, error) {
	parts := a.read.within(s)
	if len(parts) > 0 {
		return parts, nil
	} else if s == (span{}) {
		return nil, failf(kindDenied, "Not permitted: this user may not read any key.")
	}
	return nil, failf(kindDenied, "Not permitted: this user may not read any key in %s.", s)
}

// whole names the span in a sentence about a permission that may cover a part of it.
func (s span) whole() string {
	if s == only(s.from) || s == (span{}) {
		return s.String()
	}
	return "all of " + s.String()
}
