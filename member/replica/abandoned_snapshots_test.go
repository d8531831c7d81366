package replica

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/internal/fork"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// leftSnapshot is a snapshot that a member wrote before its WAL was put back from an older copy.
type leftSnapshot struct {
	name    string
	last    raft.EntryID
	content []byte
}

// revertWAL returns a stopped sole member whose WAL ends before the snapshot in its directory.
func revertWAL(t *testing.T) (*member, leftSnapshot) {
	c := newCluster(t, 1, func(cfg *Config) { cfg.Lineages, cfg.LogDir, cfg.CatchUpEntries = true, "/wal", 1 })
	m := c.leader()
	m.mustPut("before", "1")
	m.crash()
	copied := m.fs.Clone()
	m.start()
	m.putMany("abandoned", 40)
	last := m.takeSnapshot()
	left := leftSnapshot{name: m.snapshots()[0].Name(), last: last}
	left.content = readFile(m.fs, "/data/snap/"+left.name)
	m.crash()
	m.fs = copied
	left.putBack(m)
	return m, left
}

func (s leftSnapshot) putBack(m *member) {
	m.c.t.Helper()
	f, err := m.fs.Create("/data/snap/" + s.name)
	if err == nil {
		_, err = f.WriteAt(s.content, 0)
		err = errors.Join(err, f.SyncData(), f.Close(), m.fs.SyncDir("/data/snap"))
	}
	if err != nil {
		m.c.t.Fatal(err)
	}
}

// keptIn returns the directories of the disk that hold the snapshot's content.
func (s leftSnapshot) keptIn(fs *disk.Mem) (dirs []string) {
	for _, dir := range []string{"/data/snap", "/data/set-aside/1/snap", "/data/set-aside/2/snap"} {
		if bytes.Equal(readFile(fs, path.Join(dir, s.name)), s.content) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

func readFile(fs *disk.Mem, name string) []byte {
	size, _ := fs.SizeOf(name)
	content, _ := fs.Peek(name, 0, size)
	return content
}

func (m *member) putMany(prefix string, count int) {
	for i := range count {
		m.mustPut(fmt.Sprint(prefix, i), strings.Repeat("v", 100))
	}
}

func (m *member) takeSnapshot() raft.EntryID {
	m.r.Core.snapshots.Damaged(raft.EntryID{}, m.r.Core.applied)
	for range 200 {
		if m.r.Core.Snapshot().Index == m.r.Core.applied {
			return m.r.Core.Snapshot()
		}
		m.c.tick(1)
	}
	m.c.t.Fatal("no snapshot within 200 ticks")
	return raft.EntryID{}
}

// checkContinued fails unless the member has the writes of the continued history, and none of the abandoned history.
func (m *member) checkContinued() {
	m.c.t.Helper()
	if m.get("new0") == "" || m.get("abandoned0") != "" {
		m.c.t.Errorf("new0 is %q, and abandoned0 is %q", m.get("new0"), m.get("abandoned0"))
	}
}

func TestAbandonedSnapshotIsSetAside(t *testing.T) {
	m, left := revertWAL(t)
	m.start()
	m.putMany("new", 50)
	m.crash()
	m.start()
	m.checkContinued()
	m.takeSnapshot()
	if dirs := left.keptIn(m.fs); !slices.Equal(dirs, []string{"/data/set-aside/1/snap"}) {
		t.Errorf("the abandoned snapshot is in %v", dirs)
	}
}

func TestAbandonedSnapshotSurvivesPowerLoss(t *testing.T) {
	m, left := revertWAL(t)
	stopped := m.fs
	rng := rand.New(rand.NewPCG(1, 1))
	for stopAt, done := 1, false; !done; stopAt++ {
		m.fs = stopped.Clone()
		m.start()
		m.fs.SetInjector(disk.StopAt(stopAt))
		var out Output
		m.r.Log.Step(abandonedEvent{Meta: m.r.Core.unconfirmed[0]}, &out)
		done = len(out.SetAside) > 0
		for range 20 {
			dirs := left.keptIn(m.fs.Crash(rng, disk.CrashOptions{}))
			if len(dirs) == 0 || done && !slices.Equal(dirs, []string{"/data/set-aside/1/snap"}) {
				t.Fatalf("after a power loss at operation %d, the abandoned snapshot is in %v", stopAt, dirs)
			}
		}
	}
}

// TestAbandonedSnapshotStaysWhileUnmovable: the member serves, keeps the file, and still deletes its own old snapshots.
func TestAbandonedSnapshotStaysWhileUnmovable(t *testing.T) {
	for _, c := range []struct {
		kind disk.OpKind
		err  error
	}{
		{disk.OpMkdir, disk.ErrNoSpace},
		{disk.OpMkdir, os.ErrPermission},
		{disk.OpRename, errors.New("invalid cross-device link")},
	} {
		t.Run(c.err.Error(), func(t *testing.T) {
			m, left := revertWAL(t)
			m.fs.SetInjector(func(op disk.Op) disk.Fault {
				if op.Kind == c.kind && (strings.Contains(op.Name, "set-aside") || path.Base(op.Name) == left.name) {
					return disk.Fault{Err: c.err}
				}
				return disk.Fault{}
			})
			m.start()
			for range 4 {
				m.putMany("new", 50)
				m.takeSnapshot()
			}
			if dirs := left.keptIn(m.fs); !slices.Equal(dirs, []string{"/data/snap"}) || len(m.snapshots()) > 3 {
				t.Fatalf("the abandoned snapshot is in %v, and the snapshots are %v", dirs, m.snapshots())
			}
			m.fs.SetInjector(nil)
			m.c.tick(20)
			if dirs := left.keptIn(m.fs); !slices.Equal(dirs, []string{"/data/set-aside/1/snap"}) {
				t.Errorf("after the fault, the abandoned snapshot is in %v", dirs)
			}
		})
	}
}

// TestNoReaderTakesAbandonedSnapshot covers a directory that an older release has left: the log has continued, and the
// abandoned snapshot is still in its place.
func TestNoReaderTakesAbandonedSnapshot(t *testing.T) {
	for name, continueLog := range map[string]func(*member){
		"the log has passed the snapshot":  func(m *member) { m.putMany("new", 50) },
		"the log ends before the snapshot": func(m *member) { m.putMany("new", 5) },
		"the fork is compacted": func(m *member) {
			for range 2 {
				m.putMany("new", 15)
				m.takeSnapshot()
			}
			m.putMany("new", 20)
		},
	} {
		t.Run(name, func(t *testing.T) {
			m, left := revertWAL(t)
			m.delete("/data/snap/" + left.name)
			m.start()
			continueLog(m)
			_, want := m.versionOf("new0")
			m.crash()
			left.putBack(m)

			found, err := Check(m.fs, "/data", "/wal")
			if err != nil || found.Start != nil {
				t.Fatal(err, found.Start)
			}
			if got := keyIn(t, found.View(), "new0").ModRevision; got != want {
				t.Errorf("the salvaged data has new0 at revision %d, not %d", got, want)
			}
			for _, s := range found.Snapshots {
				if errors.Is(s.Err, fork.ErrAbandoned) != (s.Last == left.last) {
					t.Errorf("snapshot %v: %v", s.Last, s.Err)
				}
			}
			m.start()
			m.checkContinued()
		})
	}
}

func TestAbandonedSnapshotCoversNoDamage(t *testing.T) {
	m, left := revertWAL(t)
	m.delete("/data/snap/" + left.name)
	m.start()
	m.putMany("new", 50)
	m.crash()
	left.putBack(m)
	err := wal.Cat(m.fs.Clone(), "/wal", func(b wal.BatchRow) error {
		if b.Last.Index != 20 || b.Prev.Index != 19 {
			return nil
		}
		return m.fs.Zero(fmt.Sprintf("/wal/%016x.wal", b.At.Seq), b.At.Offset(), b.Bytes)
	})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Open(m.config()); !errors.Is(err, wal.ErrCorrupt) {
		t.Errorf("Open: %v", err)
	}
}

func TestSalvageWithoutLogNamesOtherHistory(t *testing.T) {
	m, left := revertWAL(t)
	m.delete("/data/snap/" + left.name)
	m.start()
	m.putMany("new", 5)
	m.takeSnapshot()
	own := m.snapshots()[0].Name()
	m.crash()
	left.putBack(m)
	found, err := SalvageSnapshot(m.fs, "/data")
	if err != nil || !strings.Contains(strings.Join(found.Missing, "\n"), own) {
		t.Errorf("%v; missing: %q", err, found.Missing)
	}
}
