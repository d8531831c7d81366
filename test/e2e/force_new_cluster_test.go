package e2e

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// TestForceNewCluster kills three members and gives up two of them. The third becomes a cluster of its own with all
// writes that it acknowledged, and gets two new members. etcd does the same, but may lose the last put.
func TestForceNewCluster(t *testing.T) {
	t.Parallel()
	for name, binary := range map[string]string{"holdfast": serverBinary, "etcd": etcdBinary} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startBinary(t, binary, 3)
			cli := connect(t, c.Endpoints()...)
			lease := must(cli.Grant(patient(t), 3600))(t).ID
			for i := range 200 {
				must(cli.Put(patient(t), fmt.Sprintf("k%03d", i), fmt.Sprint(i), clientv3.WithLease(lease)))(t)
			}
			survivor := c.Members[2]
			want := must(connect(t, survivor.ClientURL).Get(patient(t), "k", clientv3.WithPrefix()))(t)
			// An entry behind those keys brings the commit index, which covers them, to the survivor's disk.
			must(cli.Put(patient(t), "behind", "1"))(t)
			must(connect(t, survivor.ClientURL).Get(patient(t), "behind"))(t)
			// With one of the others down, the survivor is one of the two members that acknowledge the last put.
			if err := c.Members[0].Kill(); err != nil {
				t.Fatal(err)
			}
			must(connect(t, survivor.ClientURL).Get(patient(t), "behind"))(t) // the client retries while there is no leader
			must(connect(t, survivor.ClientURL).Put(patient(t), "last", "1"))(t)
			if err := c.KillAll(); err != nil {
				t.Fatal(err)
			}
			if err := survivor.Restart(patient(t), "--force-new-cluster"); err != nil {
				t.Fatal(err)
			}
			mustBeAlone(t, survivor, want, lease)
			// The survivor may not know that the last put was committed. etcd drops entries that it doesn't know to be
			// committed.
			if got := must(connect(t, survivor.ClientURL).Get(patient(t), "last"))(t); len(got.Kvs) != 1 && name == "holdfast" {
				t.Error("the last acknowledged put is lost")
			}
			if name == "holdfast" {
				seen := want.Header.Revision
				if r := <-connect(t, survivor.ClientURL).Watch(patient(t), "", clientv3.WithPrefix(), clientv3.WithRev(seen+1)); r.CompactRevision <= seen {
					t.Errorf("a watch that has seen revision %d continues: %+v", seen, r)
				}
			}
			if err := survivor.Kill(); err != nil { // the flag is needed once only
				t.Fatal(err)
			}
			if err := survivor.Restart(patient(t)); err != nil {
				t.Fatal(err)
			}
			mustBeAlone(t, survivor, want, lease)
			addOthersAgain(t, c, survivor)
		})
	}
}

func mustBeAlone(t *testing.T, m *proc.Member, want *clientv3.GetResponse, lease clientv3.LeaseID) {
	t.Helper()
	cli := connect(t, m.ClientURL)
	ctx := patient(t)
	list := must(cli.MemberList(ctx))(t)
	if len(list.Members) != 1 || list.Members[0].ID != list.Header.MemberId || list.Members[0].IsLearner {
		t.Errorf("members: %v", list.Members)
	}
	got := must(cli.Get(ctx, "k", clientv3.WithPrefix()))(t)
	if got.Header.ClusterId != want.Header.ClusterId || got.Header.MemberId != want.Header.MemberId || got.Header.Revision < want.Header.Revision {
		t.Errorf("header %v, it was %v", got.Header, want.Header)
	}
	if fmt.Sprint(got.Kvs) != fmt.Sprint(want.Kvs) {
		t.Errorf("%d keys, want %d", len(got.Kvs), len(want.Kvs))
	}
	if ttl := must(cli.TimeToLive(ctx, lease, clientv3.WithAttachedKeys()))(t); ttl.TTL <= 0 || len(ttl.Keys) != len(want.Kvs) {
		t.Errorf("lease: %v", ttl)
	}
	must(cli.Put(ctx, "alone", m.Name))(t)
}

// addOthersAgain adds the two lost members again, without data, and then kills the survivor; the other two go on.
func addOthersAgain(t *testing.T, c *proc.Cluster, survivor *proc.Member) {
	t.Helper()
	initial := []string{survivor.Name + "=" + survivor.PeerURL}
	for _, m := range c.Members[:2] {
		if err := m.Wipe(); err != nil {
			t.Fatal(err)
		}
		addMember(t, connect(t, survivor.ClientURL), m)
		initial = append(initial, m.Name+"="+m.PeerURL)
		if err := m.Restart(patient(t), "--initial-cluster-state=existing", "--initial-cluster="+strings.Join(initial, ",")); err != nil {
			t.Fatal(err)
		}
	}
	for _, m := range c.Members[:2] {
		awaitPage(t, m.ClientURL+"/readyz", 200, "ok") // a voter that was added counts once it has caught up
	}
	if err := survivor.Kill(); err != nil {
		t.Fatal(err)
	}
	cli := connect(t, c.Members[0].ClientURL, c.Members[1].ClientURL)
	must(cli.Get(patient(t), "k"))(t) // the client retries while there is no leader
	must(cli.Put(patient(t), "later", "1"))(t)
	if got := must(cli.Get(patient(t), "alone"))(t); len(got.Kvs) != 1 {
		t.Errorf("%v", got)
	}
}

// TestForceNewClusterRefusesOldMembers: a member that was given up starts again with its old data. The new cluster
// refuses it, and it waits with its data. The cluster of one is not disturbed.
func TestForceNewClusterRefusesOldMembers(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	must(connect(t, c.Endpoints()...).Put(patient(t), "k", "v"))(t)
	killAfterSync(t, c, c.Members[2])
	survivor, old := c.Members[0], c.Members[1]
	if err := survivor.Restart(patient(t), "--force-new-cluster"); err != nil {
		t.Fatal(err)
	}
	if err := old.Start(); err != nil {
		t.Fatal(err)
	}
	drill{t}.expectWaiting(old, "other-lineage")
	if !strings.Contains(string(must(survivor.Log())(t)), "--force-new-cluster: this member is now the only member of its cluster") {
		t.Error("the log doesn't mention the flag")
	}
	must(connect(t, survivor.ClientURL).Put(patient(t), "k", "v"))(t)
}

// TestForceNewClusterBesideMajority starts one member with --force-new-cluster while the other two go on: with the disk
// that it had, and with an older copy. The start is refused, and they don't notice.
func TestForceNewClusterBesideMajority(t *testing.T) {
	t.Parallel()
	for _, old := range []bool{false, true} {
		t.Run(fmt.Sprint("older copy ", old), func(t *testing.T) {
			t.Parallel()
			c := startCluster(t, 3)
			m, others := c.Members[0], connect(t, c.Endpoints()[1:]...)
			put := func() {
				t.Helper()
				must(others.Put(patient(t), "k", "v"))(t)
			}
			put()
			if err := m.Kill(); err != nil {
				t.Fatal(err)
			}
			if old {
				copied := t.TempDir() + "/copy"
				copyDir(t, m.DataDir, copied)
				if err := m.Restart(patient(t)); err != nil {
					t.Fatal(err)
				}
				put()
				if err := m.Kill(); err != nil {
					t.Fatal(err)
				}
				if err := m.Wipe(); err != nil {
					t.Fatal(err)
				}
				copyDir(t, copied, m.DataDir)
			}
			put()
			if err := m.Start("--force-new-cluster"); err != nil {
				t.Fatal(err)
			}
			poll.Until(t, "the start to be refused", func() bool {
				exited := !m.Running()
				put() // during the start, and once after the exit
				return exited
			})
			for _, other := range c.Members[1:] {
				if !other.Running() {
					t.Errorf("%s has ended:\n%s", other.Name, other.LogTail(5))
				}
			}
			if tail := m.LogTail(5); !strings.Contains(tail, "the other members have a quorum") {
				t.Errorf("the start wasn't refused:\n%s", tail)
			}
		})
	}
}

// TestFailoversOfFencingAgent: the survivor of two members is forced twice in a row, and its peer joins again each time.
// A restart with the same ID keeps that peer.
func TestFailoversOfFencingAgent(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 2)
	survivor, peer := c.Members[0], c.Members[1]
	for _, id := range []string{"first", "second"} {
		must(connect(t, survivor.ClientURL).Put(patient(t), "k", id))(t)
		if err := errors.Join(c.KillAll(), peer.Wipe()); err != nil {
			t.Fatal(err)
		}
		if err := survivor.Restart(patient(t), "--force-failover-id="+id); err != nil {
			t.Fatal(err)
		}
		cli := connect(t, survivor.ClientURL)
		if got := must(cli.Get(patient(t), "k"))(t); len(got.Kvs) != 1 || string(got.Kvs[0].Value) != id {
			t.Fatalf("after the %s failover: %v", id, got.Kvs)
		}
		addMember(t, cli, peer)
		if err := peer.Restart(patient(t), "--initial-cluster-state=existing"); err != nil {
			t.Fatal(err)
		}
		awaitPage(t, peer.ClientURL+"/readyz", 200, "ok")
	}
	restartGracefully(t, survivor, "--force-failover-id=second")
	if list := must(connect(t, survivor.ClientURL).MemberList(patient(t)))(t); len(list.Members) != 2 {
		t.Errorf("a repeated ID leaves the members %v", list.Members)
	}
}

func TestFailoverIDBesideMajority(t *testing.T) {
	t.Parallel()
	m := startCluster(t, 3).Members[0]
	if err := errors.Join(m.Kill(), m.Start("--force-failover-id=first")); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the start to be refused", func() bool { return !m.Running() })
	if tail := m.LogTail(5); !strings.Contains(tail, "--force-failover-id: refused because the other members have a quorum") {
		t.Errorf("the start wasn't refused:\n%s", tail)
	}
}
