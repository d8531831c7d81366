package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// TestBackupAndRestore backs a cluster up as cron does, and brings all of it back from the newest file.
func TestBackupAndRestore(t *testing.T) {
	t.Parallel()
	initial, dir := []string{}, filepath.Join(t.TempDir(), "backups")
	c := startCluster(t, 3)
	put := func(key string) { must(connect(t, c.Endpoints()...).Put(patient(t), key, "v"))(t) }
	backup := func(endpoints string) (string, error) {
		return holdfast(t, "backup", "--keep", "2", "--endpoints", endpoints, dir)
	}
	if out, err := backup(proc.UnusedAddress(t)); exitCodeOf(err) != 69 {
		t.Fatalf("without a cluster: %v\n%s", err, out)
	}
	var previous int64 // a backup's name has its time in seconds
	for _, key := range []string{"k1", "k2", "k3"} {
		put(key)
		poll.Until(t, "the next second", func() bool { return time.Now().Unix() > previous })
		if out, err := backup(proc.UnusedAddress(t) + "," + strings.Join(c.Endpoints(), ",")); err != nil || !strings.HasPrefix(out, "saved revision ") {
			t.Fatalf("%v\n%s", err, out)
		}
		previous = time.Now().Unix()
	}
	files := must(filepath.Glob(dir + "/holdfast-*.db"))(t)
	if len(files) != 2 {
		t.Fatalf("--keep 2 has left %q", files)
	}
	put("k4")
	for _, m := range c.Members {
		initial = append(initial, m.Name+"="+m.PeerURL)
	}
	restore := func(m *proc.Member) (string, error) {
		return holdfast(t, "restore", files[1], "--name="+m.Name, "--data-dir="+m.DataDir, "--initial-advertise-peer-urls="+m.PeerURL,
			"--initial-cluster="+strings.Join(initial, ","), "--initial-cluster-token=proc")
	}
	if out, err := restore(c.Members[0]); err == nil || !strings.Contains(out, "stop the member first") {
		t.Fatalf("while it runs: %v\n%s", err, out)
	}
	stopAll(t, c)
	for _, m := range c.Members {
		if out, err := restore(m); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		if _, err := os.Stat(m.DataDir + "/member/wal/before-recovery/1/super"); err != nil {
			t.Error(err)
		}
	}
	c.StartAllForTest(t)
	if got := countKeys(t, c); got != 3 {
		t.Errorf("%d keys, the backup has 3", got)
	}
	if revision := must(connect(t, c.Endpoints()...).Put(patient(t), "k5", "v"))(t).Header.Revision; revision < 1_000_000_000 {
		t.Errorf("revisions go on at %d", revision)
	}
	m := c.Members[2]
	if err := m.Kill(); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(m.DataDir); err != nil {
		t.Fatal(err)
	}
	if err := m.Start(); err != nil { // nobody types anything: the restored cluster takes the emptied member in
		t.Fatal(err)
	}
	awaitVoters(t, c, c.Members[0])
	if got := must(connect(t, m.ClientURL).Get(patient(t), "k5"))(t); got.Count != 1 {
		t.Error("the emptied member lacks a key")
	}
}

func TestBackupFollowerOutlivesTheReaderOfItsLog(t *testing.T) {
	t.Parallel()
	c, dir := startCluster(t, 1), t.TempDir()
	cmd := exec.Command(serverBinary, "backup", "--follow", dir, "--endpoints", c.Endpoints()[0])
	must(cmd.StdoutPipe())(t).Close()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer proc.Watch(cmd).WaitOrKill(time.Now())
	client := connect(t, c.Endpoints()...)
	poll.Until(t, "a journal after the base", func() bool {
		must(client.Put(patient(t), "k", "v"))(t)
		return len(must(filepath.Glob(filepath.Join(dir, "*.open")))(t)) > 0
	})
}
