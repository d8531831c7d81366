package server

import (
	"encoding/json"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/server/offline"
	"github.com/holdfast-db/holdfast/wal"
)

// restoreMovable does the work of "snapshot restore". The snapshot has revision 2, and its key k is "v".
func (m *folderMember) restoreMovable(raise uint64) offline.Imported {
	cfg := m.cfg
	cfg.InitialClusterToken = "only-for-the-restore"
	database := filepath.Join("offline", "datadir", "testdata", "restored", "snap", "db")
	got, err := offline.Import(cfg, database, offline.ImportOptions{Unchecked: true, MovableFolder: true, RaiseRevision: raise})
	noError(m.T, err)
	return got
}

// elsewhere returns the same member with another directory.
func (m *folderMember) elsewhere() *folderMember {
	other := newFolderMember(m.T, false)
	other.cfg.InitialAdvertisePeerURLs = m.cfg.InitialAdvertisePeerURLs
	return other
}

func (m *folderMember) takeFolder(from *folderMember) {
	m.removeFolder()
	noError(m.T, os.CopyFS(m.Folder(), os.DirFS(from.Folder())))
}

// servesRestore expects the restore's data, IDs and revision, and that a restart keeps a later write.
func (m *folderMember) servesRestore(want offline.Imported) {
	m.Helper()
	m.serves("v", "new")
	m.serves("new", "new")
	found, err := replica.Salvage(m.FS, m.Data, m.WAL)
	noError(m.T, err)
	revision := found.Revision
	id, err := wal.Identify(m.FS, m.WAL)
	if err != nil || id.Member != want.Member || id.Cluster != want.Cluster || revision != want.Revision+2 || m.HasSeed() {
		m.Fatalf("%+v, revision %d, seed %v, %v; want two puts after %+v", id, revision, m.HasSeed(), err, want)
	}
}

func TestMovedFolder(t *testing.T) {
	for name, story := range map[string]func(m, restored *folderMember){
		"over old data": func(m, restored *folderMember) {
			m.serves("", "old")
			want := restored.restoreMovable(1000)
			for round := 1; round <= 2; round++ {
				m.takeFolder(restored)
				m.notice("imports")
				m.servesRestore(want)
				m.hasSetAside(round)
			}
		},
		"into an empty directory, with the restore's --wal-dir": func(m, restored *folderMember) {
			restored.cfg.WALDir = m.WAL
			want := restored.restoreMovable(0)
			m.takeFolder(restored)
			m.servesRestore(want)
		},
		"whole directory, and then its used folder": func(m, restored *folderMember) {
			want := restored.restoreMovable(1000)
			restored.notice("")
			restored.servesRestore(want)
			restored.hasSetAside(0)
			m.takeFolder(restored)
			m.refuses(ErrMemberFolder)
		},
		"incomplete copy": func(m, restored *folderMember) {
			m.serves("", "old")
			restored.restoreMovable(0)
			m.takeFolder(restored)
			noError(m.T, os.Truncate(m.Seed(), 4096))
			m.follow(m.refuses(ErrMemberFolder)[0])
			m.serves("old", "new")
		},
		"under a running member": func(m, restored *folderMember) {
			restored.restoreMovable(0)
			c := &cluster{t: m.T, configs: []Config{m.listening()}, members: make([]*Server, 1)}
			c.start(0)
			defer c.members[0].Stop() // may report the replacement
			c.ready(0)
			c.put("old")
			noError(m.T, os.Rename(restored.Seed(), m.Seed()), os.Rename(restored.Marker(), m.Marker()))
			poll.Until(m.T, "the member to notice", func() bool { return strings.Contains(c.members[0].Status().DataDirRemoved, "replaced") })
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newFolderMember(t, strings.HasSuffix(name, "--wal-dir"))
			story(m, m.elsewhere())
		})
	}
}

// After a crash at any disk operation, the old data is set aside exactly once, and the folder is imported exactly once.
func TestMovedFolderCrashAtEveryOperation(t *testing.T) {
	t.Parallel()
	m, before := newFolderMember(t, true), disk.NewMem()
	m.FS = before
	(&folderCrash{old: true}).prepare(m)
	restored := m.elsewhere()
	restored.restoreMovable(0)
	marker, err := os.ReadFile(restored.Marker())
	noError(t, err, recovery.SaveNote(before, m.Marker(), json.RawMessage(marker)))
	for k, done := 1, false; !done; k++ {
		m.takeFolder(restored) // the seed is outside the simulated disk
		killed := before.Clone()
		killed.SetInjector(disk.StopAt(k))
		done = m.openOn(killed) == nil
		cut := killed.Crash(rand.New(rand.NewPCG(1, uint64(k))), disk.CrashOptions{})
		killed.Kill()
		for _, fs := range []*disk.Mem{cut, killed} {
			if err := (&folderCrash{removed: true, restored: true}).verify(m, fs); err != nil {
				t.Fatalf("operation %d: %v", k, err)
			}
			m.takeFolder(restored) // as if any removal of the seed was lost
		}
	}
}
