package state

import (
	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/mvcc"
)

// Permit returns nil if user c has permission to run the command, and otherwise the error that Apply would return
// in the view's state. The required permissions are the same as in etcd:
//
//	put           WRITE on the key, and on every key of the lease that it names, since
//	              attaching a key to a lease requires the permission to revoke the lease;
//	              READ for prev_kv
//	range         READ
//	delete        WRITE; READ for prev_kv
//	txn           READ for comparisons, and the permissions for both branches
//	revoke        WRITE on every key of the lease
//	users, roles  the root role
//	others        none here: server/api checks them, or only members propose them
func (v *View) Permit(c auth.Caller, body Body) error {
	return permit(v.auth, v.leases, c, body)
}

// PermitKeys is like [View.Permit], but needs only the users and roles, and skips the checks on the keys attached
// to a lease. It may therefore accept a command that Apply rejects.
func PermitKeys(v *auth.View, c auth.Caller, body Body) error { return permit(v, nil, c, body) }

// PermitRange returns nil if user c may read the keys in [key, end), and otherwise a permission error. It is for
// range requests outside a transaction, which are not commands.
func (v *View) PermitRange(c auth.Caller, key, end []byte) error {
	return v.auth.Keys(c, auth.Read, key, end)
}

// PermitLease returns nil if a caller has access to every key of a lease.
func (v *View) PermitLease(c auth.Caller, access auth.Access, lease int64) error {
	return permitter{v.auth, v.leases, c}.lease(access, lease)
}

func permit(a *auth.View, leases *leaseTable, c auth.Caller, body Body) error {
	if !a.Enabled() {
		return nil
	}
	p := permitter{a, leases, c}
	switch b := body.(type) {
	case *mvcc.PutRequest:
		return p.put(b)
	case *mvcc.DeleteRangeRequest:
		return p.delete(b)
	case *mvcc.TxnRequest:
		if err := a.Login(c); err != nil { // even an empty transaction reveals the revision
			return err
		}
		return p.txn(b)
	case *LeaseRevokeRequest:
		if b.Expired { // proposed by the leader, not by a client
			return nil
		}
		if err := a.Login(c); err != nil {
			return err
		}
		return p.lease(auth.Write, b.ID)
	case auth.Change:
		return a.Admin(c)
	}
	return nil
}

// permitter checks one caller's permissions.
type permitter struct {
	auth   *auth.View
	leases *leaseTable // nil if leases are not checked
	caller auth.Caller
}

func (p permitter) keys(access auth.Access, key, end []byte) error {
	return p.auth.Keys(p.caller, access, key, end)
}

func (p permitter) put(b *mvcc.PutRequest) error {
	if err := p.keys(auth.Write, b.Key, nil); err != nil {
		return err
	}
	if b.Lease != 0 {
		if err := p.lease(auth.Write, b.Lease); err != nil {
			return err
		}
	}
	if b.PrevKV {
		return p.keys(auth.Read, b.Key, nil)
	}
	return nil
}

func (p permitter) delete(b *mvcc.DeleteRangeRequest) error {
	if err := p.keys(auth.Write, b.Key, b.End); err != nil {
		return err
	}
	if b.PrevKV {
		return p.keys(auth.Read, b.Key, b.End)
	}
	return nil
}

// lease returns an error unless the caller has the given access to every key attached to lease id. It returns nil
// if the lease has no keys or doesn't exist.
func (p permitter) lease(access auth.Access, id int64) error {
	if p.leases == nil || p.auth.Admin(p.caller) == nil {
		return nil
	}
	return p.auth.KeySet(p.caller, access, func(from string) (string, bool) { return p.leases.seekKey(id, from) })
}

func (p permitter) txn(t *mvcc.TxnRequest) error {
	for i := range t.Compare {
		if err := p.keys(auth.Read, t.Compare[i].Key, t.Compare[i].End); err != nil {
			return err
		}
	}
	for _, branch := range [...][]mvcc.Op{t.Success, t.Failure} {
		for i := range branch {
			if err := p.op(&branch[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

func (p permitter) op(op *mvcc.Op) error {
	switch {
	case op.Range != nil:
		return p.keys(auth.Read, op.Range.Key, op.Range.End)
	case op.Put != nil:
		return p.put(op.Put)
	case op.Delete != nil:
		return p.delete(op.Delete)
	case op.Txn != nil:
		return p.txn(op.Txn)
	}
	return nil
}
