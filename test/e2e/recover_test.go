package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// TestRecoverFromRollingBackup copies each member's directory in turn while the others write, and puts all three copies
// back. No quorum remembers what it promised, so nobody serves; the command that the log names makes a cluster of it.
func TestRecoverFromRollingBackup(t *testing.T) {
	t.Parallel()
	j := &joiner{t, startCluster(t, 3), nil}
	put := func(key string, through ...*proc.Member) {
		t.Helper()
		must(connect(t, through[0].ClientURL, through[1].ClientURL).Put(patient(t), key, "v"))(t)
	}
	m, backup := j.cluster.Members, t.TempDir()
	put("before", m...)
	for i := range m {
		catchUp(t, m[i])
		if err := m[i].Stop(poll.Limit); err != nil {
			t.Fatal(err)
		}
		copyDir(t, m[i].DataDir, fmt.Sprint(backup, "/", i))
		put(fmt.Sprint("while ", i, " was copied"), m[(i+1)%3], m[(i+2)%3])
		if err := m[i].Restart(patient(t)); err != nil {
			t.Fatal(err)
		}
		put(fmt.Sprint("after ", i), m...)
	}
	stopAll(t, j.cluster)
	for i := range m {
		if err := m[i].Wipe(); err != nil {
			t.Fatal(err)
		}
		copyDir(t, fmt.Sprint(backup, "/", i), m[i].DataDir)
	}
	for _, m := range m {
		j.start(m)
	}
	advised := map[*proc.Member]bool{}
	poll.Until(t, "two members to name the recover command", func() bool {
		for _, m := range m {
			exited := !m.Running()
			if strings.Contains(string(must(m.Log())(t)), "holdfast recover --help") {
				advised[m] = true
			}
			if exited {
				j.start(m)
			}
		}
		return len(advised) >= 2
	})
	stopAll(t, j.cluster)
	recoverCluster(t, j, furthest(t, m))
	got := must(connect(t, m[0].ClientURL).Get(patient(t), "", clientv3.WithPrefix(), clientv3.WithKeysOnly()))(t)
	if len(got.Kvs) < 5 || got.Header.Revision < 1_000_000_000 { // the last copy has all but the last two of seven keys
		t.Errorf("%d keys at revision %d", len(got.Kvs), got.Header.Revision)
	}
}

// TestRecoverFromOneDisk empties two of three members. They don't begin a new cluster in place of what the third one
// has, also if they are started again while it is down, and join the one that the command makes of its disk.
func TestRecoverFromOneDisk(t *testing.T) {
	t.Parallel()
	j := &joiner{t, startCluster(t, 3), nil}
	m := j.cluster.Members
	for i := range 20 {
		must(connect(t, m[0].ClientURL).Put(patient(t), fmt.Sprint("k", i), "v"))(t)
	}
	must(connect(t, m[0].ClientURL).Get(patient(t), "k"))(t)
	for _, m := range m[1:] {
		if err := m.Kill(); err != nil {
			t.Fatal(err)
		}
		if err := m.Wipe(); err != nil {
			t.Fatal(err)
		}
	}
	for _, m := range m[1:] {
		j.start(m)
	}
	for _, m := range m[1:] {
		j.expectLine(m, "holdfast recover --help")
	}
	stopAll(t, j.cluster)
	for _, m := range m[1:] {
		j.start(m)
	}
	for _, m := range m[1:] {
		j.expectLine(m, "holdfast recover --help") // the member waits for a quorum instead of bootstrapping
	}
	for _, m := range m[1:] {
		if _, err := connect(t, m.ClientURL).Get(timeout(t, time.Second), "k0"); err == nil {
			t.Errorf("%s serves without the data", m.Name)
		}
	}
	if out, err := holdfast(t, "recover", m[0].DataDir); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if err := m[0].Restart(patient(t)); err != nil {
		t.Fatal(err)
	}
	awaitVoters(t, j.cluster, m[0])
	if got := must(connect(t, m[2].ClientURL).Get(patient(t), "k", clientv3.WithPrefix()))(t); len(got.Kvs) != 20 {
		t.Errorf("%d keys of 20", len(got.Kvs))
	}
}

// TestEmptiedMajorityStartsWithSurvivor empties two of three members and starts all at the same moment, as after a power
// cut. The two can't tell yet that they had a cluster, and must not begin one before the third has had a chance to say so.
func TestEmptiedMajorityStartsWithSurvivor(t *testing.T) {
	t.Parallel()
	j := &joiner{t, startCluster(t, 3), nil}
	m := j.cluster.Members
	must(connect(t, m[0].ClientURL).Put(patient(t), "k", "v"))(t)
	killAfterSync(t, j.cluster, m[2])
	for _, m := range m[1:] {
		if err := m.Wipe(); err != nil {
			t.Fatal(err)
		}
	}
	for _, m := range m {
		j.start(m)
	}
	for _, m := range m[1:] {
		j.expectLine(m, "holdfast recover --help")
		if _, err := connect(t, m.ClientURL).Get(timeout(t, time.Second), "k"); err == nil {
			t.Errorf("%s serves without the data", m.Name)
		}
	}
}

// TestRecoverDamagedMember damages the log of a single member. Its last words name the command, which says what is missing
// and wants that to be accepted; and the commands that it prints lead back to the old data.
func TestRecoverDamagedMember(t *testing.T) {
	t.Parallel()
	j := &joiner{t, startCluster(t, 1), nil}
	m := j.cluster.Members[0]
	for i := range 60 {
		must(connect(t, m.ClientURL).Put(patient(t), fmt.Sprint("k", i), "v"))(t)
	}
	stopAll(t, j.cluster)
	f := must(os.OpenFile(m.WALDir()+"/0000000000000001.wal", os.O_RDWR, 0))(t)
	must(f.WriteAt(make([]byte, 16<<10), 100<<10))(t)
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	refused := func() {
		t.Helper()
		if code := j.exitCode(j.start(m)); code != 65 || !strings.Contains(m.LogTail(5), "holdfast recover") {
			t.Errorf("exit code %d: %s", code, m.LogTail(5))
		}
	}
	refused()
	if out, err := holdfast(t, "recover", m.DataDir); err == nil || !strings.Contains(out, "--accept-loss") {
		t.Fatalf("%v\n%s", err, out)
	}
	refused() // nothing has changed
	out, err := holdfast(t, "recover", "--accept-loss", m.DataDir)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if err := m.Restart(patient(t)); err != nil {
		t.Fatal(err)
	}
	if got := must(connect(t, m.ClientURL).Get(patient(t), "k", clientv3.WithPrefix()))(t); len(got.Kvs) == 0 || len(got.Kvs) == 60 {
		t.Errorf("%d keys of 60", len(got.Kvs))
	}
	stopAll(t, j.cluster)
	_, back, _ := strings.Cut(out, "to undo the recovery, stop all members and run\n")
	back = strings.Replace(back, "holdfast", serverBinary, 1)
	if out, err := exec.CommandContext(patient(t), "sh", "-ec", back).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", back, err, out)
	}
	refused()
}

// recoverCluster follows the steps of `holdfast recover --help`. One of the others is first started with its old data:
// it is refused, and both logs name the way.
func recoverCluster(t *testing.T, j *joiner, best *proc.Member) {
	t.Helper()
	out, err := holdfast(t, "recover", best.DataDir)
	if err != nil {
		if out, err = holdfast(t, "recover", "--accept-loss", best.DataDir); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	t.Logf("%s\n%s", best.Name, out)
	if err := best.Restart(patient(t)); err != nil {
		t.Fatal(err)
	}
	tried := false
	for _, m := range j.cluster.Members {
		if m == best {
			continue
		}
		if !tried {
			tried = true
			j.start(m)
			j.expectLine(m, "holdfast recover --set-aside")
			j.expectLine(best, "holdfast recover --set-aside")
			if m.Running() {
				if err := m.Kill(); err != nil {
					t.Fatal(err)
				}
			}
		}
		if out, err := holdfast(t, "recover", "--set-aside", m.DataDir); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		j.start(m)
	}
	awaitVoters(t, j.cluster, best)
}

// furthest plans on each disk and returns the one with the highest term, and of those the highest entry.
func furthest(t *testing.T, members []*proc.Member) (best *proc.Member) {
	t.Helper()
	var term, index int
	for _, m := range members {
		out, err := holdfast(t, "recover", "--plan", m.DataDir)
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		t.Logf("%s: %s", m.Name, out)
		var at, entry int
		if _, err := fmt.Sscanf(regexp.MustCompile(`^term \d+, entry \d+`).FindString(out), "term %d, entry %d", &at, &entry); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		if at > term || at == term && entry > index {
			best, term, index = m, at, entry
		}
	}
	return best
}

// awaitVoters waits until all three members vote: then the others go on without the one that was recovered.
func awaitVoters(t *testing.T, c *proc.Cluster, first *proc.Member) {
	t.Helper()
	var others []string
	for _, m := range c.Members {
		if err := m.WaitReady(patient(t)); err != nil {
			t.Fatal(err)
		}
		if m != first {
			others = append(others, m.ClientURL)
		}
	}
	poll.Within(t, poll.Limit, func() error {
		for _, m := range c.Members {
			awaitPage(t, m.ClientURL+"/readyz", 200, "ok") // a member becomes a voter once it has caught up
		}
		check(t, first.Kill())
		_, err := connect(t, others...).Put(timeout(t, 5*time.Second), "without the first", "v")
		check(t, first.Restart(patient(t)))
		return err
	})
}

func stopAll(t *testing.T, c *proc.Cluster) {
	t.Helper()
	if err := c.KillAll(); err != nil {
		t.Fatal(err)
	}
}

// killAfterSync kills three members when two of them have all acknowledged entries on disk, and have recorded those
// entries as committed. A member can apply an entry before it writes that entry, and it writes the commit index later
// still. The expendable member is killed first, so the next entry needs both other disks.
func killAfterSync(t *testing.T, c *proc.Cluster, expendable *proc.Member) {
	t.Helper()
	others := slices.DeleteFunc(slices.Clone(c.Members), func(m *proc.Member) bool { return m == expendable })
	catchUp(t, others...)
	check(t, expendable.Kill())
	catchUp(t, others...) // the client repeats a read while there is no leader
	must(connect(t, others[0].ClientURL).Delete(patient(t), "absent"))(t)
	stopAll(t, c)
}

func copyDir(t *testing.T, from, to string) {
	t.Helper()
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		t.Fatal(err)
	}
}

func holdfast(t *testing.T, args ...string) (string, error) {
	t.Helper()
	out, err := exec.CommandContext(patient(t), serverBinary, args...).CombinedOutput()
	return string(out), err
}
