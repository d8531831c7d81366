package offline_test

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"
	"go.etcd.io/bbolt"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/internal/machine"
	"github.com/holdfast-db/holdfast/server/offline"
	"github.com/holdfast-db/holdfast/server/offline/datadir"
	"github.com/holdfast-db/holdfast/server/offline/setaside"
	"github.com/holdfast-db/holdfast/server/settings"
	"github.com/holdfast-db/holdfast/wal"
)

// folderMember is a single member that is stopped between the steps of a test.
type folderMember struct {
	*testing.T
	datadir.Dirs
	cfg server.Config
}

func newFolderMember(t *testing.T, separateWAL bool) *folderMember {
	cfg := server.DefaultConfig()
	cfg.Name, cfg.DataDir, cfg.Logger = "n1", t.TempDir(), slog.New(slog.DiscardHandler)
	cfg.InitialAdvertisePeerURLs = freeURL(t)
	cfg.Seams.NewPorts = true
	if separateWAL {
		cfg.WALDir = t.TempDir()
	}
	return &folderMember{t, datadir.At(disk.OS{}, cfg.DataDir, cfg.WALDir), cfg}
}

// listening returns the settings with unused ports, so that no start depends on the previous stop.
func (m *folderMember) listening() server.Config {
	cfg, client := m.cfg, freeURL(m)
	cfg.ListenClientURLs, cfg.AdvertiseClientURLs, cfg.ListenPeerURLs = client, client, freeURL(m)
	return cfg
}

func (m *folderMember) dirs() offline.DataDirs {
	return offline.DataDirs{Data: m.Data, Log: m.cfg.WALDir}
}

// serves starts the member, expects a value under the key k, and replaces the value.
func (m *folderMember) serves(want, next string) {
	m.Helper()
	c := &cluster{t: m.T, configs: []server.Config{m.listening()}, members: make([]*server.Server, 1)}
	c.start(0)
	defer c.stop()
	c.ready(0)
	cli, got := c.client(), ""
	defer cli.Close()
	r, err := cli.Get(within(m, poll.Limit), "k")
	noError(m.T, err)
	if len(r.Kvs) > 0 {
		got = string(r.Kvs[0].Value)
	}
	if got != want {
		m.Fatalf("k is %q, want %q", got, want)
	}
	_, err = cli.Put(within(m, poll.Limit), "k", next)
	noError(m.T, err)
}

// refuses expects a refusal that FolderNotice predicts, and returns its commands.
func (m *folderMember) refuses(want error) (commands []string) {
	m.Helper()
	m.notice("refused")
	err := startError(m.listening())
	if !errors.Is(err, want) {
		m.Fatalf("start returned %v, want %v", err, want)
	}
	for i, part := range strings.Split(err.Error(), "`") {
		if i%2 == 1 {
			commands = append(commands, part)
		}
	}
	return commands
}

func (m *folderMember) notice(want string) {
	m.Helper()
	if got, err := m.dirs().FolderNotice(); err != nil || !strings.Contains(got, want) || want == "" && got != "" {
		m.Fatalf("notice %q, %v; want %q", got, err, want)
	}
}

// follow runs advice that consists of rm, rmdir, mkdir and mv.
func (m *folderMember) follow(advice string) {
	m.Helper()
	for command := range strings.SplitSeq(advice, " && ") {
		var err error
		switch words := strings.Fields(strings.ReplaceAll(command, "'", "")); words[0] {
		case "rmdir":
			err = os.Remove(words[1])
		case "rm":
			err = os.RemoveAll(words[len(words)-1])
		case "mkdir":
			err = os.Mkdir(words[1], 0o700)
		case "mv":
			err = moveAsShell(words[1:len(words)-1], words[len(words)-1])
		default:
			m.Fatalf("unexpected command %q", command)
		}
		noError(m.T, err)
	}
}

func moveAsShell(names []string, to string) (err error) {
	if _, missing := os.Stat(to); missing != nil {
		return os.Rename(names[0], to)
	}
	for _, name := range names {
		err = errors.Join(err, os.Rename(name, filepath.Join(to, filepath.Base(name))))
	}
	return err
}

func (m *folderMember) hasSetAside(want int) {
	m.Helper()
	copies, err := setaside.List(m.Folder.Files, m.Folder.WAL)
	if err != nil || len(copies) != want {
		m.Fatalf("set-aside data: %v, %v; want %d copies", copies, err, want)
	}
}

func (m *folderMember) removeFolder() { noError(m.T, os.RemoveAll(m.Folder.Files)) }

func etcdFolder(name string) string { return filepath.Join("datadir", "testdata", name) }

// addEtcdFiles copies a folder that etcd has written into the member folder.
func (m *folderMember) addEtcdFiles(name string) {
	noError(m.T, os.CopyFS(m.Folder.Files, os.DirFS(etcdFolder(name))))
}

// keepsEtcdFiles expects a folder of etcd's, complete and unchanged, in the place that the manual names.
func (m *folderMember) keepsEtcdFiles(name string) {
	m.Helper()
	want := contents(m.T, disk.OS{}, etcdFolder(name))
	if got := contents(m.T, disk.OS{}, filepath.Join(m.Folder.Files, "etcd-1", "member")); !maps.Equal(got, want) {
		m.Fatalf("etcd's folder has %v, want %v", got, want)
	}
}

// hasOnlyFolder expects that the removal of the folder empties the data directory, as etcdutl requires.
func (m *folderMember) hasOnlyFolder() {
	m.Helper()
	if names, err := m.FS.List(m.Data); err != nil || !slices.Equal(names, []string{"member"}) {
		m.Fatalf("the data directory has %q, %v", names, err)
	}
}

// contents returns a hash of each file below a directory, by relative path.
func contents(t *testing.T, fs disk.FS, dir string) map[string]uint64 {
	files := map[string]uint64{}
	names, _ := fs.List(dir) // a missing directory has no files
	for _, name := range names {
		if _, notDir := fs.List(path.Join(dir, name)); notDir != nil {
			files[name] = xxhash.Sum64(readFile(t, fs, path.Join(dir, name)))
		}
		for inner, hash := range contents(t, fs, path.Join(dir, name)) {
			files[path.Join(name, inner)] = hash
		}
	}
	return files
}

func readFile(t *testing.T, fs disk.FS, name string) []byte {
	file, err := fs.Open(name)
	noError(t, err)
	content, err := io.ReadAll(io.NewSectionReader(file, 0, math.MaxInt64))
	noError(t, err, file.Close())
	return content
}

func (m *folderMember) backup() string {
	file := filepath.Join(m.TempDir(), "backup.db")
	_, err := offline.Salvage(m.dirs(), offline.SalvageOptions{File: file})
	noError(m.T, err)
	return file
}

// Each story begins with a stopped member whose key k is "old".
var folderStories = map[string]func(m *folderMember){
	"removed folder": func(m *folderMember) {
		m.hasOnlyFolder()
		m.removeFolder()
		m.serves("", "new")
	},
	"emptied folder": func(m *folderMember) {
		names, _ := filepath.Glob(filepath.Join(m.Folder.Files, "[^.]*"))
		for _, name := range names {
			noError(m.T, os.RemoveAll(name))
		}
		m.serves("", "new")
	},
	"a copy of the folder is a backup": func(m *folderMember) {
		saved := filepath.Join(m.TempDir(), "member")
		noError(m.T, os.CopyFS(saved, os.DirFS(m.Folder.Files)))
		m.serves("old", "new")
		for range 2 {
			m.removeFolder()
			noError(m.T, os.CopyFS(m.Folder.Files, os.DirFS(saved)))
			m.serves("old", "new")
		}
	},
	"copy into an existing, empty folder": func(m *folderMember) {
		saved := filepath.Join(m.TempDir(), "member")
		noError(m.T, os.CopyFS(filepath.Join(saved, "member"), os.DirFS(m.Folder.Files)))
		m.removeFolder()
		noError(m.T, os.Rename(saved, m.Folder.Files))
		m.notice(filepath.Join("member", "member"))
		m.follow(m.refuses(offline.ErrMemberFolder)[1])
		m.serves("old", "new")
	},
	"copy into a folder that has data": func(m *folderMember) {
		saved := filepath.Join(m.TempDir(), "member")
		noError(m.T, os.CopyFS(saved, os.DirFS(m.Folder.Files)))
		m.serves("old", "new")
		for advice, want := range []string{"new", "old"} {
			noError(m.T, os.CopyFS(filepath.Join(m.Folder.Files, "member"), os.DirFS(saved)))
			m.follow(m.refuses(offline.ErrMemberFolder)[advice])
			m.serves(want, "newer")
		}
	},
	"etcdutl's folder inside an empty folder": func(m *folderMember) {
		m.removeFolder()
		noError(m.T, os.CopyFS(filepath.Join(m.Folder.Files, "member"), os.DirFS(etcdFolder("restored"))))
		m.follow(m.refuses(offline.ErrMemberFolder)[1])
		m.serves("v", "new")
	},
	"restore job after a recovery": func(m *folderMember) {
		_, err := offline.Recover(m.dirs(), offline.RecoverOptions{})
		noError(m.T, err)
		for range 2 {
			m.hasOnlyFolder()
			m.removeFolder()
			m.addEtcdFiles("restored")
			m.notice("imports")
			m.serves("v", "new")
			m.serves("new", "new")
			m.keepsEtcdFiles("restored")
			m.hasSetAside(0)
		}
	},
	"restored folder replaces the WAL too, --wal-dir": func(m *folderMember) {
		m.removeFolder()
		m.addEtcdFiles("restored")
		m.serves("v", "new")
		m.serves("new", "new")
		m.hasSetAside(1)
	},
	"folder of an import elsewhere": func(m *folderMember) {
		other := newFolderMember(m.T, false)
		other.cfg.InitialAdvertisePeerURLs = m.cfg.InitialAdvertisePeerURLs
		_, err := offline.Import(other.cfg, m.backup(), offline.ImportOptions{})
		noError(m.T, err)
		other.hasOnlyFolder()
		m.serves("old", "new")
		m.removeFolder()
		noError(m.T, os.Rename(other.Folder.Files, m.Folder.Files))
		m.serves("old", "new")
	},
	"scripts find member/wal, --wal-dir": func(m *folderMember) {
		wal := filepath.Join(m.Folder.Files, "wal")
		noError(m.T, os.Remove(wal)) // fails unless the directory is empty
		m.serves("old", "new")
		noError(m.T, os.Remove(wal))
	},
	"a failed first start leaves no folder": func(m *folderMember) {
		m.removeFolder()
		cfg := m.listening()
		cfg.InitialCluster = "other=" + freeURL(m)
		if startError(cfg) == nil {
			m.Fatal("the member has started")
		}
		noError(m.T, os.Remove(m.Data)) // fails unless the directory is empty
	},
	"deleted marker": func(m *folderMember) {
		noError(m.T, os.RemoveAll(m.Marker()))
		m.serves("old", "new")
		noError(m.T, os.Remove(filepath.Join(m.Marker(), "README")))
	},
	"the folder as the data directory": func(m *folderMember) {
		m.cfg.DataDir = m.Folder.Files
		m.serves("old", "new")
		m.cfg.DataDir = m.Data
		m.serves("new", "new")
	},
	"empty database of a refused etcd": func(m *folderMember) {
		database, err := bbolt.Open(m.Database(), 0o600, nil)
		noError(m.T, err, database.Close())
		m.notice("")
		m.serves("old", "new")
	},
	"etcd's files copied over the data": func(m *folderMember) {
		m.addEtcdFiles("restored")
		text := fmt.Sprint(startError(m.listening()))
		if first, _, _ := strings.Cut(text, "`"); !strings.HasSuffix(first, "to keep Holdfast's data, run ") || !strings.Contains(text, "revisions jump") {
			m.Fatal(text)
		}
		m.follow(m.refuses(server.ErrForeign)[0])
		m.serves("old", "new")
	},
	"committed write only in etcd's WAL": func(m *folderMember) {
		m.removeFolder()
		m.addEtcdFiles("stopped")
		older, err := os.ReadFile(filepath.Join(etcdFolder("restored"), "snap", "db"))
		noError(m.T, err, os.WriteFile(m.Database(), older, 0o600))
		if command := m.refuses(server.ErrForeign)[0]; !strings.Contains(command, "--allow-missing-writes") {
			m.Errorf("%s would be refused", command)
		}
	},
	"import into etcd's directory": func(m *folderMember) {
		m.removeFolder()
		m.addEtcdFiles("stopped")
		m.refuses(server.ErrForeign)
		_, err := offline.Import(m.cfg, m.Database(), offline.ImportOptions{Unchecked: true})
		noError(m.T, err)
		if got := contents(m.T, m.FS, m.Folder.Files); !maps.Equal(got, contents(m.T, m.FS, etcdFolder("stopped"))) {
			m.Fatalf("the refusal or the import has changed etcd's folder: %v", got)
		}
		noError(m.T, os.Chmod(m.Database(), 0o660), os.Chtimes(m.Database(), time.Now(), time.Now()))
		log := new(strings.Builder) // the handler serializes its writes, and the member has stopped before the read
		m.cfg.Logger = slog.New(slog.NewTextHandler(log, nil))
		m.serves("later", "new")
		m.serves("new", "new")
		m.keepsEtcdFiles("stopped")
		m.hasOnlyFolder()
		if !strings.Contains(log.String(), "member/etcd-1 ") {
			m.Errorf("the log doesn't name etcd's folder:\n%s", log)
		}
	},
	"etcd still runs after the import": func(m *folderMember) {
		m.removeFolder()
		m.addEtcdFiles("stopped")
		_, err := offline.Import(m.cfg, m.Database(), offline.ImportOptions{Unchecked: true})
		noError(m.T, err)
		lock, err := m.FS.Lock(m.Database())
		noError(m.T, err)
		if err := startError(m.listening()); !errors.Is(err, datadir.EtcdRuns) {
			m.Fatalf("the start returned %v", err)
		}
		noError(m.T, lock.Close())
		m.serves("later", "new")
	},
	"import into etcd's directory, with the WAL in the folder": func(m *folderMember) {
		m.removeFolder()
		m.addEtcdFiles("stopped")
		m.cfg.WALDir = m.Folder.WAL
		_, err := offline.Import(m.cfg, m.Database(), offline.ImportOptions{Unchecked: true})
		noError(m.T, err)
		m.serves("later", "new")
		m.keepsEtcdFiles("stopped")
	},
	"folder on its own volume": func(m *folderMember) {
		m.removeFolder()
		volume := m.TempDir()
		noError(m.T, os.Symlink(volume, m.Folder.Files))
		m.serves("", "new")
		noError(m.T, os.Rename(volume, volume+".unmounted"))
		if startError(m.listening()) == nil {
			m.Fatal("the member started without its volume")
		}
		noError(m.T, os.Rename(volume+".unmounted", volume))
		m.serves("new", "new")
	},
	"superblock copied after the WAL": func(m *folderMember) {
		saved := m.TempDir()
		c := &cluster{t: m.T, configs: []server.Config{m.listening()}, members: make([]*server.Server, 1)}
		c.start(0)
		c.ready(0)
		segments, err := filepath.Glob(filepath.Join(m.Folder.WAL, "*.wal"))
		for _, name := range segments {
			content, err := os.ReadFile(name)
			if !os.IsNotExist(err) { // the start recycles a segment
				noError(m.T, err, os.WriteFile(filepath.Join(saved, filepath.Base(name)), content, 0o600))
			}
		}
		noError(m.T, err)
		_, err = c.client().Put(within(m, poll.Limit), "k", "later")
		noError(m.T, err)
		c.stop()
		noError(m.T, os.Rename(filepath.Join(m.Folder.WAL, "super"), filepath.Join(saved, "super")), os.RemoveAll(m.Folder.WAL), os.Rename(saved, m.Folder.WAL))
		if err := startError(m.listening()); !strings.Contains(fmt.Sprint(err), "copied while the member ran") {
			m.Fatal(err)
		}
		_, err = offline.Recover(m.dirs(), offline.RecoverOptions{AcceptLoss: true})
		noError(m.T, err)
		m.serves("old", "new")
	},
}

func TestMemberFolder(t *testing.T) {
	for name, story := range folderStories {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newFolderMember(t, strings.HasSuffix(name, "--wal-dir"))
			m.serves("", "old")
			story(m)
		})
	}
}

func TestMemberFolderRemovedWhileRunning(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	noError(t, os.RemoveAll(filepath.Join(c.configs[0].DataDir, "member")))
	poll.Until(t, "the member to notice the removal", func() bool { return strings.Contains(c.members[0].Status().DataDirRemoved, "member") })
	if _, err := c.client().Put(within(t, time.Second), "k", "v"); err == nil {
		t.Error("the member acknowledged a write that its next start lacks")
	}
	// The WAL may have been preparing its next segment, which the member refuses after the removal.
	if err := c.members[0].Stop(); err != nil && !strings.Contains(err.Error(), "was removed") {
		t.Errorf("stop: %v", err)
	}
	c.members = nil
}

// openOn performs the disk operations of a start, without sockets and with small segments.
func (m *folderMember) openOn(fs disk.FS) error {
	if err := m.settle(fs); err != nil {
		return err
	}
	return m.openAt(fs, m.Folder)
}

// settle performs the disk operations that precede the opening of the WAL.
func (m *folderMember) settle(fs disk.FS) error {
	set, err := settings.CheckNew(m.cfg)
	noError(m.T, err)
	s := offline.Startup{FS: fs, Settings: set, Log: m.cfg.Logger}
	if err := errors.Join(fs.MkdirAll(m.Data), s.CheckDataDir()); err != nil {
		return err
	}
	_, err = s.SettleMemberFolder()
	return err
}

func (m *folderMember) openAt(fs disk.FS, place datadir.Place) error {
	set, err := settings.CheckNew(m.cfg)
	noError(m.T, err)
	if _, err := recovery.Prepare(fs, place.Files, place.WAL); err != nil {
		return err
	}
	c := replica.DefaultConfig()
	c.FS, c.Dir, c.LogDir, c.Rand, c.SegmentBytes = fs, place.Files, place.WAL, machine.NewRand(), wal.SegmentBytesMin
	c.Member, c.Cluster, c.Initial = raft.NodeID(set.Member), set.Cluster, set.Initial
	if id, err := wal.Identify(fs, place.WAL); err == nil {
		c.Member, c.Cluster = raft.NodeID(id.Member), id.Cluster
	}
	r, err := replica.Open(c)
	if err != nil {
		return err
	}
	return r.Close()
}
