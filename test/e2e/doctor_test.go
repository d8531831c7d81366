package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/server/api/v3electionpb"
	"github.com/holdfast-db/holdfast/server/api/v3lockpb"
)

// TestDoctorAndSupport: the doctor finds nothing in a cluster that is well, and names the member that is down. What
// support packs has logs and metrics, and neither keys nor values nor passwords.
func TestDoctorAndSupport(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, "--log-level=debug")
	m, initial := c.Members[0], []string{}
	for _, m := range c.Members {
		initial = append(initial, m.Name+"="+m.PeerURL)
	}
	sendMarkedRequests(t, connect(t, m.ClientURL), "topsecretkey", "topsecretvalue")
	settings := []string{"--", "--name=" + m.Name, "--data-dir=" + m.DataDir, "--initial-advertise-peer-urls=" + m.PeerURL, "--listen-peer-urls=" + m.PeerURL,
		"--advertise-client-urls=" + m.ClientURL, "--listen-client-urls=" + m.ClientURL, "--initial-cluster=" + strings.Join(initial, ","), "--discovery-password=topsecretpassword"}
	out, err := holdfast(t, append([]string{"doctor"}, settings...)...)
	for _, line := range []string{"ok       settings", "ok       peer ports    all 3", "ok       member " + m.Name, "ok       versions"} {
		if !strings.Contains(out, line) {
			t.Errorf("no %q (%v):\n%s", line, err, out)
		}
	}
	if err := c.Members[2].Kill(); err != nil {
		t.Fatal(err)
	}
	out, err = holdfast(t, append([]string{"doctor"}, settings...)...)
	if exitCodeOf(err) != 1 || !strings.Contains(out, "problem  peer port     "+c.Members[2].PeerURL) || !strings.Contains(out, "problem  member "+c.Members[2].Name) {
		t.Errorf("with a member down: %v\n%s", err, out)
	}
	dir := t.TempDir()
	file := filepath.Join(dir, "support.tar.gz")
	if out, err := holdfast(t, append([]string{"support", "--file", file, "--log", m.LogPath}, settings...)...); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	text := string(must(exec.CommandContext(patient(t), "tar", "xzOf", file).Output())(t))
	for _, want := range []string{"problem  member", `"request content":"left out"`, `"range-end":"left out"`, "request failed",
		`"last-renewal":"`, `"keys":1,"key":"left out"`, "n1 – n2: round trip", "holdfast_build_info", "initial-cluster:", "0000000000000001.wal"} {
		if !strings.Contains(text, want) {
			t.Errorf("the file lacks %q", want)
		}
	}
	if log := string(must(m.Log())(t)); !strings.Contains(log, "topsecretkey") || strings.Contains(log, "topsecretvalue") {
		t.Error("the member's own log must have the keys, and no value")
	}
	if i := strings.Index(text, "topsecret"); i >= 0 {
		t.Errorf("the file tells a secret: %s", text[max(0, i-200):i+40])
	}
}

// TestDoctorAsksMemberForMemoryLimit: like systemd's MemoryMax, a flag that doctor doesn't get limits only the member.
// The member reports its limit even without a quorum.
func TestDoctorAsksMemberForMemoryLimit(t *testing.T) {
	t.Parallel()
	needsHoldfast(t)
	m := proc.NewForTest(t, proc.Options{Binary: serverBinary, Members: 3}).Members[0]
	check(t, m.Start("--memory-limit-bytes=536870912"))
	poll.Within(t, poll.Limit, func() error {
		cmd := exec.Command(serverBinary, "doctor", "--timeout=1s", "--", "--name="+m.Name, "--data-dir="+m.DataDir,
			"--advertise-client-urls="+m.ClientURL, "--listen-client-urls="+m.ClientURL)
		out, _ := cmd.CombinedOutput() // the exit code is 1
		if !regexp.MustCompile(`(?s)(notice|warning) +memory +512\S* MiB \(the running member's limit\).*member n1`).Match(out) {
			return fmt.Errorf("no finding about the member's limit before the cluster's findings:\n%s", out)
		}
		return nil
	})
}

// sendMarkedRequests sends every kind of request that has a key or a value. Some of them fail.
func sendMarkedRequests(t *testing.T, c *clientv3.Client, key, value string) {
	ctx, conn := patient(t), c.ActiveConnection()
	lease := must(c.Grant(ctx, 600))(t).ID
	equal := []clientv3.Cmp{clientv3.Compare(clientv3.Value(key), "=", value)}
	ops := []clientv3.Op{clientv3.OpPut(key, value, clientv3.WithLease(lease)), clientv3.OpGet(key, clientv3.WithPrefix()), clientv3.OpDelete(key + "2")}
	for _, op := range append(ops, clientv3.OpTxn(equal, []clientv3.Op{clientv3.OpTxn(equal, ops, ops)}, ops)) {
		must(c.Do(ctx, op))(t)
	}
	must(c.TimeToLive(ctx, lease, clientv3.WithAttachedKeys()))(t)
	<-c.Watch(ctx, key, clientv3.WithRev(1))
	_, putErr := c.Put(ctx, key, value, clientv3.WithLease(lease+1))
	_, streamErr := must(pb.NewKVClient(conn).RangeStream(ctx, &pb.RangeRequest{Key: []byte(key), Revision: 1e9}))(t).Recv()
	if putErr == nil || streamErr == nil {
		t.Fatal("requests didn't fail:", putErr, streamErr)
	}
	locks, elections, name := v3lockpb.NewLockClient(conn), v3electionpb.NewElectionClient(conn), []byte(key)
	held := must(locks.Lock(ctx, &v3lockpb.LockRequest{Name: name, Lease: int64(lease)}))(t)
	must(locks.Unlock(ctx, &v3lockpb.UnlockRequest{Key: held.Key}))(t)
	leader := must(elections.Campaign(ctx, &v3electionpb.CampaignRequest{Name: name, Lease: int64(lease), Value: []byte(value)}))(t).Leader
	must(elections.Proclaim(ctx, &v3electionpb.ProclaimRequest{Leader: leader, Value: []byte(value)}))(t)
	must(elections.Leader(ctx, &v3electionpb.LeaderRequest{Name: name}))(t)
	must(must(elections.Observe(ctx, &v3electionpb.LeaderRequest{Name: name}))(t).Recv())(t)
	must(elections.Resign(ctx, &v3electionpb.ResignRequest{Leader: leader}))(t)
	must(c.Revoke(ctx, lease))(t)
	must(c.UserAdd(ctx, "user", value))(t)
	must(c.RoleAdd(ctx, "role"))(t)
	must(c.RoleGrantPermission(ctx, "role", key, key+"z", clientv3.PermissionType(clientv3.PermRead)))(t)
	must(c.RoleRevokePermission(ctx, "role", key, key+"z"))(t)
}
