package e2e

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// drill runs the steps of a recovery scenario, and fails the test on any error.
type drill struct{ t *testing.T }

func (o drill) do(errs ...error) {
	o.t.Helper()
	for _, err := range errs {
		if err != nil {
			o.t.Fatal(err)
		}
	}
}

func (o drill) put(m *proc.Member, value string) int64 {
	o.t.Helper()
	o.get(m) // the client repeats a read while there is no leader
	return must(connect(o.t, m.ClientURL).Put(patient(o.t), "k", value))(o.t).Header.Revision
}

func (o drill) get(m *proc.Member) string {
	o.t.Helper()
	for _, kv := range must(connect(o.t, m.ClientURL).Get(patient(o.t), "k"))(o.t).Kvs {
		return string(kv.Value)
	}
	return ""
}

func (o drill) expect(m *proc.Member, want string) {
	o.t.Helper()
	if got := o.get(m); got != want {
		o.t.Fatalf("%s has %q, want %q", m.Name, got, want)
	}
}

func (o drill) expectLogged(m *proc.Member, text string) {
	o.t.Helper()
	poll.Until(o.t, fmt.Sprintf("%q in the log of %s", text, m.Name), func() bool {
		return bytes.Contains(must(m.Log())(o.t), []byte(text))
	})
}

// expectWaiting waits for a reason code in the log, and checks that not even a serializable read succeeds.
func (o drill) expectWaiting(m *proc.Member, code string) {
	o.t.Helper()
	o.expectLogged(m, "["+code+"]")
	if _, err := connect(o.t, m.ClientURL).Get(timeout(o.t, time.Second), "k", clientv3.WithSerializable()); err == nil || !m.Running() {
		o.t.Fatalf("%s: running %t, read: %v", m.Name, m.Running(), err)
	}
}

func (o drill) run(args ...string) {
	o.t.Helper()
	if out, err := holdfast(o.t, args...); err != nil {
		o.t.Fatalf("%v: %v\n%s", args, err, out)
	}
}

// remount replaces a stopped member's data with the directory beside it.
func (o drill) remount(m *proc.Member) {
	o.do(os.RemoveAll(m.DataDir), os.Rename(m.DataDir+".volume", m.DataDir), m.Start())
}

func TestVolumesReturnToEmptyTwin(t *testing.T) {
	t.Parallel()
	o, c := drill{t}, startCluster(t, 3)
	o.put(c.Members[0], "real")
	killAfterSync(t, c, c.Members[2])
	for _, m := range c.Members {
		o.do(os.Rename(m.DataDir, m.DataDir+".volume"), m.Start())
	}
	for _, m := range c.Members {
		o.put(m, "twin")
	}
	o.do(c.Members[0].Kill())
	o.remount(c.Members[0])
	o.expectWaiting(c.Members[0], "other-lineage")
	o.put(c.Members[1], "one disk of another lineage stops no majority")
	o.do(c.Members[1].Kill())
	o.remount(c.Members[1])
	o.expect(c.Members[0], "real")
}

func TestConflictKeepsDataAndRaisesAlarm(t *testing.T) {
	t.Parallel()
	o, c := drill{t}, startCluster(t, 3)
	reverted, witness := c.Members[:2], c.Members[2]
	o.put(witness, "old")
	killAfterSync(t, c, witness)
	for _, m := range c.Members {
		copyDir(t, m.DataDir, m.DataDir+".volume")
		o.do(m.Start())
	}
	o.put(witness, "acknowledged")
	killAfterSync(t, c, reverted[0])
	for _, m := range reverted {
		o.remount(m)
	}
	o.expect(reverted[0], "old")
	o.do(witness.Start())
	o.expectWaiting(witness, "history-conflict")
	awaitAlarm(t, reverted[0])
	o.do(witness.Kill())
	o.put(reverted[0], "the alarm refuses no write")
	cli := connect(t, reverted[0].ClientURL)
	if list := must(cli.AlarmList(patient(t)))(t).Alarms; len(list) != 1 || list[0].Alarm != pb.AlarmType_CORRUPT {
		t.Fatalf("alarms: %v", list)
	}
	o.do(reverted[0].Kill(), reverted[1].Kill())
	o.run("recover", "--accept-loss", witness.DataDir)
	o.do(witness.Start())
	o.expect(witness, "acknowledged")
}

// The newest copy remembers a later start of both other members.
func TestRevertedDisksWaitForRecover(t *testing.T) {
	t.Parallel()
	o, c := drill{t}, startCluster(t, 3)
	o.put(c.Members[0], "old")
	killAfterSync(t, c, c.Members[0])
	for _, m := range c.Members {
		copyDir(t, m.DataDir, m.DataDir+".volume")
	}
	o.do(c.StartAll())
	newest := c.Members[0]
	for _, m := range c.Members {
		o.put(m, "kept")
	}
	o.do(newest.Stop(poll.Limit), os.RemoveAll(newest.DataDir+".volume"))
	copyDir(t, newest.DataDir, newest.DataDir+".volume")
	lost := o.put(c.Members[1], "lost")
	o.do(c.KillAll())
	o.remount(newest)
	o.remount(c.Members[1])
	o.expectLogged(c.Members[1], "rolled back") // otherwise the older disks may form a quorum
	o.remount(c.Members[2])
	for _, m := range c.Members {
		o.expectLogged(m, "holdfast recover --accept-loss")
	}
	if out, _ := holdfast(t, "status", "--endpoints", newest.ClientURL); !strings.Contains(out, "--accept-loss") {
		t.Errorf("holdfast status:\n%s", out)
	}
	o.do(c.KillAll())
	o.run("recover", "--accept-loss", newest.DataDir)
	o.do(newest.Start())
	o.expect(newest, "kept")
	for _, m := range c.Members[1:] {
		o.run("recover", "--set-aside", m.DataDir)
		o.do(m.Start())
		o.expect(m, "kept")
	}
	if r := <-connect(t, newest.ClientURL).Watch(patient(t), "k", clientv3.WithRev(lost+1)); r.CompactRevision <= lost {
		t.Errorf("a watch that has seen revision %d continues: %+v", lost, r)
	}
	o.run("salvage", c.Members[1].DataDir+"/member/before-recovery/1", t.TempDir()+"/old.db")
}

// The others are down while the emptied member listens for them.
func TestEmptiedFounderYieldsToItsCluster(t *testing.T) {
	t.Parallel()
	o, c := drill{t}, startCluster(t, 3)
	m := c.Members[0]
	alone := "--initial-cluster=" + m.Name + "=" + m.PeerURL
	o.put(m, "real")
	killAfterSync(t, c, m)
	o.do(m.Wipe(), m.Restart(patient(t), alone), c.StartAll())
	o.expectWaiting(m, "superseded")
	o.do(c.KillAll(), m.Start(alone))
	o.expectWaiting(m, "superseded")
	o.do(m.Kill(), c.Members[1].Start(), c.Members[2].Start())
	o.run("recover", "--set-aside", m.DataDir)
	o.do(m.Start(alone))
	o.expect(m, "real")
}

// The second backup is of a restored cluster, whose revisions are clock readings already.
func TestRepeatedRestoreNeverRepeatsRevisions(t *testing.T) {
	t.Parallel()
	o, m := drill{t}, startCluster(t, 1).Members[0]
	seen := o.put(m, "v")
	o.do(m.Kill())
	for range 2 {
		backup := t.TempDir() + "/backup.db"
		o.run("salvage", m.DataDir, backup)
		for range 2 {
			o.run("restore", backup, "--name", m.Name, "--data-dir", m.DataDir, "--initial-advertise-peer-urls", m.PeerURL)
			o.do(m.Start())
			now := o.put(m, "v")
			if r := <-connect(t, m.ClientURL).Watch(patient(t), "k", clientv3.WithRev(seen+1)); r.CompactRevision <= seen {
				t.Fatalf("a watch that has seen revision %d isn't told of the restore, at revision %d", seen, now)
			}
			seen = now
			o.do(m.Kill())
		}
	}
}
