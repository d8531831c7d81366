package compat

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// olderMember is a stopped sole member whose directory the last release has written. Its key k is "old".
type olderMember struct {
	*testing.T
	*proc.Member
	folder, release string
	flags           []string
}

// etcdFolders has folders of etcd's. In "restored" the key k is "v", and in "stopped" it is "later".
var etcdFolders = filepath.Join("..", "..", "server", "offline", "datadir", "testdata")

// TestOlderLayout upgrades directories in each state in which the last release can leave them.
func TestOlderLayout(t *testing.T) {
	t.Parallel()
	for name, story := range olderLayoutStories {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := &olderMember{T: t, Member: newMember(t), release: releasedBinary(t)}
			m.folder = filepath.Join(m.DataDir, "member")
			if strings.HasSuffix(name, "--wal-dir") {
				m.flags = []string{"--wal-dir=" + t.TempDir()}
			}
			m.serves(m.release, "", "old")
			story(m)
		})
	}
}

var olderLayoutStories = map[string]func(m *olderMember){
	"rollback and next upgrade":            rollBackAndUpgrade,
	"rollback and next upgrade, --wal-dir": rollBackAndUpgrade,
	"pending reset":                        pendingReset,
	"pending reset, --wal-dir":             pendingReset,
	"rollback after a refused first start": func(m *olderMember) {
		m.SetExtra("--wal-dir=" + m.TempDir())
		m.refusal(serverBinary)
		m.SetExtra("--data-dir=" + m.folder)
		m.refusal(m.release)
		m.flags = m.rollbackFlags()
		m.serves(m.release, "old", "old")
	},
	"restore during a rollback": func(m *olderMember) {
		m.upgraded("old")
		m.flags = m.rollbackFlags()
		m.serves(m.release, "upgraded", "old")
		nested := filepath.Join(m.folder, "member")
		must(m.T, os.RemoveAll(nested))
		must(m.T, os.Rename(m.restoreElsewhere(), nested))
		m.follow(m.refusal(serverBinary))
		m.upgraded("old")
	},
	"start with a wrong flag beside the running release": func(m *olderMember) {
		start(m.T, m.Member)
		second := newMember(m.T)
		second.SetExtra("--data-dir="+m.DataDir, "--wal-dir="+m.TempDir())
		(&olderMember{T: m.T, Member: second}).refusal(serverBinary)
		stop(m.T, m.Member)
		m.serves(m.release, "old", "old")
	},
	"commands read and move nothing": func(m *olderMember) {
		m.command(m.release, "recover", m.DataDir)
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
	},
	"a command cancels a pending reset": func(m *olderMember) {
		must(m.T, os.RemoveAll(m.folder))
		m.command(serverBinary, "recover", m.DataDir)
		m.upgraded("old")
	},
	"pending restore of etcdutl": func(m *olderMember) {
		m.replaceFolder(filepath.Join(etcdFolders, "restored"))
		m.upgraded("v")
		m.listsSetAside(true)
	},
	"completed restore of etcdutl": func(m *olderMember) {
		m.replaceFolder(filepath.Join(etcdFolders, "restored"))
		m.serves(m.release, "v", "old")
		m.upgraded("old")
	},
	"pending snapshot restore": func(m *olderMember) {
		m.replaceFolder(m.restoreElsewhere())
		m.upgraded("later")
		m.listsSetAside(true)
	},
	"a command cancels a pending snapshot restore": func(m *olderMember) {
		m.replaceFolder(m.restoreElsewhere())
		m.command(serverBinary, "recover", m.DataDir)
		m.upgraded("old")
	},
	"snapshot restore that has never started": func(m *olderMember) {
		must(m.T, os.RemoveAll(m.DataDir))
		must(m.T, os.Rename(filepath.Dir(m.restoreElsewhere()), m.DataDir))
		m.upgraded("later")
		m.listsSetAside(false)
	},
	"import into etcd's directory": func(m *olderMember) {
		must(m.T, os.RemoveAll(m.DataDir))
		m.replaceFolder(filepath.Join(etcdFolders, "stopped"))
		m.command(m.release, "import", filepath.Join(m.folder, "snap", "db"), "--skip-hash-check", "--data-dir="+m.DataDir, "--name=n1", "--initial-advertise-peer-urls="+advertised)
		m.serves(m.release, "later", "old")
		m.upgraded("old")
		m.command(serverBinary, "import", "--dry-run", "--skip-hash-check", filepath.Join(m.folder, "etcd-1", "member", "snap", "db"), "--data-dir="+m.TempDir())
	},
	"etcd has run since": func(m *olderMember) {
		must(m.T, os.CopyFS(m.folder, os.DirFS(filepath.Join(etcdFolders, "stopped"))))
		m.follow(m.refusal(serverBinary))
		m.upgraded("old")
	},
	"backup of the folder alone": func(m *olderMember) {
		saved := filepath.Join(m.TempDir(), "member")
		must(m.T, os.CopyFS(saved, os.DirFS(m.folder)))
		m.serves(m.release, "old", "old")
		m.replaceFolder(saved)
		m.follow(m.refusal(serverBinary))
		m.upgraded("old")
		m.replaceFolder(saved)
		m.follow(m.refusal(serverBinary))
		m.upgraded("")
	},
	"both layouts have data": func(m *olderMember) {
		m.upgraded("old")
		must(m.T, os.RemoveAll(filepath.Join(m.folder, "holdfast.json")))
		m.serves(m.release, "", "other")
		m.follow(m.refusal(serverBinary))
		m.serves(serverBinary, "upgraded", "old")
	},
	"WAL in the folder, and the flag dropped": func(m *olderMember) {
		must(m.T, os.RemoveAll(m.DataDir))
		m.flags = []string{"--wal-dir=" + filepath.Join(m.folder, "wal")}
		m.serves(m.release, "", "old")
		m.flags = nil
		m.upgraded("old")
	},
	"folder on another volume": func(m *olderMember) {
		volume := filepath.Join(m.TempDir(), "volume")
		must(m.T, os.Rename(m.folder, volume))
		must(m.T, os.Symlink(volume, m.folder))
		m.upgraded("old")
		m.command(serverBinary, "check", volume)
	},
}

func rollBackAndUpgrade(m *olderMember) {
	m.upgraded("old")
	before := m.files()
	m.refusal(m.release)
	if !maps.Equal(m.files(), before) {
		m.Fatal("the refused release has changed the directory")
	}
	own := m.flags
	rolledBack := append(m.rollbackFlags(), own...)
	for _, next := range [][]string{rolledBack, own} { // the settings of the next upgrade
		m.flags = rolledBack
		m.serves(m.release, "upgraded", "rolled back")
		m.flags = next
		m.upgraded("rolled back")
	}
	m.listsSetAside(false)
}

func (m *olderMember) rollbackFlags() []string {
	return []string{"--data-dir=" + m.folder, "--wal-dir=" + filepath.Join(m.folder, "wal")}
}

func pendingReset(m *olderMember) {
	must(m.T, os.RemoveAll(m.folder))
	m.upgraded("")
	m.listsSetAside(true)
}

// serves starts a binary, expects a value under the key k, and replaces the value.
func (m *olderMember) serves(binary, want, next string) {
	m.Helper()
	m.SetBinary(binary)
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
	m.serves(serverBinary, want, "upgraded")
	m.serves(serverBinary, "upgraded", "upgraded")
	entries, err := os.ReadDir(m.DataDir)
	must(m.T, err)
	for _, e := range entries {
		if e.Name() != "member" && e.Name() != "etcd-member-1" { // a printed command creates the latter
			m.Errorf("%s is outside the folder", e.Name())
		}
	}
}

// refusal expects that a binary exits, and returns its last line.
func (m *olderMember) refusal(binary string) string {
	m.Helper()
	m.SetBinary(binary)
	must(m.T, m.Start())
	eventually(m.T, func(context.Context) error {
		if m.Running() {
			return fmt.Errorf("%s still runs", binary)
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

// restoreElsewhere returns the folder of the release's "snapshot restore", in which the key k is "later".
func (m *olderMember) restoreElsewhere() string {
	dir := filepath.Join(m.TempDir(), "restored")
	m.command(m.release, "snapshot", "restore", filepath.Join(etcdFolders, "stopped", "snap", "db"), "--skip-hash-check",
		"--data-dir="+dir, "--name=n1", "--initial-advertise-peer-urls="+advertised)
	return filepath.Join(dir, "member")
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
