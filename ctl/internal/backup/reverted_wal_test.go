package backup

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// advised returns the arguments of the first command in text that begins with `holdfast name`. FILE becomes a new path.
func advised(t *testing.T, text, name string) string {
	t.Helper()
	command := regexp.MustCompile("holdfast (" + name + " [^`;\"\n]*)").FindStringSubmatch(text)
	if command == nil {
		t.Fatalf("no holdfast %s in:\n%s", name, text)
	}
	return strings.NewReplacer("FILE", filepath.Join(t.TempDir(), "saved.db"), "newer.db", filepath.Join(t.TempDir(), "newer.db")).Replace(command[1])
}

// revertWAL returns the directories of a stopped member. Only the member's snapshot has the key "later". The data
// directory records no start that the WAL lacks, as if the WAL had been copied during the last run.
func revertWAL(t *testing.T, members int) memberDirs {
	var first memberDirs
	cluster := servertest.Start(t, members, func(c *server.Config) {
		c.DataDir, c.WALDir, c.SnapshotWALBytes = filepath.Join(t.TempDir(), "data"), t.TempDir(), 1<<20
		if first.data == "" {
			first = memberDirs{c.DataDir, c.WALDir}
		}
	})
	must(cluster.Client(0).Put(t.Context(), "before", "v"))
	must(cluster.Client(0).Get(t.Context(), "before"))
	cluster.Stop(0)
	older := t.TempDir()
	must(0, os.CopyFS(older, os.DirFS(first.wal)))
	cluster.Restart(0)
	poll.Until(t, "a snapshot", func() bool {
		_, _ = cluster.Client(0).Put(t.Context(), "later", strings.Repeat("v", 400<<10)) // fails during an election
		return len(must(filepath.Glob(filepath.Join(first.data, "member", "snap", "*.snap")))) > 0
	})
	cluster.Stop(0)
	must(0, os.Remove(must(filepath.Glob(filepath.Join(first.data, "member", "start-*.json")))[0]))
	return memberDirs{first.data, older}
}

func TestSoleMemberWithSnapshotAheadOfWAL(t *testing.T) {
	dirs := revertWAL(t, 1)
	text := expectRun(t, "check "+dirs.args(""), cli.ExitData, "its files disagree")
	if strings.Contains(text, "start the member as before") || strings.Contains(text, "nothing is damaged") {
		t.Errorf("check advises a start that drops the snapshot's data:\n%s", text)
	}
	expectRun(t, "check -o json "+dirs.args(""), cli.ExitData, `"verdict":"needs-operator"`, `"snapshot_ahead":true`)
	expectRun(t, advised(t, text, "salvage"), 0, " 2 keys")
	expectRun(t, advised(t, text, "recover"), 0)
	expectRun(t, "check "+dirs.args(""), 0, " 2 keys", "start the member as before")
}

func TestPeerWithSnapshotAheadOfWAL(t *testing.T) {
	dirs := revertWAL(t, 2).args("")
	expectRun(t, "check "+dirs, 0, "nothing is damaged", "start the member as before")
	program.ExpectStderr(t, "check "+dirs, "catches up from its peers", "holdfast salvage "+dirs+" FILE")
}

func TestAdviceForSetAsideSnapshot(t *testing.T) {
	dirs := revertWAL(t, 1)
	aside := filepath.Join(dirs.data, "member", "set-aside", "1") // where a member with peers moves a snapshot of another history
	must(0, os.MkdirAll(aside, 0o700))
	must(0, os.Rename(filepath.Join(dirs.data, "member", "snap"), filepath.Join(aside, "snap")))
	cluster := servertest.Start(t, 1, func(c *server.Config) { c.DataDir, c.WALDir = dirs.data, dirs.wal })
	poll.Until(t, "status to report the snapshot", func() bool {
		text, _ := program.Run(t, "status", "--endpoints", cluster.Addr(0))
		return strings.Contains(text, "set-aside data")
	})
	expectRun(t, "status --endpoints "+cluster.Addr(0), 0, "a revert of its WAL")

	list := expectRun(t, "set-aside list "+dirs.args(""), 0)
	doctor, _ := program.Run(t, strings.Fields("doctor --endpoints "+cluster.Addr(0)+" -- --data-dir "+dirs.args(""))...)
	if strings.Contains(list+doctor, "holdfast check") {
		t.Errorf("check can't read data without a WAL:\n%s%s", list, doctor)
	}
	for _, text := range []string{
		list,
		strings.ReplaceAll(doctor, " saves", "\n"),
		expectRun(t, "check "+dirs.args("member/set-aside/1"), cli.ExitNo),
		expectRun(t, "check "+filepath.Join(dirs.data, "member", "set-aside/1"), cli.ExitNo),
	} {
		expectRun(t, advised(t, text, "salvage"), 0, " 2 keys")
	}
}

func TestWALOfAnotherHistoryNeedsConsent(t *testing.T) {
	dirs := revertWAL(t, 1)
	dirs.wal = newLeftoverWAL(t).wal
	expectRun(t, "check "+dirs.args(""), cli.ExitData, "its files disagree")
	salvage := "salvage " + dirs.args("") + " " + filepath.Join(t.TempDir(), "saved.db")
	expectRun(t, salvage, cli.ExitData, "add --accept-loss")
	program.ExpectStderr(t, salvage+" --accept-loss", "FILE --without-log")
}

func TestCheckRefusesTwoDifferentWALs(t *testing.T) {
	dirs := memberDirs{newLeftoverWAL(t).data, newLeftoverWAL(t).wal}
	expectRun(t, "check -o json "+dirs.args(""), cli.ExitData, "hold different WALs")
}
