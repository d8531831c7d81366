package server

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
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
	cfg Config
}

func newFolderMember(t *testing.T, separateWAL bool) *folderMember {
	cfg := DefaultConfig()
	cfg.Name, cfg.DataDir, cfg.Logger = "n1", t.TempDir(), slog.New(slog.DiscardHandler)
	cfg.InitialAdvertisePeerURLs = freeURL(t)
	cfg.Seams.NewPorts = true
	cfg.WALDir = cfg.DataDir
	if separateWAL {
		cfg.WALDir = t.TempDir()
	}
	return &folderMember{t, datadir.Dirs{FS: disk.OS{}, Data: cfg.DataDir, WAL: cfg.WALDir}, cfg}
}

// listening returns the settings with unused ports, so that no start depends on the previous stop.
func (m *folderMember) listening() Config {
	cfg, client := m.cfg, freeURL(m)
	cfg.ListenClientURLs, cfg.AdvertiseClientURLs, cfg.ListenPeerURLs = client, client, freeURL(m)
	return cfg
}

func (m *folderMember) dirs() offline.DataDirs { return offline.DataDirs{Data: m.Data, Log: m.WAL} }

// serves starts the member, expects a value under the key k, and replaces the value.
func (m *folderMember) serves(want, next string) {
	m.Helper()
	c := &cluster{t: m.T, configs: []Config{m.listening()}, members: make([]*Server, 1)}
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

// follow runs advice that consists of rm, mkdir, mv and holdfast recover --set-aside.
func (m *folderMember) follow(advice string) {
	m.Helper()
	for command := range strings.SplitSeq(advice, " && ") {
		var err error
		switch words := strings.Fields(strings.ReplaceAll(command, "'", "")); words[0] {
		case "rm":
			err = os.RemoveAll(words[len(words)-1])
		case "mkdir":
			err = os.Mkdir(words[1], 0o700)
		case "mv":
			err = os.Rename(words[1], words[2])
		default:
			_, err = offline.SetDataAside(m.dirs())
		}
		noError(m.T, err)
	}
}

func (m *folderMember) hasSetAside(want int) {
	m.Helper()
	copies, err := setaside.List(m.Data, m.WAL)
	if err != nil || len(copies) != want {
		m.Fatalf("set-aside data: %v, %v; want %d copies", copies, err, want)
	}
}

func (m *folderMember) removeFolder() { noError(m.T, os.RemoveAll(m.Folder())) }

// addEtcdFiles copies a folder that etcd has written over the member folder.
func (m *folderMember) addEtcdFiles(name string) {
	noError(m.T, os.RemoveAll(filepath.Join(m.Folder(), "snap")), os.RemoveAll(filepath.Join(m.Folder(), "wal")),
		os.CopyFS(m.Folder(), os.DirFS(filepath.Join("offline", "datadir", "testdata", name))))
}

// openAsRelease opens the WAL without a look at the folder, as a released version does.
func (m *folderMember) openAsRelease() {
	log, _, err := wal.Open(wal.Options{FS: m.FS, Dir: m.WAL, Salt: rand.Uint64})
	noError(m.T, err)
	noError(m.T, log.Close())
}

func (m *folderMember) backup() string {
	file := filepath.Join(m.TempDir(), "backup.db")
	_, err := offline.Salvage(m.dirs(), offline.SalvageOptions{File: file})
	noError(m.T, err)
	return file
}

// lacksEtcdWALDir is the test by which an init container detects a lost disk.
func (m *folderMember) lacksEtcdWALDir() bool {
	info, err := os.Stat(filepath.Join(m.Folder(), "wal"))
	return err != nil || !info.IsDir()
}

// withWALInFolder returns a new member with --wal-dir=DIR/member/wal.
func (m *folderMember) withWALInFolder() *folderMember {
	m = newFolderMember(m.T, false)
	m.WAL = filepath.Join(m.Folder(), "wal")
	m.cfg.WALDir = m.WAL
	return m
}

// Each story begins with a stopped member whose key k is "old".
var folderStories = map[string]func(m *folderMember){
	"reset, --wal-dir": func(m *folderMember) {
		m.notice("")
		m.removeFolder()
		if c, err := offline.CheckData(m.dirs()); err != nil || c.Keys != 1 || !strings.Contains(c.FolderNotice, "resets") {
			m.Fatalf("check: %+v, %v", c, err)
		}
		m.serves("", "new")
		m.serves("new", "new")
		old, err := offline.FindData(filepath.Join(m.Data, "before-recovery", "1"), m.WAL)
		noError(m.T, err)
		if c, err := offline.CheckData(old); err != nil || c.Keys != 1 || c.FolderNotice != "" {
			m.Fatalf("check of the old data: %+v, %v", c, err)
		}
	},
	"emptied folder": func(m *folderMember) {
		names, _ := filepath.Glob(filepath.Join(m.Folder(), "[^.]*"))
		for _, name := range names {
			noError(m.T, os.RemoveAll(name))
		}
		m.serves("", "new")
	},
	"scripts find member/wal, --wal-dir": func(m *folderMember) {
		file := m.backup()
		for name, command := range map[string]func(){
			"start":   func() { m.serves("old", "old") }, // as after release 0.9, or a script that removes only member/wal
			"restore": func() { _, err := offline.Restore(m.cfg, file, offline.ImportOptions{}); noError(m.T, err) },
			"import": func() {
				m.removeFolder()
				_, err := offline.Import(m.cfg, file, offline.ImportOptions{})
				noError(m.T, err)
			},
		} {
			noError(m.T, os.Remove(filepath.Join(m.Folder(), "wal"))) // fails unless the directory is empty
			command()
			if m.lacksEtcdWALDir() {
				m.Fatalf("no member/wal after the %s", name)
			}
		}
	},
	"WAL in the folder, etcd's database beside the data": func(m *folderMember) {
		m = m.withWALInFolder()
		m.serves("", "old")
		noError(m.T, os.CopyFS(m.Folder(), os.DirFS(filepath.Join("offline", "datadir", "testdata", "stopped"))))
		m.follow(m.refuses(ErrForeign)[0])
		m.serves("old", "new")
	},
	"WAL in the folder, migration": func(m *folderMember) {
		m = m.withWALInFolder()
		m.addEtcdFiles("stopped")
		_, afterImport, _ := strings.Cut(m.refuses(ErrForeign)[0], " && ")
		_, err := offline.Import(m.cfg, m.Database(), offline.ImportOptions{Unchecked: true})
		noError(m.T, err)
		m.follow(afterImport)
		m.serves("later", "new")
	},
	"WAL in the folder, reset after a rollback": func(m *folderMember) {
		m = m.withWALInFolder()
		m.serves("", "old")
		m.openAsRelease()
		noError(m.T, os.Remove(m.Marker()))
		m.follow(m.refuses(ErrMemberFolder)[1])
		m.serves("", "new")
		old, err := offline.FindData(filepath.Join(m.Data, "before-recovery", "1"), m.WAL)
		noError(m.T, err)
		if c, err := offline.CheckData(old); err != nil || c.Keys != 1 {
			m.Fatalf("check of the old data: %+v, %v", c, err)
		}
	},
	"released directory": func(m *folderMember) {
		m.removeFolder()
		noError(m.T, os.Remove(m.Record()))
		m.serves("old", "new")
		m.removeFolder()
		m.serves("", "new")
	},
	"rollback, --wal-dir": func(m *folderMember) {
		m.openAsRelease()
		m.serves("old", "new")
		m.removeFolder()
		m.openAsRelease()
		m.follow(m.refuses(ErrMemberFolder)[0])
		m.serves("new", "new")
		m.hasSetAside(0)
		m.openAsRelease()
		m.removeFolder()
		m.follow(m.refuses(ErrMemberFolder)[1])
		m.serves("", "new")
	},
	"reset after failed starts": func(m *folderMember) {
		_, err := offline.Restore(m.cfg, m.backup(), offline.ImportOptions{})
		noError(m.T, err, os.RemoveAll(filepath.Join(m.Data, replica.SnapshotDir)))
		for range 2 {
			if startError(m.listening()) == nil {
				m.Fatal("the member started without its snapshot")
			}
		}
		m.removeFolder()
		m.serves("", "new")
	},
	"damaged marks": func(m *folderMember) {
		for _, name := range []string{m.Marker(), m.Record()} {
			for _, content := range []string{"", "{}"} {
				noError(m.T, os.WriteFile(name, []byte(content), 0o600), startError(m.listening()))
			}
		}
		m.serves("old", "new")
	},
	"copy of the folder alone": func(m *folderMember) {
		other := newFolderMember(m.T, false)
		noError(m.T, os.CopyFS(other.Folder(), os.DirFS(m.Folder())))
		other.follow(other.refuses(ErrMemberFolder)[0])
		other.serves("", "new")
	},
	"older copy of the folder": func(m *folderMember) {
		saved := filepath.Join(m.TempDir(), "member")
		noError(m.T, os.CopyFS(saved, os.DirFS(m.Folder())))
		m.serves("old", "new")
		m.removeFolder()
		noError(m.T, os.Rename(saved, m.Folder()))
		m.follow(m.refuses(ErrMemberFolder)[0])
		m.serves("new", "new")
	},
	"folder moved back after a reset": func(m *folderMember) {
		saved := filepath.Join(m.Data, "saved")
		noError(m.T, os.Rename(m.Folder(), saved))
		m.serves("", "new")
		m.removeFolder()
		noError(m.T, os.Rename(saved, m.Folder()))
		m.notice(filepath.Join("before-recovery", "1"))
		m.refuses(ErrMemberFolder)
	},
	"etcd started by mistake": func(m *folderMember) {
		m.addEtcdFiles("stopped")
		text := fmt.Sprint(startError(m.listening()))
		if first, _, _ := strings.Cut(text, "`"); !strings.HasSuffix(first, "to keep Holdfast's data, run ") || !strings.Contains(text, "revisions jump") {
			m.Fatal(text)
		}
		m.follow(m.refuses(ErrForeign)[0])
		m.serves("old", "new")
	},
	"committed write only in etcd's WAL": func(m *folderMember) {
		m.addEtcdFiles("stopped")
		older, err := os.ReadFile(filepath.Join("offline", "datadir", "testdata", "restored", "snap", "db"))
		noError(m.T, err, os.WriteFile(m.Database(), older, 0o600))
		if command := m.refuses(ErrForeign)[1]; !strings.Contains(command, "--allow-missing-writes") {
			m.Errorf("%s would be refused, after moving etcd's folder", command)
		}
	},
	"commands override a removal, --wal-dir": func(m *folderMember) {
		file := m.backup()
		for _, command := range []func() error{
			func() error { _, err := offline.Recover(m.dirs(), offline.RecoverOptions{}); return err },
			func() error { _, err := offline.Restore(m.cfg, file, offline.ImportOptions{}); return err },
			func() error { _, err := offline.Import(m.cfg, file, offline.ImportOptions{}); return err },
		} {
			m.removeFolder()
			_, err := offline.PlanRecovery(m.dirs())
			noError(m.T, err)
			m.notice("resets")
			noError(m.T, command())
			m.serves("old", "new")
		}
	},
	"restored folder moved in, --wal-dir": func(m *folderMember) {
		for round := 1; round <= 2; round++ {
			m.removeFolder()
			m.addEtcdFiles("restored")
			m.notice("imports")
			m.serves("v", "new")
			m.serves("new", "new")
			m.hasSetAside(round)
		}
		_, err := offline.Restore(m.cfg, m.backup(), offline.ImportOptions{}) // the imported files are no obstacle
		noError(m.T, err, startError(m.listening()), os.RemoveAll(filepath.Join(m.Folder(), "snap")))
		m.serves("new", "new")
	},
	"import is never repeated": func(m *folderMember) {
		m.removeFolder()
		m.addEtcdFiles("restored")
		m.serves("v", "new")
		other := newFolderMember(m.T, false)
		noError(m.T, os.CopyFS(other.Folder(), os.DirFS(m.Folder())))
		other.refuses(ErrMemberFolder)
		noError(m.T, os.Remove(m.Marker()))
		m.follow(m.refuses(ErrForeign)[0])
		m.serves("new", "new")
		m.removeFolder()
		m.addEtcdFiles("restored")
		m.serves("v", "new")
		_, err := offline.SetDataAside(m.dirs())
		noError(m.T, err)
		m.serves("", "new")
	},
	"etcd runs after the import": func(m *folderMember) {
		m.removeFolder()
		m.addEtcdFiles("restored")
		m.serves("v", "new")
		m.addEtcdFiles("stopped")
		m.follow(m.refuses(ErrForeign)[0])
		m.serves("new", "new")
	},
	"folder on its own volume": func(m *folderMember) {
		volume := filepath.Join(m.TempDir(), "volume")
		log := new(syncBuffer)
		m.cfg.Logger = slog.New(slog.NewTextHandler(log, nil))
		noError(m.T, os.Rename(m.Folder(), volume), os.Symlink(volume, m.Folder()))
		m.serves("old", "new")
		if !strings.Contains(log.String(), "mount point or symbolic link") {
			m.Error("the existing member logged no warning")
		}
		fresh := newFolderMember(m.T, false)
		noError(m.T, os.Symlink(m.TempDir(), fresh.Folder()))
		fresh.refuses(ErrMemberFolder)
		if _, err := offline.Import(fresh.cfg, m.backup(), offline.ImportOptions{}); !errors.Is(err, ErrMemberFolder) {
			m.Errorf("import: %v", err)
		}
		fresh.cfg.DataDir, fresh.cfg.WALDir = filepath.Join(fresh.Folder(), "holdfast"), ""
		fresh.serves("", "new")
	},
	"import in place, then changed file times": func(m *folderMember) {
		m = newFolderMember(m.T, false)
		m.addEtcdFiles("stopped")
		_, err := offline.Import(m.cfg, m.Database(), offline.ImportOptions{Unchecked: true})
		noError(m.T, err, os.Chmod(m.Database(), 0o660), os.Chmod(m.Folder(), 0o770), os.Chtimes(m.Database(), time.Now(), time.Now()))
		m.serves("later", "new")
		m.serves("new", "new")
		copied := newFolderMember(m.T, false)
		noError(m.T, os.CopyFS(copied.Data, os.DirFS(m.Data)), startError(copied.listening()))
		m.addEtcdFiles("restored")
		noError(m.T, os.Chtimes(filepath.Join(m.WAL, datadir.LockFile), time.Time{}, time.Now().Add(time.Hour)))
		m.refuses(ErrForeign)
	},
	"superblock copied after the WAL": func(m *folderMember) {
		saved := m.TempDir()
		c := &cluster{t: m.T, configs: []Config{m.listening()}, members: make([]*Server, 1)}
		c.start(0)
		c.ready(0)
		segments, err := filepath.Glob(filepath.Join(m.Data, "*.wal"))
		for _, name := range segments {
			content, err := os.ReadFile(name)
			if !os.IsNotExist(err) { // the start recycles a segment
				noError(m.T, err, os.WriteFile(filepath.Join(saved, filepath.Base(name)), content, 0o600))
			}
		}
		noError(m.T, err)
		c.put("later")
		c.stop()
		noError(m.T, os.Rename(filepath.Join(m.Data, "super"), filepath.Join(saved, "super")), os.RemoveAll(m.Data), os.Rename(saved, m.Data))
		if err := startError(m.listening()); !strings.Contains(fmt.Sprint(err), "copied while the member ran") {
			m.Fatal(err)
		}
		_, err = offline.Recover(m.dirs(), offline.RecoverOptions{AcceptLoss: true})
		noError(m.T, err)
		m.serves("old", "new")
	},
	"etcd's files beside the data": func(m *folderMember) {
		m.addEtcdFiles("restored")
		m.follow(m.refuses(ErrForeign)[0])
		m.serves("old", "new")
		m.removeFolder()
		m.addEtcdFiles("stopped")
		m.refuses(ErrForeign)
		m.removeFolder()
		noError(m.T, os.Remove(m.Record())) // now a released directory
		m.addEtcdFiles("restored")
		m.refuses(ErrForeign)
		m.hasSetAside(0)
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
		t.Error("the member acknowledged a write that its next start sets aside")
	}
	// The WAL may have been preparing its next segment, which the member refuses after the removal.
	if err := c.members[0].Stop(); err != nil && !strings.Contains(err.Error(), "was removed") {
		t.Errorf("stop: %v", err)
	}
	c.members = nil
}

// After a kill or a power cut at any disk operation of a start, the next start has the same result
// as an uninterrupted one: the old data exists exactly once, and nothing is imported twice.
func TestMemberFolderCrashAtEveryOperation(t *testing.T) {
	for _, c := range []folderCrash{
		{name: "migration", old: true, released: true},
		{name: "restart", old: true},
		{name: "reset", old: true, removed: true, separateWAL: true},
		{name: "import", restored: true},
		{name: "reset and import", old: true, removed: true, restored: true, separateWAL: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			m, before := newFolderMember(t, c.separateWAL), disk.NewMem()
			m.FS = before
			c.prepare(m)
			for k, done := 1, false; !done; k++ {
				killed := before.Clone()
				killed.SetInjector(disk.StopAt(k))
				done = m.openOn(killed) == nil
				cut := killed.Crash(rand.New(rand.NewPCG(1, uint64(k))), disk.CrashOptions{})
				killed.Kill()
				for _, fs := range []*disk.Mem{killed, cut} {
					if err := c.verify(m, fs); err != nil {
						t.Fatalf("operation %d: %v", k, err)
					}
				}
			}
		})
	}
}

// openOn performs the disk operations of a start, without sockets and with small segments.
func (m *folderMember) openOn(fs disk.FS) error {
	set, err := settings.CheckNew(m.cfg)
	noError(m.T, err)
	s := offline.Startup{FS: fs, Settings: set, Log: m.cfg.Logger}
	if err := errors.Join(fs.MkdirAll(m.Data), fs.MkdirAll(m.WAL), s.CheckDataDir()); err != nil {
		return err
	}
	if err := s.SettleMemberFolder(); err != nil {
		return err
	}
	c := replica.DefaultConfig()
	c.FS, c.Dir, c.LogDir, c.Rand, c.SegmentBytes = fs, m.Data, m.WAL, machine.NewRand(), wal.SegmentBytesMin
	c.Member, c.Cluster, c.Initial = raft.NodeID(set.Member), set.Cluster, set.Initial
	if id, err := wal.Identify(fs, m.WAL); err == nil {
		c.Member, c.Cluster = raft.NodeID(id.Member), id.Cluster
	}
	r, err := replica.Open(c)
	if err != nil {
		return err
	}
	s.MarkAfterStart(true)
	return r.Close()
}

type folderCrash struct {
	name                                          string
	old, released, removed, restored, separateWAL bool
}

func (c *folderCrash) prepare(m *folderMember) {
	if c.old {
		database := filepath.Join("offline", "datadir", "testdata", "stopped", "snap", "db") // revision 3; "restored" has 2
		_, err := offline.Import(onDisk(m.cfg, m.FS), database, offline.ImportOptions{Unchecked: true})
		noError(m.T, err, m.openOn(m.FS))
	}
	if c.released || c.removed {
		noError(m.T, m.FS.Remove(m.Marker()), m.FS.SyncDir(m.Folder()))
	}
	if c.released {
		noError(m.T, m.FS.Remove(m.Record()), m.FS.SyncDir(m.Data))
	}
	if c.restored {
		m.addEtcdFiles("restored")
	}
}

func (c *folderCrash) verify(m *folderMember, fs disk.FS) error {
	if err := m.openOn(fs); err != nil {
		return err
	}
	want := map[string]int64{"": 1} // revisions, by directory
	switch {
	case c.restored:
		want[""] = 2
	case !c.removed:
		want[""] = 3
	}
	if c.removed {
		want["before-recovery/1"] = 3
	}
	for _, name := range []string{"", "before-recovery/1", "before-recovery/2"} {
		var revision int64
		if found, err := replica.Salvage(fs, filepath.Join(m.Data, name), filepath.Join(m.WAL, name)); err == nil {
			revision = found.Revision
		}
		if revision != want[name] {
			return fmt.Errorf("%q has revision %d, want %d", name, revision, want[name])
		}
	}
	d := datadir.Dirs{FS: fs, Data: m.Data, WAL: m.WAL}
	if state, err := d.Examine(); err != nil || state != datadir.Plain || d.Outdated() {
		return fmt.Errorf("state %d after the start: %v", state, err)
	}
	return nil
}
