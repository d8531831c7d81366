package server

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/member/replica"
)

// A member's disk is emptied, damaged or exchanged while the others go on. It comes back as
// a voter by itself, has what they have, and its old data goes.
func TestMemberRejoins(t *testing.T) {
	t.Parallel()
	for name, harm := range map[string]func(t *testing.T, dir, old string){
		"emptied":    func(t *testing.T, dir, _ string) { remove(t, dir, "*") },
		"super lost": func(t *testing.T, dir, _ string) { remove(t, dir, "wal/super") },
		"damaged": func(t *testing.T, dir, _ string) {
			overwrite(t, filepath.Join(dir, "wal", "0000000000000001.wal"), 4096, make([]byte, 64<<10))
		},
		"older copy": func(t *testing.T, dir, old string) {
			remove(t, dir, "*")
			if err := os.CopyFS(dir, os.DirFS(old)); err != nil {
				t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 3)
			c.put("before")
			dir, old := filepath.Join(c.configs[2].DataDir, "member"), t.TempDir()
			c.halt(2)
			if err := os.CopyFS(old, os.DirFS(dir)); err != nil {
				t.Fatal(err)
			}
			c.start(2)
			c.ready(2)
			c.put("after the copy")
			c.halt(2)
			harm(t, dir, old)
			c.put("without it", 0, 1)
			c.startAgain(2)
			c.await("the member votes", func() bool { return c.members[2].Status().Raft.Votes() })
			c.halt(0)
			c.put("with it", 1, 2)
			if _, err := os.Stat(filepath.Join(dir, "wal", "set-aside", "1", "0000000000000001.wal")); err != nil && c.members[2].started.Rejoined && name != "emptied" {
				t.Errorf("the old data is gone: %v", err)
			}
			c.start(0)
		})
	}
}

// --initial-cluster names only the member itself: it finds the others in its own data.
func TestMemberRejoinsWithoutInitialCluster(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.put("before")
	c.halt(2)
	overwrite(t, filepath.Join(c.configs[2].DataDir, "member/wal/0000000000000001.wal"), 4096, make([]byte, 64<<10))
	c.configs[2].InitialCluster = c.configs[2].Name + "=" + c.configs[2].InitialAdvertisePeerURLs
	c.startAgain(2)
	c.await("three voters", func() bool { return c.voters(0) == 3 })
}

// The cluster has another id than the flags give, as one that was restored from a backup.
func TestMemberRejoinsUnderOtherClusterID(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.put("before")
	c.halt(2)
	remove(t, c.configs[2].DataDir, "*")
	c.configs[2].InitialClusterToken = "of-another-start"
	c.startAgain(2)
	c.await("three voters", func() bool { return c.voters(0) == 3 })
	c.halt(0)
	c.put("with it", 1, 2)
	c.start(0)
}

// With --rejoin=never the member ends with the reason and the commands.
func TestRejoinNever(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.halt(2)
	remove(t, c.configs[2].DataDir, "member/wal/super")
	c.configs[2].Rejoin = "never"
	if _, err := Start(c.configs[2]); err == nil || !strings.Contains(err.Error(), "holdfast member remove") {
		t.Errorf("it started, or ended with: %v", err)
	}
	c.configs[2].Rejoin = ""
	c.startAgain(2)
}

// Another machine starts with the settings of a member that runs, and an empty disk. The
// member is not disturbed.
func TestRejoinInPlaceOfRunningMember(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.put("before")
	twin := c.configs[2]
	twin.DataDir, twin.ListenPeerURLs, twin.ListenClientURLs = t.TempDir(), freeURL(t), freeURL(t)
	twin.Starting = within(t, 8*time.Second)
	if s, err := Start(twin); err == nil {
		_ = s.Stop()
		t.Error("it joined in the running member's place")
	}
	if n := c.voters(0); n != 3 {
		t.Errorf("%d voters", n)
	}
	c.put("after")
	c.put("through the member", 2)
}

func (c *cluster) halt(i int) {
	c.t.Helper()
	if err := c.members[i].Stop(); err != nil {
		c.t.Fatal(err)
	}
}

// startAgain starts a member, and once more if the others tell it that its disk is old.
func (c *cluster) startAgain(i int) {
	c.t.Helper()
	c.start(i)
	select {
	case <-c.members[i].Ready():
	case <-c.members[i].Stopped():
		if err := c.members[i].Err(); !errors.Is(err, replica.ErrStateLost) {
			c.t.Fatal(err)
		}
		c.start(i)
	}
	c.ready(i)
}

// voters counts those of a committed configuration. One that isn't is lost with the leader
// that has begun it.
func (c *cluster) voters(i int) (n int) {
	st := c.members[i].Status().Raft
	if st.Config.At.Index > st.Commit {
		return 0
	}
	for _, m := range st.Config.Config.Members {
		if m.Voter {
			n++
		}
	}
	return n
}

func remove(t *testing.T, dir, pattern string) {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, pattern))
	if err != nil || len(names) == 0 {
		t.Fatalf("nothing to remove: %v", err)
	}
	for _, name := range names {
		if err := os.RemoveAll(name); err != nil {
			t.Fatal(err)
		}
	}
}

func overwrite(t *testing.T, name string, at int64, b []byte) {
	t.Helper()
	f, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteAt(b, at); err != nil {
		t.Fatal(err)
	}
}
