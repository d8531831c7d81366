package compat

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// The passwords in the data.
var passwords = map[string]string{"root": "root-password", "alice": "alice-password", "bob": "bob-password"}

// fill gives a new member something of everything that is stored: a history with a compaction, values that were deleted,
// empty or binary, leases, transactions, an alarm, users and roles. It calls midway after the first keys and leases.
func fill(t *testing.T, member *proc.Member, midway func(*clientv3.Client)) {
	c, ctx := connect(t, member.ClientURL, "", ""), t.Context()
	do := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for i := range 30 {
		do(c.Put(ctx, fmt.Sprintf("keys/%02d", i), fmt.Sprintf("value %d", i)))
	}
	do(c.Put(ctx, "empty", ""))
	do(c.Put(ctx, "binary\x00\xff", "\x00\x01\xfe\xff"))
	do(c.Grant(ctx, 800_000_000))
	for i := int64(1); i <= 2; i++ { // ids are given so that the list can name them
		do(pb.NewLeaseClient(c.ActiveConnection()).LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: 1000 + i, TTL: 900_000_000 + i}))
		do(c.Put(ctx, fmt.Sprintf("leased/%d", i), "until the lease ends", clientv3.WithLease(clientv3.LeaseID(1000+i))))
	}
	do(c.Delete(ctx, "keys/03"))
	midway(c)

	for i := range 5 { // two versions of some keys, above the compaction
		do(c.Put(ctx, fmt.Sprintf("keys/%02d", i), "changed"))
	}
	compacted, err := c.Put(ctx, "keys/00", "before the compaction")
	do(nil, err)
	do(c.Compact(ctx, compacted.Header.Revision, clientv3.WithCompactPhysical()))
	do(c.Put(ctx, "keys/00", "after the compaction"))
	do(c.Delete(ctx, "keys/1", clientv3.WithPrefix()))
	do(c.Put(ctx, "keys/10", "there again"))
	do(c.Txn(ctx).If(clientv3.Compare(clientv3.Value("keys/01"), "=", "changed")).
		Then(clientv3.OpPut("txn/a", "1"), clientv3.OpPut("txn/b", "2"), clientv3.OpDelete("keys/02")).
		Else(clientv3.OpPut("txn/c", "3")).Commit())
	do(c.Revoke(ctx, 1002))
	addUsers(t, ctx, c)
	members, err := c.MemberList(ctx)
	do(nil, err)
	do(pb.NewMaintenanceClient(c.ActiveConnection()).Alarm(ctx, &pb.AlarmRequest{
		Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_NOSPACE, MemberID: members.Members[0].ID,
	}))
	do(c.AuthEnable(ctx))
}

// growLog writes zeros until the member has cut its log behind the older of two snapshots.
func growLog(t *testing.T, c *clientv3.Client, dir string) {
	t.Helper()
	zeros := string(make([]byte, 1<<20))
	for range 1000 {
		if _, err := c.Put(t.Context(), "large", zeros); err != nil {
			t.Fatal(err)
		}
		snapshots, _ := filepath.Glob(filepath.Join(dir, "member", "snap", "*.snap"))
		first, _ := filepath.Glob(filepath.Join(dir, "member", "wal", "0000000000000001.wal"))
		if len(snapshots) == 2 && len(first) == 0 {
			if _, err := c.Delete(t.Context(), "large"); err != nil {
				t.Fatal(err)
			}
			return
		}
	}
	t.Fatal("the log was never cut")
}

func addUsers(t *testing.T, ctx context.Context, c *clientv3.Client) {
	t.Helper()
	do := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	do(c.RoleAdd(ctx, "root"))
	do(c.RoleAdd(ctx, "app"))
	do(c.RoleAdd(ctx, "reader"))
	do(c.RoleGrantPermission(ctx, "app", "keys/", clientv3.GetPrefixRangeEnd("keys/"), clientv3.PermissionType(clientv3.PermReadWrite)))
	do(c.RoleGrantPermission(ctx, "app", "txn/a", "", clientv3.PermissionType(clientv3.PermWrite)))
	do(c.RoleGrantPermission(ctx, "reader", "\x00", "\x00", clientv3.PermissionType(clientv3.PermRead)))
	for _, name := range slices.Sorted(maps.Keys(passwords)) {
		do(c.UserAdd(ctx, name, passwords[name]))
	}
	do(c.UserAddWithOptions(ctx, "certificate", "", &clientv3.UserAddOptions{NoPassword: true}))
	do(c.UserGrantRole(ctx, "root", "root"))
	do(c.UserGrantRole(ctx, "alice", "app"))
	do(c.UserGrantRole(ctx, "bob", "app"))
	do(c.UserGrantRole(ctx, "bob", "reader"))
}
