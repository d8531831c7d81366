package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// TestCheckExplains damages the log of a single member and of one of three. holdfast check says what the start then
// does, and the next step that it names brings the member back.
func TestCheckExplains(t *testing.T) {
	t.Parallel()
	for members, verdict := range map[int]string{1: "needs-operator", 3: "needs-cluster"} {
		t.Run(fmt.Sprint(members, " members"), func(t *testing.T) {
			t.Parallel()
			c := startCluster(t, members)
			m := c.Members[0]
			if members > 1 { // every put then waits for the disk of m, and gets a block of its own there
				check(t, c.Members[2].Stop(poll.Limit))
			}
			for i := range 60 {
				must(connect(t, m.ClientURL).Put(patient(t), fmt.Sprint("k", i), "v"))(t)
			}
			c.StartAllForTest(t)
			if out, err := holdfast(t, "check", m.DataDir); err == nil || !strings.Contains(out, "stop the member first") {
				t.Fatalf("while it runs: %v\n%s", err, out)
			}
			if err := m.Stop(poll.Limit); err != nil {
				t.Fatal(err)
			}
			if out, err := holdfast(t, "check", m.DataDir); err != nil || !strings.Contains(out, "60 keys") || !strings.Contains(out, "nothing is damaged") {
				t.Fatalf("sound: %v\n%s", err, out)
			}
			spoil(t, m.WALDir()+"/0000000000000001.wal", 100<<10, 16<<10)
			before := listing(t, m.DataDir)
			out, err := exec.CommandContext(patient(t), serverBinary, "check", "-o", "json", m.DataDir).Output()
			var found struct {
				Verdict string
				Log     struct {
					Lost []struct {
						File   string
						Offset int64
						First  int `json:"first_index"`
					}
				}
			}
			if decoded := json.Unmarshal(out, &found); decoded != nil || exitCodeOf(err) != 65 || found.Verdict != verdict {
				t.Fatalf("%v, %v\n%s", err, decoded, out)
			}
			if lost := found.Log.Lost; len(lost) == 0 || lost[0].File != "0000000000000001.wal" || lost[0].Offset != 100<<10 || lost[0].First < 5 {
				t.Errorf("lost: %+v", lost)
			}
			if after := listing(t, m.DataDir); after != before {
				t.Errorf("the check has changed the directory:\n%s\n%s", before, after)
			}
			text, err := holdfast(t, "check", m.DataDir)
			if exitCodeOf(err) != 65 {
				t.Errorf("%v", err)
			}
			followAdvice(t, m, text)
		})
	}
}

// followAdvice follows the advice in the last lines of holdfast check, and waits until the member serves.
func followAdvice(t *testing.T, m *proc.Member, text string) {
	t.Helper()
	_, next, _ := strings.Cut(text, "\nnext ")
	if command := regexp.MustCompile(`holdfast recover --accept-loss .*`).FindString(next); command != "" {
		if out, err := holdfast(t, strings.Fields(command)[1:]...); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	} else if !strings.Contains(next, "start the member as before") {
		t.Fatalf("no next step:\n%s", text)
	}
	if err := m.Restart(patient(t)); err != nil {
		t.Fatalf("%v after:\n%s", err, text)
	}
}

func spoil(t *testing.T, file string, at, bytes int64) {
	t.Helper()
	f := must(os.OpenFile(file, os.O_RDWR, 0))(t)
	must(f.WriteAt(make([]byte, bytes), at))(t)
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
}

// listing names all files with sizes and times.
func listing(t *testing.T, dir string) string {
	t.Helper()
	out, err := exec.CommandContext(patient(t), "ls", "-lR", "--time-style=full-iso", dir).CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return string(out)
}

func exitCodeOf(err error) int {
	if exit, ok := err.(*exec.ExitError); ok {
		return exit.ExitCode()
	}
	return 0
}

// TestSalvage saves what a damaged disk still has, which stays as it was. etcd and Holdfast both go on with the file. Of
// a member made from it the same is saved without its log, since it has a snapshot.
func TestSalvage(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1)
	m := c.Members[0]
	for i := range 200 {
		must(connect(t, m.ClientURL).Put(patient(t), fmt.Sprint("k", i), "v"))(t)
	}
	stopAll(t, c)
	spoil(t, m.WALDir()+"/0000000000000001.wal", 500<<10, 16<<10) // some 200 blocks of 4 KiB were written
	before, file := listing(t, m.DataDir), filepath.Join(t.TempDir(), "saved.db")
	t.Log(tool(t, serverBinary, "salvage", m.DataDir, file))
	if out, err := holdfast(t, "salvage", m.DataDir, m.DataDir+"/x"); err == nil || !strings.Contains(out, "must not be modified") {
		t.Errorf("into the data directory: %v\n%s", err, out)
	}
	if after := listing(t, m.DataDir); after != before {
		t.Errorf("the directory has changed:\n%s\n%s", before, after)
	}
	ours := restored(t, serverBinary, 1, func(_ *proc.Member, flags []string) {
		tool(t, serverBinary, append([]string{"import", file}, flags...)...)
	})
	kept := countKeys(t, ours)
	if kept < 50 || kept > 150 {
		t.Errorf("%d keys of 200 with a log that is damaged in the middle", kept)
	}
	stopAll(t, ours)
	again := filepath.Join(t.TempDir(), "again.db")
	t.Log(tool(t, serverBinary, "salvage", "--without-log", ours.Members[0].DataDir, again))
	for _, file := range []string{file, again} {
		etcd := restored(t, etcdBinary, 1, func(_ *proc.Member, flags []string) {
			tool(t, etcdutl(t), append([]string{"snapshot", "restore", file}, flags...)...)
		})
		if got := countKeys(t, etcd); got != kept {
			t.Errorf("etcd has %d keys of %s, holdfast %d", got, file, kept)
		}
	}
}

func countKeys(t *testing.T, c *proc.Cluster) int {
	t.Helper()
	return len(must(connect(t, c.Endpoints()...).Get(patient(t), "k", clientv3.WithPrefix()))(t).Kvs)
}
