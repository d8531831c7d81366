package compat

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/server/offline/interchange"
)

// TestRaisedFormat upgrades a cluster of the last release, rolls it back, upgrades it and raises its format, all under
// load, and with a kill in place of each stop. The last release must then be refused, and must damage nothing.
func TestRaisedFormat(t *testing.T) {
	t.Parallel()
	cluster := startReleasedCluster(t)
	lineage := awaitLineage(t, cluster.Members, "")
	finish := keepWriting(t, cluster, "load")
	last := cluster.Members[2]
	for _, binary := range []string{serverBinary, releasedBinary(t), serverBinary} {
		for _, m := range cluster.Members {
			if m == last && binary == serverBinary {
				awaitOutput(t, cluster, "n3 reads only format 1", "format", "raise", "--yes")
			}
			must(t, m.Kill())
			m.SetBinary(binary)
			start(t, m)
			wantEqualHashes(t, cluster.Members, "")
		}
	}
	must(t, last.Kill())
	awaitOutput(t, cluster, "n3 doesn't respond", "format", "raise", "--yes")
	beforeRaise := filepath.Join(t.TempDir(), "before-raise.tar.zst")
	must(t, pack(last.DataDir, beforeRaise))
	start(t, last)
	awaitOutput(t, cluster, "holdfast format raise", "status")
	awaitOutput(t, cluster, "add --yes", "format", "raise")
	awaitOutput(t, cluster, "has format 1", "format")

	awaitOutput(t, cluster, "has format 2", "format", "raise", "--yes")
	must(t, cluster.KillAll())
	refusals := 0
	for _, m := range cluster.Members {
		if releaseRefusesData(t, m) {
			refusals++
		}
	}
	if refusals < 2 { // the third disk may lack the raise
		t.Fatalf("the last release has refused %d directories, but a quorum had stored the raise", refusals)
	}
	cluster.StartAllForTest(t)
	awaitOutput(t, cluster, "already has format 2", "format", "raise")

	must(t, last.Kill())
	must(t, last.Wipe())
	must(t, unpack(beforeRaise, last.DataDir))
	wantRefusedByPeers(t, cluster, last)
	must(t, last.Wipe())
	wantRefusedByPeers(t, cluster, last)
	start(t, last)
	makeLeader(t, cluster, last)
	wantEqualHashes(t, cluster.Members, "")
	wantIntact(t, cluster, lineage, "load", finish())
}

// awaitOutput repeats a client command until its output contains the words, whatever the exit code.
func awaitOutput(t *testing.T, cluster *proc.Cluster, words string, args ...string) {
	t.Helper()
	poll.Within(t, poll.Limit, func() error {
		out, err := command([]string{"HOLDFAST_ENDPOINTS=" + strings.Join(cluster.Endpoints(), ",")}, args...).CombinedOutput()
		if !strings.Contains(string(out), words) {
			return fmt.Errorf("%q doesn't print %q (%v):\n%s", args, words, err, out)
		}
		return nil
	})
}

// releaseRefusesData starts the last release on a stopped member's directory. It reports whether that release has
// exited for the directory's format, and then requires unchanged files. The member is left stopped, with today's binary.
func releaseRefusesData(t *testing.T, m *proc.Member) (refused bool) {
	t.Helper()
	before := hashFiles(t, m.DataDir)
	logged := startRelease(t, m)
	poll.Within(t, poll.Limit, func() error {
		if m.Running() && !strings.Contains(logged(), "no leader") {
			return fmt.Errorf("%s has neither exited nor opened its data:\n%s", m.Name, logged())
		}
		return nil
	})
	refused = !m.Running()
	endRelease(t, m)
	if refused && (!strings.Contains(logged(), "superblock format 3") || !maps.Equal(before, hashFiles(t, m.DataDir))) {
		t.Fatalf("%s was refused for another reason than its format, or its files have changed:\n%s", m.Name, logged())
	}
	return refused
}

// wantRefusedByPeers starts the last release on a stopped member's directory, which lacks the raise.
func wantRefusedByPeers(t *testing.T, cluster *proc.Cluster, m *proc.Member) {
	t.Helper()
	logged := startRelease(t, m)
	poll.Within(t, poll.Limit, func() error {
		if !strings.Contains(logged(), "reads only format 1; upgrade that member") {
			return fmt.Errorf("%s has not logged the refusal:\n%s", m.Name, logged())
		}
		return nil
	})
	awaitOutput(t, cluster, "the member's release reads only format 1", "status")
	endRelease(t, m)
}

// startRelease starts the last release, and returns a function that reads the log of that start.
func startRelease(t *testing.T, m *proc.Member) (logged func() string) {
	t.Helper()
	m.SetBinary(releasedBinary(t))
	must(t, m.Start())
	return func() string {
		log, err := m.Log()
		must(t, err)
		return string(log)
	}
}

func endRelease(t *testing.T, m *proc.Member) {
	t.Helper()
	if m.Running() {
		must(t, m.Kill())
	}
	wantNothingSetAside(t, m)
	m.SetBinary(serverBinary)
}

func hashFiles(t *testing.T, dir string) map[string][sha256.Size]byte {
	t.Helper()
	hashes := map[string][sha256.Size]byte{}
	must(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		hashes[path] = sha256.Sum256(content)
		return err
	}))
	return hashes
}

// TestBackupsAcrossRaise follows a member through its upgrade and the raise. The backup and the archive must have the
// same times and authors, a restore must keep them, and the last release must restore the keys.
func TestBackupsAcrossRaise(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	archive, backup := filepath.Join(dir, "archive"), filepath.Join(dir, "backup.db")
	member := newMember(t)
	member.SetBinary(releasedBinary(t))
	start(t, member)
	asRoot := []string{"HOLDFAST_ENDPOINTS=" + member.ClientURL, "HOLDFAST_USER=root:" + passwords["root"]}
	run(t, asRoot[:1], "user", "add", "root:"+passwords["root"])
	run(t, asRoot[:1], "user", "grant-role", "root", "root")
	run(t, asRoot[:1], "auth", "enable")
	restartWith(t, member, serverBinary)
	awaitLogin(t, member.ClientURL)

	follower := command(asRoot, "backup", "--follow", archive)
	must(t, follower.Start())
	defer follower.Process.Kill() // fails once the follower has ended
	poll.Within(t, poll.Limit, func() error { return command(nil, "archive", "verify", archive).Run() })
	run(t, asRoot, "put", "before", "v")
	run(t, asRoot, "format", "raise", "--yes")
	began := time.Now().UnixMilli()
	run(t, asRoot, "put", "after", "v")
	ended := time.Now().UnixMilli()
	run(t, asRoot, "export", backup)
	must(t, follower.Process.Signal(os.Interrupt))
	must(t, follower.Wait())
	stop(t, member)

	want := attributionsIn(t, backup)
	if a := want["after"]; len(want) != 2 || want["before"] != (mvcc.Attribution{}) || a.User != "root" || a.Time < began || a.Time > ended {
		t.Fatalf("the backup has %v, but root has written only one key after the raise, from %d to %d", want, began, ended)
	}
	for _, c := range []struct {
		binary, source string
		want           map[string]mvcc.Attribution
	}{
		{serverBinary, backup, want}, {serverBinary, archive, want},
		{releasedBinary(t), backup, map[string]mvcc.Attribution{"before": {}, "after": {}}},
	} {
		restored, again := newMember(t), filepath.Join(t.TempDir(), "again.db")
		restore := command(nil, "restore", c.source, "--data-dir", restored.DataDir, "--name=n1", "--initial-advertise-peer-urls="+advertised)
		restore.Path = c.binary
		if out, err := restore.CombinedOutput(); err != nil {
			t.Fatalf("%s restore %s: %v\n%s", c.binary, c.source, err, out)
		}
		if c.binary == serverBinary && !releaseRefusesData(t, restored) {
			t.Errorf("the last release has opened the times that were restored from %s", c.source)
		}
		restored.SetBinary(c.binary)
		start(t, restored)
		awaitLogin(t, restored.ClientURL)
		run(t, []string{"HOLDFAST_ENDPOINTS=" + restored.ClientURL, asRoot[1]}, "export", again)
		stop(t, restored)
		if got := attributionsIn(t, again); !maps.Equal(got, c.want) {
			t.Errorf("%s has restored %v from %s, want %v", c.binary, got, c.source, c.want)
		}
	}
}

// attributionsIn returns the time and the author of each key in a backup, in which no key may have two versions.
func attributionsIn(t *testing.T, backup string) map[string]mvcc.Attribution {
	t.Helper()
	content, err := interchange.Read(backup, mvcc.Options{})
	must(t, err)
	found := map[string]mvcc.Attribution{}
	for c := range content.Store.View().Changes([]byte{0}, []byte{0}, 0, mvcc.Revision{}) {
		found[string(c.KV.Key)] = c.Attribution
	}
	return found
}
