package offline_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/server/offline"
	"github.com/holdfast-db/holdfast/server/offline/datadir"
	"github.com/holdfast-db/holdfast/wal"
)

// This file crashes the move from the older layout. test/compat moves directories that release 0.10 has written.

// Revisions of the test data.
const (
	emptyRevision    = 1
	restoredRevision = 2 + 1e9 // of etcd's folder "restored", after the start has raised it
	olderRevision    = 3       // of etcd's folder "stopped", from which the older layout is made
)

type moveCase struct {
	name string
	// older creates the older layout, with set-aside data. removed then removes its marker.
	older, removed, separateWAL bool
	etcd                        string // the test data in the folder
	volume                      string // a directory below the data directory that is a mount point
}

// After a kill or a power cut at any disk operation of the move, and after a second one during the next start, a
// start has the same result as an uninterrupted one.
func TestMoveCrashAtEveryOperation(t *testing.T) {
	for _, c := range []moveCase{
		{name: "plain", older: true},
		{name: "--wal-dir", older: true, separateWAL: true},
		{name: "volume at member", older: true, volume: "member"},
		{name: "volume at the WAL", older: true, volume: "member/wal"},
		{name: "pending reset", older: true, removed: true},
		{name: "pending reset, --wal-dir", older: true, removed: true, separateWAL: true},
		{name: "pending restore", older: true, removed: true, etcd: "restored"},
		{name: "restore", etcd: "restored"},
		{name: "import into etcd's directory", older: true, etcd: "stopped", volume: "member"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			m, before := newFolderMember(t, c.separateWAL), disk.NewMem()
			c.prepare(m, before)
			want := c.expectedFiles(m, before)
			for k, done := 1, false; !done; k++ {
				random := rand.New(rand.NewPCG(1, uint64(k)))
				var interrupted []*disk.Mem
				interrupted, done = c.interrupt(m, before, k, random)
				for _, fs := range interrupted {
					c.checkOlderReleaseView(m, fs)
					again, _ := c.interrupt(m, fs, 1+random.IntN(60), random)
					for _, fs := range []*disk.Mem{fs, again[1]} {
						if err := c.verify(m, fs, want); err != nil {
							t.Fatalf("operation %d: %v", k, err)
						}
					}
				}
			}
		})
	}
}

// interrupt stops a start at its k-th operation, and returns the disk after a kill and after a power cut.
func (c moveCase) interrupt(m *folderMember, before *disk.Mem, k int, random *rand.Rand) (disks []*disk.Mem, done bool) {
	killed, stop, stopped := before.Clone(), disk.StopAt(k), false
	killed.SetInjector(c.mounted(m, func(op disk.Op) disk.Fault {
		fault := stop(op)
		stopped = stopped || fault.Err != nil
		return fault
	}))
	if err := m.settle(killed); err != nil && !stopped {
		m.Fatal(err)
	}
	cut := killed.Crash(random, disk.CrashOptions{})
	killed.Kill()
	killed.SetInjector(nil)
	return []*disk.Mem{killed, cut}, !stopped
}

// mounted refuses renames into the volume, as the kernel does.
func (c moveCase) mounted(m *folderMember, next disk.Injector) disk.Injector {
	volume := path.Join(m.Data, c.volume) + "/"
	return func(op disk.Op) disk.Fault {
		fault := next(op)
		if fault.Err == nil && op.Kind == disk.OpRename && strings.HasPrefix(op.Name, volume) != strings.HasPrefix(op.NewName, volume) && c.volume != "" {
			return disk.Fault{Err: syscall.EXDEV}
		}
		return fault
	}
}

func (c moveCase) prepare(m *folderMember, fs *disk.Mem) {
	noError(m.T, fs.MkdirAll(m.Folder.Files))
	if c.older {
		m.writeOlderLayout(fs)
	}
	if c.removed || c.etcd == "stopped" {
		noError(m.T, recovery.DropNote(fs, m.Marker()))
	}
	if c.etcd == "" {
		return
	}
	m.addEtcdFiles(c.etcd) // the start reads etcd's files from the operating system, and moves the simulated files
	copyTree(m.T, disk.OS{}, etcdFolder(c.etcd), fs, m.Folder.Files)
	if c.etcd == "stopped" {
		noError(m.T, datadir.At(fs, m.Data, m.cfg.WALDir).MarkUnused())
	}
}

// writeOlderLayout creates the files that release 0.10 has after a restore and a start.
func (m *folderMember) writeOlderLayout(fs *disk.Mem) {
	imported := disk.NewMem()
	_, err := offline.Import(onDisk(m.cfg, imported), filepath.Join(etcdFolder("stopped"), "snap", "db"), offline.ImportOptions{Unchecked: true})
	noError(m.T, err)
	for _, dir := range []string{"", "before-recovery/1"} {
		copyTree(m.T, imported, path.Join(m.Folder.Files, "snap"), fs, path.Join(m.Older.Files, dir, "snap"))
		copyTree(m.T, imported, m.Folder.WAL, fs, path.Join(m.Older.WAL, dir))
	}
	noError(m.T, recovery.DropNote(fs, path.Join(m.Older.WAL, "before-recovery/1", datadir.LockFile)), m.openAt(fs, m.Older))
	id, err := wal.Identify(fs, m.Older.WAL)
	noError(m.T, err,
		recovery.SaveNote(fs, path.Join(m.Data, "tokens.json"), "tokens"),
		recovery.SaveNote(fs, m.Marker(), map[string]any{"id": 7, "serial": 1}),
		recovery.SaveNote(fs, m.Record(), map[string]any{"id": 7, "serial": 1, "incarnation": id.Incarnation, "boot": wal.Boots(fs, m.Older.WAL)}))
}

func copyTree(t *testing.T, source disk.FS, from string, fs disk.FS, to string) {
	for name := range contents(t, source, from) {
		target := path.Join(to, name)
		noError(t, fs.MkdirAll(path.Dir(target)))
		file, err := fs.Create(target)
		noError(t, err)
		_, err = file.WriteAt(readFile(t, source, path.Join(from, name)), 0)
		noError(t, err, file.SyncData(), file.Close(), fs.SyncDir(path.Dir(target)))
	}
}

// expectedFiles returns where the manual says that each file is after the move.
func (c moveCase) expectedFiles(m *folderMember, fs disk.FS) map[string]uint64 {
	want := map[string]uint64{}
	for _, root := range m.Older.List() {
		for name, hash := range contents(m.T, fs, root) {
			home, isWAL := m.Folder.Files, wal.IsName(path.Base(name))
			if isWAL {
				home = m.Folder.WAL
			}
			switch {
			case name == "member/holdfast.json" || name == "member.json" || path.Base(name) == datadir.LockFile:
			case strings.HasPrefix(name, "member/"):
				want[path.Join(home, "etcd-1", name)] = hash
			case c.removed && (isWAL && path.Dir(name) == "." || path.Dir(name) == "snap"):
				want[path.Join(home, "before-recovery/2", name)] = hash
			default:
				want[path.Join(home, name)] = hash
			}
		}
	}
	return want
}

// checkOlderReleaseView covers a rollback after the crash. Release 0.10 must refuse the marker, or find all of its files.
func (c moveCase) checkOlderReleaseView(m *folderMember, fs disk.FS) {
	if _, notDir := fs.List(m.Marker()); notDir == nil || !c.older || c.removed {
		return
	}
	if found, err := replica.Salvage(fs, m.Older.Files, m.Older.WAL); err != nil || found.Revision != olderRevision {
		m.Fatalf("the older release would not refuse the directory, but its data is incomplete: %v", err)
	}
	inData, _ := fs.List(m.Data)
	inFolder, _ := fs.List(m.Folder.Files)
	if c.etcd == "" && slices.Contains(inData, "member.json") && !slices.Contains(inFolder, "holdfast.json") {
		m.Fatal("the older release would reset the member")
	}
}

func (c moveCase) verify(m *folderMember, fs *disk.Mem, want map[string]uint64) error {
	fs.SetInjector(c.mounted(m, func(disk.Op) disk.Fault { return disk.Fault{} }))
	if err := m.settle(fs); err != nil {
		return err
	}
	fs = fs.Crash(rand.New(rand.NewPCG(2, 2)), disk.CrashOptions{}) // a completed move is durable
	got := map[string]uint64{}
	for _, root := range m.Older.List() {
		for name, hash := range contents(m.T, fs, root) {
			if root == m.Data && !strings.HasPrefix(name, "member/") {
				return fmt.Errorf("%s is outside the folder", name)
			}
			got[path.Join(root, name)] = hash
		}
	}
	for name, hash := range want {
		if found, exists := got[name]; !exists || found != hash {
			return fmt.Errorf("%s is missing or differs; the files are %q", name, slices.Sorted(maps.Keys(got)))
		}
	}
	if err := m.openOn(fs); err != nil {
		return err
	}
	return c.verifyRevision(m, fs)
}

func (c moveCase) verifyRevision(m *folderMember, fs disk.FS) error {
	want := int64(olderRevision)
	if c.etcd == "restored" {
		want = restoredRevision
	} else if c.removed {
		want = emptyRevision
	}
	found, err := replica.Salvage(fs, m.Folder.Files, m.Folder.WAL)
	if err != nil || found.Revision != want {
		return fmt.Errorf("found %+v, %v; want revision %d", found, err, want)
	}
	if extra := contents(m.T, fs, path.Join(m.Folder.WAL, "before-recovery/3")); len(extra) > 0 {
		return errors.New("data was set aside twice")
	}
	return nil
}

// An import that is resumed without its --wal-dir must not leave an empty member.
func TestMoveResumedWithOtherWALDir(t *testing.T) {
	t.Parallel()
	c, m, fs := moveCase{etcd: "restored"}, newFolderMember(t, true), disk.NewMem()
	c.prepare(m, fs)
	fs.SetInjector(disk.FailOn(disk.OpMkdir, ".touch", 1, 1, disk.ErrIO))
	forgot := *m
	forgot.cfg.WALDir = ""
	if m.settle(fs) == nil || forgot.settle(fs) == nil {
		t.Fatal("the import was not interrupted, or was completed without its WAL")
	}
	noError(t, m.openOn(fs), c.verifyRevision(m, fs))
}

// While a part of the data is in each layout, a command would read or replace only one part.
func TestCommandsRefuseUnfinishedMove(t *testing.T) {
	t.Parallel()
	m := newFolderMember(t, false)
	m.serves("", "old")
	file := m.backup()
	noError(t, os.WriteFile(filepath.Join(m.Folder.Files, "moving.json"), []byte("{}"), 0o600),
		os.Rename(filepath.Join(m.Folder.WAL, "super"), filepath.Join(m.Data, "super")))
	_, findErr := offline.FindData(m.Data, "")
	_, recoverErr := offline.Recover(m.dirs(), offline.RecoverOptions{AcceptLoss: true})
	_, restoreErr := offline.Restore(m.cfg, file, offline.ImportOptions{})
	_, salvageErr := offline.Salvage(m.dirs(), offline.SalvageOptions{File: file + "2", WithoutLog: true})
	for _, err := range []error{findErr, recoverErr, restoreErr, salvageErr} {
		if !errors.Is(err, datadir.ErrMoving) {
			t.Errorf("a command returned %v", err)
		}
	}
	m.serves("old", "new")
}
