package compat

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/vfs"
	"github.com/holdfast-db/holdfast/wal"
)

// olderMember is a stopped sole member whose directory release 0.10 has written.
type olderMember struct {
	*testing.T
	*proc.Member
	folder string
	flags  []string
}

// etcdFolders has folders of etcd's. In "restored" the key k is "v", and in "stopped" it is "later".
var etcdFolders = filepath.Join("..", "..", "server", "offline", "datadir", "testdata")

// recordedRoot is the directory in which the archives of testdata/layouts were written. An archive has the data directory
// "data", and "wal" if the member had a --wal-dir. The key k is "old", unless the list says otherwise.
//
//	served               0.10 has served, and was stopped
//	served-wal-dir       the same, with --wal-dir
//	served-twice         served, after another start
//	wal-in-folder        the same as served, with --wal-dir=DIR/member/wal
//	recovered            served, after holdfast recover of 0.10
//	etcdutl-restored     served, after 0.10 has started on etcdutl's folder, and has served again
//	imported             0.10 has imported etcd's database in etcd's own directory, and has served
//	snapshot-restore     the output of holdfast snapshot restore of 0.10, in which k is "later"
//	both                 0.11 has moved served, and has set k to "upgraded"; without the marker, 0.10 has then served another store
//	rolled-back          0.11 has moved served, and 0.10 has served with rollbackFlags, and has set k to "rolled back"
//	rolled-back-wal-dir  the same for served-wal-dir
//	rolled-back-early    0.11 has moved served, but has refused a wrong --wal-dir; 0.10 has then served with rollbackFlags
const recordedRoot = "/tmp/holdfast-layout"

// TestOlderLayout upgrades directories in each state in which release 0.10 can leave them.
func TestOlderLayout(t *testing.T) {
	t.Parallel()
	for name, story := range olderLayoutStories {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := &olderMember{T: t, Member: newMember(t)}
			m.folder = filepath.Join(m.DataDir, "member")
			m.load(story.archive)
			story.play(m)
		})
	}
}

var olderLayoutStories = map[string]struct {
	archive string
	play    func(m *olderMember)
}{
	"upgrade":                           {"served", plainUpgrade},
	"upgrade, --wal-dir":                {"served-wal-dir", plainUpgrade},
	"pending reset":                     {"served", pendingReset},
	"pending reset, --wal-dir":          {"served-wal-dir", pendingReset},
	"rolled back":                       {"rolled-back", upgradeAfterRollback},
	"rolled back, --wal-dir":            {"rolled-back-wal-dir", upgradeAfterRollback},
	"rollback's settings":               {"rolled-back", upgradeWithRollbackFlags},
	"rollback's settings, --wal-dir":    {"rolled-back-wal-dir", upgradeWithRollbackFlags},
	"rolled back after a refused start": {"rolled-back-early", plainUpgrade},
	"refused first start": {"served", func(m *olderMember) {
		m.SetExtra("--wal-dir=" + m.TempDir())
		m.refusal()
		m.upgraded("old")
	}},
	"restore during a rollback": {"rolled-back", func(m *olderMember) {
		nested := filepath.Join(m.folder, "member")
		must(m.T, os.RemoveAll(nested))
		must(m.T, os.Rename(m.restoreElsewhere(), nested))
		m.flags = m.rollbackFlags()
		m.SetExtra(m.flags...)
		m.follow(m.refusal())
		m.upgraded("rolled back")
	}},
	"start with a wrong flag beside a running member": {"served", func(m *olderMember) {
		lock, err := wal.Lock(vfs.OS(), m.DataDir) // the lock of a running member of 0.10
		must(m.T, err)
		before := m.files()
		m.SetExtra("--wal-dir=" + m.TempDir())
		m.refusal()
		if !maps.Equal(m.files(), before) {
			m.Fatal("the refused start has changed the directory")
		}
		must(m.T, lock.Close())
		m.upgraded("old")
	}},
	"commands read and move nothing": {"recovered", func(m *olderMember) {
		before := m.files()
		m.command(serverBinary, "check", m.DataDir)
		m.command(serverBinary, "salvage", filepath.Join(m.DataDir, "before-recovery", "1"), filepath.Join(m.TempDir(), "old.db"))
		m.command(serverBinary, "recover", "--plan", m.DataDir)
		m.listsSetAside(true)
		if !maps.Equal(m.files(), before) {
			m.Fatal("a command has changed the directory")
		}
		m.upgraded("old")
		m.listsSetAside(true)
		m.command(serverBinary, "check", filepath.Join(m.folder, "before-recovery", "1"))
	}},
	"a command cancels a pending reset": {"served", func(m *olderMember) {
		must(m.T, os.RemoveAll(m.folder))
		m.command(serverBinary, "recover", m.DataDir)
		m.upgraded("old")
	}},
	"pending restore of etcdutl": {"served", func(m *olderMember) {
		m.replaceFolder(filepath.Join(etcdFolders, "restored"))
		m.upgraded("v")
		m.listsSetAside(true)
	}},
	"completed restore of etcdutl": {"etcdutl-restored", func(m *olderMember) {
		m.upgraded("old")
	}},
	"pending snapshot restore": {"served", func(m *olderMember) {
		m.replaceFolder(m.restoreElsewhere())
		m.upgraded("later")
		m.listsSetAside(true)
	}},
	"a command cancels a pending snapshot restore": {"served", func(m *olderMember) {
		m.replaceFolder(m.restoreElsewhere())
		m.command(serverBinary, "recover", m.DataDir)
		m.upgraded("old")
	}},
	"snapshot restore that has never started": {"snapshot-restore", func(m *olderMember) {
		m.upgraded("later")
		m.listsSetAside(false)
	}},
	"import into etcd's directory": {"imported", func(m *olderMember) {
		m.upgraded("old")
		m.command(serverBinary, "import", "--dry-run", "--skip-hash-check", filepath.Join(m.folder, "etcd-1", "member", "snap", "db"), "--data-dir="+m.TempDir())
	}},
	"etcd has run since": {"served", func(m *olderMember) {
		must(m.T, os.CopyFS(m.folder, os.DirFS(filepath.Join(etcdFolders, "stopped"))))
		m.follow(m.refusal())
		m.upgraded("old")
	}},
	"backup of the folder alone": {"served-twice", func(m *olderMember) {
		saved := filepath.Join(m.unpacked("served"), "data", "member")
		m.replaceFolder(saved)
		m.follow(m.refusal())
		m.upgraded("old")
		m.replaceFolder(saved)
		m.follow(m.refusal())
		m.upgraded("")
	}},
	"both layouts have data": {"both", func(m *olderMember) {
		m.follow(m.refusal())
		m.serves("upgraded", "old")
	}},
	"WAL in the folder, and the flag dropped": {"wal-in-folder", func(m *olderMember) {
		m.upgraded("old")
	}},
	"folder on another volume": {"served", func(m *olderMember) {
		volume := filepath.Join(m.TempDir(), "volume")
		must(m.T, os.Rename(m.folder, volume))
		must(m.T, os.Symlink(volume, m.folder))
		m.upgraded("old")
		m.command(serverBinary, "check", volume)
	}},
}

func plainUpgrade(m *olderMember) {
	m.upgraded("old")
	m.listsSetAside(false)
}

func upgradeAfterRollback(m *olderMember) {
	m.upgraded("rolled back")
	m.listsSetAside(false)
}

// upgradeWithRollbackFlags keeps the settings of the rollback for the upgrade, and then returns to the original settings.
func upgradeWithRollbackFlags(m *olderMember) {
	own := m.flags
	m.flags = append(m.rollbackFlags(), own...)
	m.upgraded("rolled back")
	m.flags = own
	m.upgraded("upgraded")
	m.listsSetAside(false)
}

// rollbackFlags returns the settings with which release 0.10 served data that 0.11 had moved.
func (m *olderMember) rollbackFlags() []string {
	return []string{"--data-dir=" + m.folder, "--wal-dir=" + filepath.Join(m.folder, "wal")}
}

func pendingReset(m *olderMember) {
	must(m.T, os.RemoveAll(m.folder))
	m.upgraded("")
	m.listsSetAside(true)
}

// load gives the member the directories of an archive.
func (m *olderMember) load(archive string) {
	root := m.unpacked(archive)
	must(m.T, os.RemoveAll(m.DataDir))
	must(m.T, os.Rename(filepath.Join(root, "data"), m.DataDir))
	if strings.HasSuffix(archive, "-wal-dir") {
		m.flags = []string{"--wal-dir=" + filepath.Join(root, "wal")}
	}
}

// unpacked returns a directory with the files of an archive. A member's notes name its directories by their absolute
// paths, so those paths are replaced with the test's.
func (m *olderMember) unpacked(archive string) (root string) {
	root = m.TempDir()
	must(m.T, unpack(filepath.Join("testdata", "layouts", archive+".tar.zst"), root))
	must(m.T, filepath.WalkDir(root, func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || filepath.Ext(name) != ".json" {
			return err
		}
		note, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		note = bytes.ReplaceAll(note, []byte(recordedRoot+"/data"), []byte(m.DataDir))
		return os.WriteFile(name, bytes.ReplaceAll(note, []byte(recordedRoot), []byte(root)), 0o600)
	}))
	return root
}

// serves starts the member, expects a value under the key k, and replaces the value.
func (m *olderMember) serves(want, next string) {
	m.Helper()
	m.SetExtra(m.flags...)
	start(m.T, m.Member)
	client := connect(m.T, m.ClientURL, "", "")
	got := ""
	eventually(m.T, func(ctx context.Context) error {
		r, err := client.Get(ctx, "k")
		if err == nil && len(r.Kvs) > 0 {
			got = string(r.Kvs[0].Value)
		}
		return err
	})
	if got != want {
		m.Fatalf("k is %q, want %q", got, want)
	}
	eventually(m.T, func(ctx context.Context) error {
		_, err := client.Put(ctx, "k", next)
		return err
	})
	stop(m.T, m.Member)
}

// upgraded expects a value from the current build, a later write after a restart, and all of Holdfast's files in the folder.
func (m *olderMember) upgraded(want string) {
	m.Helper()
	m.serves(want, "upgraded")
	m.serves("upgraded", "upgraded")
	entries, err := os.ReadDir(m.DataDir)
	must(m.T, err)
	for _, e := range entries {
		if e.Name() != "member" && e.Name() != "etcd-member-1" { // a printed command creates the latter
			m.Errorf("%s is outside the folder", e.Name())
		}
	}
}

// refusal expects that the member exits, and returns its last line.
func (m *olderMember) refusal() string {
	m.Helper()
	must(m.T, m.Start())
	eventually(m.T, func(context.Context) error {
		if m.Running() {
			return errors.New("the member still runs")
		}
		return nil
	})
	return m.LogTail(1)
}

// follow runs the first command that a message quotes.
func (m *olderMember) follow(message string) {
	m.Helper()
	m.command("sh", "-c", strings.Split(message, "`")[1])
}

func (m *olderMember) command(binary string, args ...string) string {
	m.Helper()
	out, err := exec.CommandContext(m.Context(), binary, args...).CombinedOutput()
	if err != nil {
		m.Fatalf("%s %q: %v\n%s", binary, args, err, out)
	}
	return string(out)
}

func (m *olderMember) listsSetAside(want bool) {
	m.Helper()
	out := m.command(serverBinary, append([]string{"set-aside", "list", m.DataDir}, m.flags...)...)
	if strings.Contains(out, "before-recovery/1") != want || strings.Contains(out, "set-aside/") {
		m.Errorf("set-aside data, wanted: %v\n%s", want, out)
	}
}

func (m *olderMember) replaceFolder(with string) {
	must(m.T, os.RemoveAll(m.folder))
	must(m.T, os.CopyFS(m.folder, os.DirFS(with)))
}

// restoreElsewhere returns the folder of a "snapshot restore" by release 0.10, in which the key k is "later".
func (m *olderMember) restoreElsewhere() string {
	return filepath.Join(m.unpacked("snapshot-restore"), "data", "member")
}

// files returns the size and the time of the last write of each file in the data directory.
func (m *olderMember) files() map[string]string {
	files := map[string]string{}
	must(m.T, filepath.WalkDir(m.DataDir, func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		info, err := e.Info()
		if err == nil {
			files[name] = fmt.Sprint(info.Size(), info.ModTime())
		}
		return err
	}))
	return files
}
