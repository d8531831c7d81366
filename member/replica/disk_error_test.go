package replica

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/disk/disktest"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// endWith runs a member until it ends, or its queue is empty.
func (m *member) endWith() error {
	for len(m.queue) > 0 {
		ev := m.queue[0]
		m.queue = m.queue[1:]
		var out Output
		actor := m.r.Actor(ActorOf(ev))
		actor.Step(ev, &out)
		actor.Flush(&out)
		if out.Fatal != nil {
			return out.Fatal
		}
		m.queue = append(m.queue, out.Events...)
		for _, j := range out.Jobs {
			var err error
			for done := false; !done && err == nil; {
				done, err = j.Step()
			}
			m.queue = append(m.queue, JobDoneEvent{Job: j, Err: err})
		}
	}
	return nil
}

// A write or sync that fails ends the process, whatever file it was for, and the error
// says that it was the disk: its exit code is that of a failed disk. What fails without
// harm, the next start finds again.
func TestFailedWritesEndTheMember(t *testing.T) {
	for _, row := range []struct {
		op   disk.OpKind
		part string
		ends bool
	}{
		{disk.OpWrite, ".wal", true}, {disk.OpSync, ".wal", true},
		{disk.OpWrite, "super", true}, {disk.OpSync, "super", true},
		{disk.OpCreate, ".new", true}, {disk.OpWrite, ".new", true}, {disk.OpSync, ".new", true}, {disk.OpRename, ".new", true}, {disk.OpRename, ".spare", true},
		{disk.OpWrite, "/snap/", true}, {disk.OpSync, "/snap/", true}, {disk.OpRename, "/snap/", true}, {disk.OpSyncDir, "/snap", true},
		{disk.OpRemove, "/snap/", true},
		{disk.OpRename, ".wal", false}, // of a segment that the log no longer needs
	} {
		t.Run(fmt.Sprintf("%v %s", row.op, row.part), func(t *testing.T) {
			c := newCluster(t, 1, func(cfg *Config) { cfg.SnapshotLogBytesMin, cfg.CatchUpEntries = 32<<10, 10 })
			m := c.leader()
			broken := errors.New("broken")
			m.fs.SetInjector(disk.FailOn(row.op, row.part, 1, disk.Times, broken))
			var end error
			for i := 0; i < 400 && end == nil; i++ {
				m.queue = append(m.queue, SubmitEvent{Requests: []*Request{putRequest(i)}}, TickEvent{To: ToCore}, TickEvent{To: ToLog}, TickEvent{To: ToApply})
				end = m.endWith()
			}
			if row.ends != (end != nil) {
				t.Fatalf("the member ends with %v", end)
			}
			if end != nil && (!errors.Is(end, wal.ErrFailed) || !errors.Is(end, broken)) {
				t.Errorf("%v doesn't say that the disk failed, and how", end)
			}
		})
	}
}

func putRequest(i int) *Request {
	r := write(&mvcc.PutRequest{Key: fmt.Appendf(nil, "k%d", i%10), Value: []byte(strings.Repeat("v", 3000))})
	r.Done = func(Reply) {}
	return r
}

// If Open reported the corrupt entries instead of the failed sync, the caller would begin a repair, and the next
// Open would retry the sync.
func TestOpenReportsFailedSyncOfSnapshotDir(t *testing.T) {
	c := newCluster(t, 1, func(cfg *Config) { cfg.SegmentBytes = 4 << 20 })
	m := c.leader()
	for range 100 {
		m.mustPut("k", strings.Repeat("v", 1000))
	}
	m.crash()
	m.overwrite("/data/0000000000000001.wal", 200<<10)
	m.fs.SetInjector(disk.FailOn(disk.OpSyncDir, "/snap", 1, 1, disk.ErrNoSpace))
	if _, err := Open(m.config()); !onlyEntriesCorrupt(err) {
		t.Errorf("full disk: %v, want the corrupt entries", err)
	}
	m.fs.SetInjector(disk.FailOn(disk.OpSyncDir, "/snap", 1, 1, disk.ErrIO))
	if _, err := Open(m.config()); !errors.Is(err, wal.ErrFailed) || !errors.Is(err, disk.ErrIO) || MustRejoin(err) {
		t.Errorf("I/O error: %v, want a disk failure", err)
	}
}

// The functions that work on a member's directory before the member runs report every error of the disk.
func TestEveryDiskErrorIsReported(t *testing.T) {
	m := newCluster(t, 1, nil).leader()
	m.mustPut("k", "v")
	m.crash()
	if err := MarkCopied(m.fs, "/data", 9); err != nil {
		t.Fatal(err)
	}
	for name, operation := range map[string]func(disk.FS) (any, error){
		"mark":       func(fs disk.FS) (any, error) { return nil, MarkCopied(fs, "/data", 10) },
		"mark again": func(fs disk.FS) (any, error) { return nil, MarkCopied(fs, "/data", 9) },
		"copied":     func(fs disk.FS) (any, error) { return Copied(fs, "/data") },
		"confirm":    func(fs disk.FS) (any, error) { return nil, Confirm(fs, "/data", 9) },
		"salvage": func(fs disk.FS) (any, error) {
			found, err := Salvage(fs, "/data", "/data")
			if err != nil {
				return nil, err
			}
			return found.Revision == 2 || len(found.Missing) > 0, nil // the put is found, or reported as missing
		},
		"first start": func(fs disk.FS) (any, error) {
			cfg := m.config()
			cfg.FS = fs
			cfg.Dir = "/new"
			_, err := Open(cfg)
			return nil, err
		},
		"restore": func(fs disk.FS) (any, error) {
			found, err := Salvage(m.fs, "/data", "/data")
			if err != nil {
				return nil, err
			}
			cfg := m.config()
			cfg.FS = fs
			cfg.Dir = "/new"
			return nil, Restore(cfg, found.Content())
		},
	} {
		t.Run(name, func(t *testing.T) { disktest.FailEach(t, m.fs, operation) })
	}
}

func TestOpenReportsSettingsThatRaftRefuses(t *testing.T) {
	m := newCluster(t, 1, nil).leader()
	m.crash()
	cfg := m.config()
	cfg.PeerClosedTick = -1
	if _, err := Open(cfg); err == nil || !strings.Contains(err.Error(), "PeerClosedTick") {
		t.Errorf("got %v, want an error that names the setting", err)
	}
}

// An idle member doesn't wait for its next write to learn that a background job has failed.
func TestFailedJobEndsAnIdleMember(t *testing.T) {
	m := newCluster(t, 1, nil).leader()
	m.fs.SetInjector(disk.FailOn(disk.OpSync, "super", 1, 1, disk.ErrIO))
	m.r.Log.wal.SetPeers([]raft.HighWaterMark{{ID: 2, Boot: 1}}) // schedules a write of the superblock
	m.queue = append(m.queue, resumeGrowingEvent{})              // any event starts the jobs that are due
	if end := m.endWith(); !errors.Is(end, wal.ErrFailed) || !errors.Is(end, disk.ErrIO) {
		t.Errorf("the member ends with %v", end)
	}
}

// withSnapshot returns a stopped member that has a snapshot of 100 puts, and all entries in the WAL's first segment.
func withSnapshot(t *testing.T) *member {
	m := newCluster(t, 1, func(cfg *Config) { cfg.SegmentBytes = 1 << 20 }).leader()
	for range 100 {
		m.mustPut("k", strings.Repeat("v", 1000))
	}
	a := m.r.Apply
	last := raft.EntryID{Term: raft.Term(a.state.AppliedTerm()), Index: raft.Index(a.state.AppliedIndex())}
	if err := writeSnapshot(m.config(), a.state, raft.SnapshotMeta{Last: last, Config: a.config, Stamps: a.stamps}); err != nil {
		t.Fatal(err)
	}
	m.crash()
	return m
}

// The member's snapshot covers the corrupt entries. An error during that repair leaves the repair to the next start.
func TestRepairFromOwnSnapshotSurvivesAnError(t *testing.T) {
	m := withSnapshot(t)
	m.overwrite("/data/0000000000000001.wal", 200<<10)
	damaged := m.fs
	for n := 1; n <= 4; n++ { // the start, the comparison with the snapshot, the repair and the second start open the file
		m.fs = damaged.Clone()
		m.fs.SetInjector(disk.FailOn(disk.OpOpen, "super", n, 1, disk.ErrIO))
		_, _ = Open(m.config()) // may fail
		m.crash()
		m.fs.SetInjector(nil)
		m.start()
		if m.get("k") == "" {
			t.Errorf("opening the superblock fails in call %d: the key is lost", n)
		}
	}
}

// A copy of a peer's snapshot may have replaced the member's last snapshot, so the copy's name must be durable.
func TestCopiedSnapshotNeedsSyncedName(t *testing.T) {
	m := newCluster(t, 1, nil).leader()
	m.crash()
	m.salvage() // the new cluster's WAL begins after a snapshot
	if err := MarkCopied(m.fs, "/new", restoredEntry.Index); err != nil {
		t.Fatal(err)
	}
	m.fs.SetInjector(disk.FailOn(disk.OpSyncDir, "/snap", 1, disk.Times, disk.ErrIO))
	if _, err := Open(m.config()); !errors.Is(err, disk.ErrIO) {
		t.Errorf("Open returned %v, want the disk's error", err)
	}
}
