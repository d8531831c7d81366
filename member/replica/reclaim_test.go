package replica

import (
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/internal/snapshotpolicy"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/wal"
)

// ignoreFullDisk makes the member never reclaim space.
func (m *member) ignoreFullDisk() {
	m.still = func(ev Event) bool { _, full := ev.(walFullEvent); return full }
}

func (m *member) restart() {
	m.crash()
	m.still, m.held = nil, nil
	m.start()
}

// putUntilRefused writes the keys that key names, and compacts, until a put is refused.
func (m *meteredMember) putUntilRefused(key func(int) string) {
	m.c.t.Helper()
	for i := range 5000 {
		if r := m.put(key(i), m.random(3704)); r.Err == state.ErrNoSpace || r.Err == ErrTimeout {
			return // a follower's first refused write times out
		} else if r.Err != nil {
			m.c.t.Fatal(r.Err, m.c.diskUse())
		}
		m.heartbeat()
		if i%4 == 3 {
			m.compactHistory()
		}
	}
	m.c.t.Fatal("the disk never fills up")
}

// heartbeat lets followers tell the leader of a full disk.
func (m *member) heartbeat() {
	if len(m.c.nodes) > 1 {
		m.c.tick(1)
	}
}

func oneKey(int) string   { return "hot" }
func newKey(i int) string { return fmt.Sprintf("new%04d", i) }

func (m *member) compactHistory() {
	m.ask(write(&state.CompactRequest{Revision: m.r.Apply.state.Revision()}))
}

func (m *member) deleteAndCompact(from, to string) {
	m.c.t.Helper()
	if r := m.ask(write(&mvcc.DeleteRangeRequest{Key: []byte(from), End: []byte(to)})); r.Err != nil {
		m.c.t.Fatalf("delete: %v", r.Err)
	}
	m.compactHistory()
}

// awaitPut repeats a put until it is accepted, for at most 20 seconds.
func (m *member) awaitPut(key, value string) {
	m.c.t.Helper()
	for range 200 {
		if m.put(key, value).Err == nil {
			return
		}
		m.c.tick(1)
	}
	m.c.t.Fatalf("puts stay refused:%s", m.c.diskUse())
}

func (c *cluster) diskUse() (text string) {
	for _, m := range c.nodes {
		if m.r == nil {
			continue
		}
		core := m.r.Core
		text += fmt.Sprintf("\n%v %d: %d of %d bytes used, %d left in the WAL, %+v, %d bytes of data, applied %d, durable %d, snapshots %v", core.role, m.id,
			m.fs.Used(), m.fs.Space(), core.log.stats.BytesLeft, core.snapshots.Status().Use, m.r.Apply.reported.stateBytes, core.applied, core.node.PersistedIndex(), m.snapshots())
	}
	return text
}

// A limit that the file system doesn't report interrupts a sole member's writes, but never permanently.
func TestUnreportedLimit(t *testing.T) {
	for extra := int64(0); extra < 64<<10; extra += 20 << 10 {
		m := newMetered(t, 1, 0, scaledCatchUp)
		m.grow(40 << 10)
		m.churn(scaledLogMin / 4)
		m.c.tick(300) // an early snapshot
		m.fs.SetSpace(smallVolume + extra)
		for i := range 3 * smallVolume / scaledPut {
			refused := m.put("hot", m.random(3704)).Err != nil
			if refused || i%4 == 3 {
				m.compactHistory()
			}
			if refused {
				m.awaitPut("hot", m.random(3704))
			}
		}
	}
}

// roomyVolume has 13 segments of roomySegment bytes, and almost another. The last half of such a segment holds 32 batches.
const (
	roomySegment = 256 << 10
	roomyVolume  = 14 * roomySegment
)

func neverSnapshots(cfg *Config) { cfg.SegmentBytes, cfg.SnapshotLogBytesMin = roomySegment, 1<<30 }

// filledBy07 returns a member whose WAL has filled the volume with overwrites, without any snapshot.
func filledBy07(t *testing.T, members int, key func(int) string) *meteredMember {
	m := newMetered(t, members, 0, neverSnapshots)
	m.mustPut("kept", "1")
	for _, o := range m.c.nodes {
		o.fs.SetSpace(roomyVolume)
		o.ignoreFullDisk()
	}
	m.putUntilRefused(key)
	return m
}

func TestFilledDirectoryRecovers(t *testing.T) {
	for _, members := range []int{1, 3} {
		for name, key := range map[string]func(int) string{"overwritten": oneKey, "deleted": newKey} {
			t.Run(fmt.Sprint(members, name), func(t *testing.T) {
				m := filledBy07(t, members, key)
				m.deleteAndCompact("new", "nex")
				for _, o := range m.c.nodes {
					o.restart()
				}
				m.c.leader().awaitPut("a", "1")
				m.c.tick(50)
				for _, o := range m.c.nodes {
					o.mustPut("b", "2")
					if o.get("kept") != "1" || len(o.snapshots()) != 2 || o.r.Core.SecondCopyMissing() {
						t.Errorf("member %d: kept = %q, snapshots %v", o.id, o.get("kept"), o.snapshots())
					}
				}
			})
		}
	}
}

// A follower that restarts on a full disk applies the leader's entries without storing them. It must take its snapshot first.
func TestFullFollowerSnapshotsBeforeItRunsAhead(t *testing.T) {
	m := newMetered(t, 3, 0, neverSnapshots)
	f := m.c.follower()
	f.fs.SetSpace(roomyVolume)
	f.ignoreFullDisk()
	for len(f.r.Log.waiting) == 0 {
		m.churn(16 * scaledPut)
	}
	m.churn(64 * scaledPut)
	f.restart()
	f.still = func(ev Event) bool { return ActorOf(ev) == ToApply } // a slow replay
	m.c.tick(20)
	f.still = nil
	f.queue = append(f.queue, f.held...)
	m.c.tick(100)
	if got, want := f.r.Core.node.PersistedIndex(), m.r.Core.node.Commit(); got != want {
		t.Errorf("the follower has stored %d of %d entries", got, want)
	}
}

// When the data outgrows the volume, the older snapshot stays as a reserve, so that deleting a part of the data suffices.
func TestRecoversAfterPartialDeletion(t *testing.T) {
	for _, members := range []int{1, 3} {
		m := newMetered(t, members, roomyVolume, func(cfg *Config) { cfg.SegmentBytes, cfg.SnapshotLogBytesMin = roomySegment, 4*scaledLogMin })
		m.c.limitAll(roomyVolume)
		keys := 0
		for refused := 0; refused < 300; m.c.tick(1) {
			for m.put(newKey(keys), m.random(3704)).Err == nil {
				keys++
				m.heartbeat()
				refused = 0
			}
			refused++
		}
		if got := m.r.Apply.state.Bytes(); got < roomyVolume*2/5 || len(m.snapshots()) != 2 {
			t.Fatalf("writes end at %d bytes of data, with the snapshots %v", got, m.snapshots())
		}
		t.Logf("writes end at %d%% of the volume", 100*m.r.Apply.state.Bytes()/roomyVolume)
		m.deleteAndCompact(newKey(0), newKey(keys*2/3))
		for _, o := range m.c.nodes {
			o.awaitPut("a", "1")
			if o.get(newKey(keys-1)) == "" {
				t.Error("the last key is lost")
			}
		}
	}
}

// tight returns a sole member that refuses writes. It has two snapshots, and no space for a third. It ignores the full
// disk until its filter is removed.
func tight(t *testing.T) *meteredMember {
	m := newMetered(t, 1, 0, func(cfg *Config) { cfg.SnapshotLogBytesMin, cfg.CatchUpEntries = 256<<10, 0 })
	m.grow(200 << 10)
	for m.snapshotsBegun < 3 {
		m.churn(16 * scaledPut)
	}
	m.mustPut("kept", "1")
	m.fs.SetSpace(m.fs.Used())
	m.ignoreFullDisk()
	m.putUntilRefused(oneKey)
	m.held = nil
	return m
}

func TestSecondCopyIsGivenUpAndRestored(t *testing.T) {
	m := tight(t)
	m.still = func(ev Event) bool { return BeginsSnapshot(ev) && m.r.Core.SecondCopyMissing() }
	for i := 0; i < 100 && len(m.held) == 0; i++ {
		m.c.tick(1)
	}
	if len(m.snapshots()) != 1 || !m.r.Core.SecondCopyMissing() {
		t.Fatalf("snapshots %v, reported: %t", m.snapshots(), m.r.Core.SecondCopyMissing())
	}
	// While the snapshot is slow, the WAL must not take its space.
	m.c.tick(20)
	m.putUntilRefused(oneKey)
	m.still = nil
	m.queue = append(m.queue, m.held...)
	m.c.settle()
	if len(m.snapshots()) != 2 || m.r.Core.SecondCopyMissing() {
		t.Fatalf("snapshots %v, reported: %t", m.snapshots(), m.r.Core.SecondCopyMissing())
	}
	m.awaitPut("a", "1")
}

// The second copy stays if the files that would remain are corrupt.
func TestSecondCopyStaysBesideDamage(t *testing.T) {
	for name, file := range map[string]func(*meteredMember) string{
		"newest snapshot": func(m *meteredMember) string { return path.Join("/data/snap", m.snapshots()[1].Name()) },
		"closed segment":  func(m *meteredMember) string { return m.segmentFromEnd(2) },
		"newest segment":  func(m *meteredMember) string { return m.segmentFromEnd(1) },
	} {
		t.Run(name, func(t *testing.T) {
			m := tight(t)
			before, first := m.snapshots(), m.r.Log.Stats().First
			if err := m.fs.FlipBit(file(m), 8*(4096+300)); err != nil {
				t.Fatal(err)
			}
			m.still = nil
			m.c.tick(300)
			if !slices.Equal(m.snapshots(), before) || m.r.Log.Stats().First > before[0].Last.Index+1 || len(m.found) != 1 {
				t.Errorf("snapshots %v, then %v; the log started at %d, then at %d; damage: %v", before, m.snapshots(), first, m.r.Log.Stats().First, m.found)
			}
		})
	}
}

// A failed read counts as corruption, although the file may be intact. With more space, a new snapshot repairs the disk.
func TestSecondCopyStaysAfterReadError(t *testing.T) {
	m := tight(t)
	before := m.snapshots()
	failed := false
	m.fs.SetInjector(func(op disk.Op) disk.Fault {
		if failed || op.Kind != disk.OpRead || path.Base(op.Name) != before[1].Name() {
			return disk.Fault{}
		}
		failed = true
		return disk.Fault{Err: disk.ErrIO}
	})
	m.still = nil
	m.c.tick(300)
	if !slices.Equal(m.snapshots(), before) || len(m.found) != 1 {
		t.Fatalf("snapshots %v, then %v; damage: %v", before, m.snapshots(), m.found)
	}
	m.fs.SetSpace(2 * m.fs.Space())
	m.c.tick(300)
	m.awaitPut("a", "1")
	if slices.Contains(m.snapshots(), before[1]) {
		t.Errorf("the unreadable snapshot remains:%s", m.c.diskUse())
	}
}

func (m *meteredMember) segmentFromEnd(n int) string {
	names, _ := m.fs.List("/data")
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !strings.HasSuffix(name, ".wal") })
	return path.Join("/data", names[len(names)-n])
}

// The log for followers goes before the second copy.
func TestCatchUpLogGoesFirst(t *testing.T) {
	m := newMetered(t, 1, 0, func(cfg *Config) { cfg.SnapshotLogBytesMin, cfg.CatchUpEntries = 256<<10, 5000 })
	m.grow(100 << 10)
	m.churn(scaledLogMin)
	m.fs.SetSpace(m.fs.Used())
	m.ignoreFullDisk()
	m.putUntilRefused(oneKey)
	m.still = nil
	m.alter = func(ev Event) Event {
		if r, ok := ev.(reclaimedEvent); ok && r.GaveUp {
			t.Error("the second copy was given up")
		}
		return ev
	}
	m.awaitPut("a", "1")
}

// Other programs have filled a large disk, and take whatever the member frees.
func TestOthersKeepDiskFull(t *testing.T) {
	m := newMetered(t, 1, largeDisk, nil)
	m.grow(200 << 10)
	m.churn(2*scaledLogMin + scaledLogMin/2)
	m.alter = func(ev Event) Event {
		m.fs.SetSpace(m.fs.Used())
		return ev
	}
	before, begun := m.snapshots(), m.snapshotsBegun
	for range 600 { // ten minutes
		m.queue = append(m.queue, DiskSpaceEvent{Bytes: m.fs.Used()})
		m.put("hot", m.random(3704))
		m.c.tick(10)
	}
	if got := m.snapshotsBegun - begun; got > 16 || len(before) != 2 || !slices.Equal(m.snapshots(), before) {
		t.Errorf("%d attempts; snapshots %v, then %v", got, before, m.snapshots())
	}
	m.alter = nil
	m.fs.SetSpace(-1)
	m.awaitPut("a", "1")
}

// A crash at each disk operation of giving up and restoring the second copy loses nothing, and the member still recovers.
func TestCrashWhileReclaiming(t *testing.T) {
	full := tight(t)
	want := full.get("hot")
	var disks []*disk.Mem
	rng := rand.New(rand.NewPCG(1, 2))
	full.fs.SetInjector(func(op disk.Op) disk.Fault {
		if !op.Kind.Changes() {
			return disk.Fault{}
		}
		return disk.Fault{Wait: func() error {
			killed := full.fs.Clone()
			killed.Kill()
			disks = append(disks, killed, full.fs.Crash(rng, disk.CrashOptions{DropAll: true}), full.fs.Crash(rng, disk.CrashOptions{}))
			return nil
		}}
	})
	full.still = nil
	full.c.tick(60)
	if len(disks) < 60 || full.r.Log.Stats().Low {
		t.Fatalf("%d crashes; %+v", len(disks), full.r.Log.Stats())
	}
	started := 0
	for i, fs := range disks {
		m := full.member
		m.fs, m.alter = fs, nil
		if _, err := Open(withFS(m.config(), fs.Clone())); err != nil {
			if unlessFull(err) != nil {
				t.Fatalf("crash %d: %v", i, err)
			}
			fs.SetSpace(fs.Used() + 64<<12) // the step that the error names
		} else {
			started++
		}
		m.start()
		m.c.leader()
		if m.get("hot") != want || m.get("kept") != "1" {
			t.Fatalf("crash %d has lost a write", i)
		}
		m.awaitPut("a", "1")
	}
	t.Logf("%d crashes; %d starts needed no more space", len(disks), started)
}

func withFS(cfg Config, fs *disk.Mem) Config {
	cfg.FS = fs
	return cfg
}

// After a kill, the newest snapshot's name may not be durable. It must be before the older snapshot is deleted.
func TestSnapshotNameIsSyncedBeforeGivingUp(t *testing.T) {
	m := tight(t)
	synced, removed := false, false
	m.fs.SetInjector(func(op disk.Op) disk.Fault {
		synced = synced || op.Kind == disk.OpSyncDir && op.Name == "/data/snap"
		if op.Kind == disk.OpRemove && strings.HasSuffix(op.Name, ".snap") {
			removed = true
			if !synced {
				t.Errorf("%s is removed before the directory is synced", op.Name)
			}
		}
		return disk.Fault{}
	})
	m.still = nil
	m.c.tick(60)
	if !removed {
		t.Error("no snapshot was removed")
	}
}

// If that sync fails, a power cut could leave no snapshot without the older snapshot.
func TestSecondCopyStaysIfSnapshotNameIsNotSynced(t *testing.T) {
	m := tight(t)
	m.fs.SetInjector(func(op disk.Op) disk.Fault {
		if op.Kind == disk.OpRemove && strings.HasSuffix(op.Name, ".snap") {
			t.Errorf("%s is removed", op.Name)
		}
		if op.Kind == disk.OpSyncDir && op.Name == "/data/snap" {
			return disk.Fault{Err: disk.ErrNoSpace}
		}
		return disk.Fault{}
	})
	m.still = nil
	m.c.tick(60)
}

// Files that the member doesn't need never keep it from starting.
func TestStartDeletesLeftovers(t *testing.T) {
	for _, name := range []string{
		"snap/00000000000000ff-0000000000000001.snap.tmp",
		"snap/00000000000000ff-0000000000000001-0000000000000002.part",
		"00000000000000ff.spare",
	} {
		m := filledBy07(t, 1, oneKey)
		file, err := m.fs.Create(path.Join("/data", name))
		if err != nil {
			t.Fatal(err)
		}
		if err := file.Allocate(2 * wal.SegmentBytesMin); err != nil {
			t.Fatal(err)
		}
		m.fs.SetSpace(m.fs.Used())
		m.restart()
	}
}

// A member that has restarted on a full disk has only a small segment. That segment must accept a deletion, and leave
// space for the snapshot.
func TestRestartOnFullDiskLeavesRoom(t *testing.T) {
	const segment = 8 << 20
	m := newMetered(t, 1, 0, func(cfg *Config) { cfg.SegmentBytes, cfg.SnapshotLogBytesMin = segment, 1<<30 })
	m.fs.SetSpace(m.fs.Used() + 5<<20)
	keys := 0
	for ; m.put(newKey(keys), m.random(256<<10)).Err == nil; keys++ {
	}
	m.restart()
	m.c.leader()
	m.c.tick(20)
	m.deleteAndCompact(newKey(0), newKey(keys-10))
	m.awaitPut("a", "1")
}

// A follower makes space for the leader's snapshot, which is larger than its own.
func TestRoomForLeadersSnapshot(t *testing.T) {
	m := newMetered(t, 3, 0, func(cfg *Config) { cfg.SnapshotLogBytesMin, cfg.CatchUpEntries = 256<<10, 0 })
	m.grow(100 << 10)
	m.churn(scaledLogMin)
	f := m.c.follower()
	m.c.cutOff(f)
	m.grow(400 << 10)
	m.churn(scaledLogMin)
	part, err := f.fs.Create("/data/snap/0000000000000001-0000000000000001-0000000000000002.part")
	if err != nil {
		t.Fatal(err)
	}
	if err := part.Allocate(8 << 10); err != nil {
		t.Fatal(err)
	}
	f.fs.SetSpace(f.fs.Used())
	f.alter = func(ev Event) Event {
		names, _ := f.fs.List("/data/snap")
		if _, failed := ev.(LowSpaceEvent); failed && slices.ContainsFunc(names, snapshot.IsUnfinished) {
			t.Errorf("files after a failed transfer: %v", names)
		}
		return ev
	}
	m.c.deliver = nil
	m.c.tick(200)
	m.c.checkEqual()
}

// The older snapshot is smaller than the next, but makes enough space together with the free space.
func TestFreeSpaceCountsTowardRoom(t *testing.T) {
	m := newMetered(t, 1, 0, func(cfg *Config) { cfg.SegmentBytes, cfg.SnapshotLogBytesMin = 2<<20, 1<<30 })
	for _, size := range []int{1 << 20, 8} {
		m.mustPut(fmt.Sprint(size), m.random(size))
		m.r.Core.snapshots.Begin(m.r.Core.measure(), snapshotpolicy.Interval)
		m.queue = append(m.queue, snapshotEvent{})
		m.c.settle()
	}
	m.mustPut("b", m.random(256<<10))
	m.fs.SetSpace(m.fs.Used() + 1<<20)
	for m.put("hot", m.random(32<<10)).Err == nil {
		m.compactHistory()
	}
	m.awaitPut("c", "1")
}

// The spare segments make room for a snapshot, however little that snapshot lacks. They stay if the space is for the WAL
// itself, or if they don't suffice.
func TestSparesMakeRoomForSnapshot(t *testing.T) {
	for missing, want := range map[int64]bool{0: false, 1: true, 64 << 10: true, 1 << 30: false} {
		m := newMetered(t, 1, 0, func(cfg *Config) { cfg.SnapshotLogBytesMin, cfg.CatchUpEntries = 256<<10, 0 })
		for m.snapshotsBegun < 2 {
			m.churn(4 * scaledPut)
		}
		spares := m.r.Log.Stats().Spares
		m.still = func(ev Event) bool { _, done := ev.(reclaimedEvent); return done }
		m.queue = append(m.queue, reclaimEvent{SnapshotBytes: missing})
		m.c.tick(1)
		if spares == 0 || len(m.held) != 1 {
			t.Fatalf("%d spares and %d results", spares, len(m.held))
		}
		result, left := m.held[0].(reclaimedEvent), m.r.Log.Stats().Spares
		if result.Freed != want || result.GaveUp || (left < spares) != want {
			t.Errorf("%d bytes are missing: %d of %d spares are left; freed: %t, second copy given up: %t", missing, left, spares, result.Freed, result.GaveUp)
		}
	}
}

// withCatchUpLog returns a sole member with two snapshots, and a long log for followers.
func withCatchUpLog(t *testing.T) *meteredMember {
	m := newMetered(t, 1, 0, func(cfg *Config) { cfg.SnapshotLogBytesMin, cfg.CatchUpEntries = 256<<10, 5000 })
	m.grow(100 << 10)
	m.churn(scaledLogMin)
	return m
}

// dropCatchUpLog fills the disk, and returns once the member has deleted the log for followers. Later snapshots wait.
func (m *meteredMember) dropCatchUpLog() {
	m.c.t.Helper()
	m.fs.SetSpace(m.fs.Used())
	m.ignoreFullDisk()
	m.putUntilRefused(oneKey)
	freed := false
	m.held = nil
	m.still = func(ev Event) bool {
		if r, ok := ev.(reclaimedEvent); ok && r.Freed {
			freed = !r.GaveUp
		}
		return freed && BeginsSnapshot(ev)
	}
	m.c.tick(40)
	if !freed {
		m.c.t.Fatalf("the log for followers was not deleted first:%s", m.c.diskUse())
	}
}

// After a kill during a compaction, the superblock names a snapshot that is deleted already. The second copy is then
// another file, which must outlast the log for followers.
func TestSecondCopyStaysAfterInterruptedCompaction(t *testing.T) {
	m := withCatchUpLog(t)
	var killed *disk.Mem
	removed := false
	m.fs.SetInjector(func(op disk.Op) disk.Fault {
		removed = removed || op.Kind == disk.OpRemove && strings.HasSuffix(op.Name, ".snap")
		if !removed || killed != nil || op.Kind != disk.OpSyncDir {
			return disk.Fault{}
		}
		return disk.Fault{Wait: func() error { killed = m.fs.Clone(); return nil }}
	})
	for killed == nil {
		m.churn(16 * scaledPut)
	}
	m.fs = killed
	m.restart()
	m.c.leader()
	before := m.snapshots()
	if len(before) != 2 || m.r.Recovered().Snapshot.Last.Index >= before[0].Last.Index {
		t.Fatalf("the WAL names %v; snapshots %v", m.r.Recovered().Snapshot.Last, before)
	}
	m.dropCatchUpLog()
	if got := m.snapshots(); !slices.Equal(got, before) {
		t.Errorf("snapshots %v, then %v", before, got)
	}
}

// Deleting the log for followers doesn't repair the older snapshot.
func TestCorruptOlderSnapshotStaysKnown(t *testing.T) {
	m := withCatchUpLog(t)
	m.fs.SetSpace(m.fs.Used())
	m.queue = append(m.queue, damagedEvent{Snapshot: m.snapshots()[0].Last})
	m.dropCatchUpLog()
	if m.healed.Places > 0 {
		t.Errorf("a repair is reported: %+v", m.healed)
	}
}

// The small segment of a start on a full disk accepts a login, and a deletion in a transaction. A client may have no
// other way to delete keys.
func TestRestartOnFullDiskAcceptsLoginAndTxn(t *testing.T) {
	m := newMetered(t, 1, 0, func(cfg *Config) { cfg.SegmentBytes, cfg.SnapshotLogBytesMin = 8<<20, 1<<30 })
	m.fs.SetSpace(m.fs.Used() + 5<<20)
	for i := 0; m.put(newKey(i), m.random(256<<10)).Err == nil; i++ {
	}
	m.restart()
	m.c.leader()
	m.c.tick(20)
	txn := &mvcc.TxnRequest{Success: []mvcc.Op{{Delete: &mvcc.DeleteRangeRequest{Key: []byte(newKey(0))}}}}
	for _, body := range []state.Body{&state.LoginRequest{User: "root", Prefix: "abcdefgh"}, txn} {
		if r := m.ask(write(body)); r.Err != nil {
			t.Errorf("%T: %v", body, r.Err)
		}
	}
	// Such requests leave space for a plain deletion.
	for m.ask(write(txn)).Err == nil {
	}
	m.deleteAndCompact("new", "nex")
	m.awaitPut("a", "1")
}
