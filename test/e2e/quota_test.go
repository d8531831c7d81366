package e2e

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// startKeepingAlarms starts a cluster whose NOSPACE alarms stay until a client disarms them. etcd always does that, and
// ignores the variable.
func startKeepingAlarms(t *testing.T, binary string, members int, args ...string) *proc.Cluster {
	t.Helper()
	return proc.StartForTest(t, proc.Options{Binary: binary, Members: members, Args: args, Env: []string{"ETCD_NOSPACE_AUTO_DISARM_PERCENT=0"}})
}

// TestQuotaRefusesWritesUntilSpaceIsFreed uses a small quota as harnesses do, on Holdfast and on etcd. An empty store
// is below it. Overwriting one key reaches it; from then on requests that add data are refused, and others are not.
// Compaction, defragmentation and disarming free space again.
func TestQuotaRefusesWritesUntilSpaceIsFreed(t *testing.T) {
	t.Parallel()
	for name, binary := range map[string]string{"holdfast": serverBinary, "etcd": etcdBinary} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startKeepingAlarms(t, binary, 3, "--quota-backend-bytes=53248")
			cli := connect(t, c.Endpoints()...)
			lease := must(cli.Grant(patient(t), 3600))(t)
			fillQuota(t, cli, 4096, func(int) string { return "k" })
			for _, m := range c.Members {
				mustBeFull(t, m)
			}
			freeSpace(t, c, lease.ID)
		})
	}
}

// TestFullClusterRecoversByTheCommandOfStatus has the default settings, except for a small quota.
func TestFullClusterRecoversByTheCommandOfStatus(t *testing.T) {
	t.Parallel()
	needsHoldfast(t)
	c := startCluster(t, 3, "--quota-backend-bytes=1000000")
	first, third := c.Members[0], c.Members[2]
	cli, at := connect(t, first.ClientURL), " --endpoints="+first.ClientURL
	named := " --endpoints " + first.ClientURL
	for range 17 {
		must(cli.Put(patient(t), "k", strings.Repeat("x", 50_000)))(t)
	}
	catchUp(t, c.Members...)
	wantReport(t, "status"+at, 0, `notice for n., n., n.: 831.2 KiB of the 976.6 KiB quota is used \(85%\), of which 782.3 KiB is history; .*writes stop`,
		"→ discard the history: holdfast compaction --keep 0"+named)
	wantReport(t, "du"+at, 0, "holdfast compaction --keep 0"+named)
	wantReport(t, "doctor"+at, 1, "holdfast compaction --keep 0"+named)
	poll.Within(t, poll.Limit, func() error {
		return mismatch(string(must(first.Log())(t)), `"warn".*the data is near the quota.*"history-bytes":\d+.*writes stop.*holdfast compaction --keep 0`)
	})

	fillQuota(t, cli, 50_000, func(int) string { return "k" })
	awaitState(t, first, "n1", "full")
	wantReport(t, "status"+at, 69, "holdfast compaction --keep 0"+named+"\n +writes then resume")
	wantReport(t, "compaction --keep 0"+at, 0)
	retry(patient(t), t, func(ctx context.Context) error { return errorOf(cli.Put(ctx, "k", "v")) })

	// Nobody disarms the alarm of a member that is down.
	catchUp(t, third)
	fillQuota(t, connect(t, third.ClientURL), 50_000, func(int) string { return "k" })
	awaitState(t, first, "n3", "full")
	check(t, third.Kill())
	awaitState(t, first, "n1", "alarm")
	wantReport(t, "status"+at, 69, "holdfast compaction --keep 0"+named+"\n +then allow writes again: holdfast alarm disarm"+named)
	wantReport(t, "compaction --keep 0"+at, 0)
	wantReport(t, "status"+at, 69, "NOSPACE was raised for n3.*\n +→ the data fits: holdfast alarm disarm")
	wantReport(t, "alarm disarm"+at, 0)
	must(cli.Put(patient(t), "k", "v"))(t)
}

// TestTinyQuota: with a quota of 5,120 bytes, less than etcd's empty file, puts of new keys end in the same error.
func TestTinyQuota(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, "--quota-backend-bytes=5120")
	fillQuota(t, connect(t, c.Endpoints()...), 1024, func(i int) string { return fmt.Sprintf("k%d", i) })
}

// TestLeasesCountAgainstQuota: leases take memory, so they count.
func TestLeasesCountAgainstQuota(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, "--quota-backend-bytes=53248")
	cli := connect(t, c.Endpoints()...)
	granted := 0
	for ; ; granted++ {
		_, err := cli.Grant(patient(t), 3600)
		if err == nil && granted < 2000 {
			continue
		}
		if err == nil || err.Error() != rpctypes.ErrNoSpace.Error() {
			t.Fatalf("after %d leases: %v", granted, err)
		}
		break
	}
	if granted < 800 {
		t.Errorf("only %d leases fit into 53,248 bytes", granted)
	}
}

func fillQuota(t *testing.T, cli *clientv3.Client, bytes int, key func(i int) string) {
	t.Helper()
	value := strings.Repeat("x", bytes)
	for i, ctx := 0, patient(t); ; i++ {
		_, err := cli.Put(ctx, key(i), value)
		if err == nil {
			continue
		}
		if err.Error() != "etcdserver: mvcc: database space exceeded" {
			t.Fatalf("put %d: %v", i, err)
		}
		if i == 0 {
			t.Fatal("an empty store is full")
		}
		return
	}
}

// mustBeFull checks a member under the alarm NOSPACE.
func mustBeFull(t *testing.T, m *proc.Member) {
	t.Helper()
	cli := connect(t, m.ClientURL)
	ctx := patient(t)
	poll.Within(t, poll.Limit, func() error { // the alarm reaches a follower a little later
		if list := must(cli.AlarmList(ctx))(t); len(list.Alarms) == 0 || list.Alarms[0].Alarm != pb.AlarmType_NOSPACE {
			return fmt.Errorf("%s: alarms %v", m.Name, list)
		}
		return nil
	})
	status := must(cli.Status(ctx, m.ClientURL))(t)
	if status.DbSizeQuota != 53248 || status.DbSizeInUse <= 0 || status.DbSizeInUse > status.DbSize || !strings.Contains(fmt.Sprint(status.Errors), "NOSPACE") {
		t.Errorf("%s: %+v", m.Name, status)
	}
	nested := clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpPut("a", "")}, nil)
	for name, err := range map[string]error{
		"put":              errorOf(cli.Put(ctx, "a", "")),
		"grant":            errorOf(cli.Grant(ctx, 9)),
		"branch not taken": errorOf(cli.Txn(ctx).Else(clientv3.OpPut("a", "")).Commit()),
		"nested":           errorOf(cli.Txn(ctx).Then(nested).Commit()),
	} {
		if err == nil || err.Error() != "etcdserver: mvcc: database space exceeded" {
			t.Errorf("%s: %s: %v", m.Name, name, err)
		}
	}
	for name, err := range map[string]error{
		"get":         errorOf(cli.Get(ctx, "k")),
		"delete":      errorOf(cli.Delete(ctx, "a")),
		"txn of read": errorOf(cli.Txn(ctx).Then(clientv3.OpGet("k"), clientv3.OpDelete("a")).Commit()),
	} {
		if err != nil {
			t.Errorf("%s: %s: %v", m.Name, name, err)
		}
	}
	for path, code := range map[string]int{"/health": 503, "/health?exclude=NOSPACE": 200, "/readyz": 200} {
		if r := must(http.Get(m.ClientURL + path))(t); r.StatusCode != code {
			t.Errorf("%s%s: %d", m.Name, path, r.StatusCode)
		} else {
			r.Body.Close()
		}
	}
	r := must(http.Get(m.ClientURL + "/metrics"))(t)
	body := must(io.ReadAll(r.Body))(t)
	r.Body.Close()
	if !strings.Contains(string(body), "etcd_server_quota_backend_bytes 53248") {
		t.Errorf("%s: no quota in the metrics", m.Name)
	}
}

// freeSpace frees space in the way that etcd's manual describes.
func freeSpace(t *testing.T, c *proc.Cluster, lease clientv3.LeaseID) {
	t.Helper()
	cli := connect(t, c.Endpoints()...)
	ctx := patient(t)
	must(cli.Revoke(ctx, lease))(t)
	rev := must(cli.Get(ctx, "k"))(t).Header.Revision
	must(cli.Compact(ctx, rev, clientv3.WithCompactPhysical()))(t)
	for _, m := range c.Members {
		// A physical compaction waits only for the member that serves the request.
		retry(ctx, t, func(context.Context) error {
			must(cli.Defragment(ctx, m.ClientURL))(t)
			if s := must(cli.Status(ctx, m.ClientURL))(t); s.DbSize >= 53248 {
				return fmt.Errorf("%s: %d bytes after compaction and defragmentation", m.Name, s.DbSize)
			}
			return nil
		})
	}
	if _, err := cli.Put(ctx, "k", "small"); err == nil || err.Error() != "etcdserver: mvcc: database space exceeded" {
		t.Errorf("the alarm ended by itself: %v", err)
	}
	must(cli.AlarmDisarm(ctx, &clientv3.AlarmMember{}))(t)
	must(cli.Put(ctx, "k", "small"))(t)
	for _, m := range c.Members {
		if s := must(cli.Status(ctx, m.ClientURL))(t); s.DbSize >= 53248 {
			t.Errorf("%s: %d bytes after compaction and defragmentation", m.Name, s.DbSize)
		}
	}
}

func errorOf[V any](_ V, err error) error { return err }
