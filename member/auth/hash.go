package auth

import "github.com/holdfast-db/holdfast/member/internal/statehash"

// The hashes of users and of roles have different prefixes, so that a user and a role of one name differ.

func (u *User) hash() uint64 {
	h := statehash.Sum(1).AddString(u.Name).AddBytes(u.Hash).Add(u.Since)
	if u.NoPassword {
		h = h.Add(1)
	}
	for _, r := range u.Roles {
		h = h.AddString(r)
	}
	return uint64(h)
}

func (r *Role) hash() uint64 {
	h := statehash.Sum(2).AddString(r.Name)
	for _, p := range r.Permissions {
		h = h.Add(uint64(p.Access)).AddBytes(p.Key).AddBytes(p.End)
	}
	return uint64(h)
}
