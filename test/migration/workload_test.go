package migration

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// The workload uses few names, so that most requests find their objects.
var (
	prefixes = []string{"a/", "b/", "c/", "\xff\x00"}
	users    = []string{"ann", "bob", "cy"}
	roles    = []string{"r1", "r2", "r3"}
)

// legacy is the name of a user and a role with properties that only etcd 3.4 accepts.
const legacy = "legacy"

func password(user string) string {
	if user == legacy {
		return strings.Repeat("long", 24)
	}
	return "password of " + user
}

// enableAuth creates the root user and enables auth.
func (c *cluster) enableAuth() {
	c.etcdctl("user", "add", "root:"+password("root"))
	c.etcdctl("role", "add", "root")
	c.etcdctl("user", "grant-role", "root", "root")
	c.etcdctl("auth", "enable")
	c.auth = true
}

// addLegacyRows stores a long password, and permissions that grant nothing beside one that is valid. It returns the
// number of rows that an import must adjust.
func (c *cluster) addLegacyRows() (adjustments int) {
	t, ctx, client := c.t, patient(c.t), c.root(c.Members[0])
	defer client.Close()
	must(client.RoleAdd(ctx, legacy))(t)
	must(client.UserAdd(ctx, legacy, password(legacy)))(t)
	must(client.UserGrantRole(ctx, legacy, legacy))(t)
	ranges := [][2]string{{"a/", "a0"}, {"b/", "b/"}, {"c0", "c/"}, {"", "\x00"}, {"", "z"}}
	for _, r := range ranges {
		must(client.RoleGrantPermission(ctx, legacy, r[0], r[1], clientv3.PermissionType(authpb.Permission_READWRITE)))(t)
	}
	return len(ranges) - 1
}

// workload sends random requests. Equal seeds give equal requests to clusters with equal states.
type workload struct {
	*rand.Rand
	client *clientv3.Client
}

// work runs the workload of a stage. Every second stage leaves an alarm, which the next stage disarms.
func (c *cluster) work(stage int) {
	c.t.Helper()
	t, ctx := c.t, patient(c.t)
	c.etcdctl("alarm", "disarm")
	w := workload{rand.New(rand.NewPCG(*seed, uint64(stage))), c.root(c.Members[0])}
	defer w.client.Close()
	const requests = 150
	for i := range requests {
		var err error
		switch n := w.IntN(10); {
		case i == requests/3 || i == requests/2:
			err = w.compact(ctx)
		case n < 6:
			_, err = w.client.Do(ctx, w.write())
		case n < 7:
			err = w.changeLease(ctx)
		default:
			err = w.changeAuth(ctx)
		}
		if !isRefusal(err) {
			check(t, err)
		}
	}
	if stage%2 == 0 {
		member := must(w.client.MemberList(ctx))(t).Header.MemberId
		must(pb.NewMaintenanceClient(w.client.ActiveConnection()).Alarm(ctx,
			&pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: member, Alarm: pb.AlarmType_NOSPACE}))(t)
	}
}

// isRefusal reports whether a request failed only because of the objects that it names.
func isRefusal(err error) bool {
	for _, refusal := range []error{rpctypes.ErrLeaseNotFound, rpctypes.ErrLeaseExist, rpctypes.ErrDuplicateKey, rpctypes.ErrUserAlreadyExist,
		rpctypes.ErrUserNotFound, rpctypes.ErrRoleAlreadyExist, rpctypes.ErrRoleNotFound, rpctypes.ErrRoleNotGranted} {
		if errors.Is(rpctypes.Error(err), refusal) {
			return true
		}
	}
	return false
}

func (w workload) pick(from []string) string { return from[w.IntN(len(from))] }
func (w workload) key() string               { return w.pick(prefixes) + fmt.Sprint(w.IntN(6)) }
func (w workload) lease() clientv3.LeaseID   { return clientv3.LeaseID(1 + w.IntN(4)) }

func (w workload) write() clientv3.Op {
	value := strings.Repeat(fmt.Sprint(w.Uint32()), w.IntN(3)*w.IntN(300))
	switch w.IntN(12) {
	case 0:
		return clientv3.OpDelete(w.pick(prefixes), clientv3.WithPrefix())
	case 1:
		return clientv3.OpDelete(w.key())
	case 2, 3, 4:
		return clientv3.OpPut(w.key(), value, clientv3.WithLease(w.lease()))
	case 5, 6:
		return clientv3.OpTxn([]clientv3.Cmp{clientv3.Compare(clientv3.Version(w.key()), ">", w.IntN(3))},
			[]clientv3.Op{clientv3.OpPut(w.key(), value), clientv3.OpDelete(w.key()), clientv3.OpPut(w.key(), "")},
			[]clientv3.Op{clientv3.OpPut(w.key(), "else"), clientv3.OpPut(w.key(), value)})
	}
	return clientv3.OpPut(w.key(), value)
}

// compact compacts at a delete, which each version of etcd treats differently, or just before it.
func (w workload) compact(ctx context.Context) error {
	key := w.key()
	if _, err := w.client.Put(ctx, key, "compacted"); err != nil {
		return err
	}
	deleted, err := w.client.Delete(ctx, key)
	if err == nil {
		_, err = w.client.Compact(ctx, deleted.Header.Revision-w.Int64N(2), clientv3.WithCompactPhysical())
	}
	return err
}

func (w workload) changeLease(ctx context.Context) (err error) {
	if w.IntN(4) == 0 {
		_, err = w.client.Revoke(ctx, w.lease())
	} else {
		_, err = pb.NewLeaseClient(w.client.ActiveConnection()).LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: int64(w.lease()), TTL: 3600 + w.Int64N(3600)})
	}
	return err
}

func (w workload) changeAuth(ctx context.Context) (err error) {
	user, role, prefix := w.pick(users), w.pick(roles), w.pick(prefixes)
	switch n := w.IntN(24); {
	case n == 0:
		_, err = w.client.UserDelete(ctx, user)
	case n == 1:
		_, err = w.client.RoleDelete(ctx, role)
	case n == 2:
		_, err = w.client.UserRevokeRole(ctx, user, role)
	case n == 3:
		_, err = w.client.UserAddWithOptions(ctx, user, "", &clientv3.UserAddOptions{NoPassword: true})
	case n < 8:
		_, err = w.client.UserAdd(ctx, user, password(user))
	case n < 12:
		_, err = w.client.RoleAdd(ctx, role)
	case n < 17:
		_, err = w.client.UserGrantRole(ctx, user, role)
	default:
		// Each key has one end, because etcd duplicates a repeated permission if another has the same key.
		key, end := prefix, clientv3.GetPrefixRangeEnd(prefix)
		if kind := w.IntN(3); kind > 0 {
			key, end = prefix+[]string{"probe", "z"}[kind-1], []string{"", "\x00"}[kind-1]
		}
		_, err = w.client.RoleGrantPermission(ctx, role, key, end, clientv3.PermissionType(w.IntN(3)))
	}
	return err
}
