package replica

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/wal"
)

// followerVolume has space for 16 segments, and for a snapshot of a few keys.
const followerVolume = 1<<20 + 40<<10

// withFullFollower returns a leader, and a follower whose volume new keys have filled. That follower has then been sent
// the given number of further keys, of which it can keep about 130 in memory. Unless the volume's size is reported,
// the follower has no snapshot.
func withFullFollower(t *testing.T, further int, reported bool) (m *meteredMember, f *member) {
	m = newMetered(t, 3, 0, func(cfg *Config) {
		cfg.UncommittedBytesMax, cfg.CatchUpEntries, cfg.SnapshotLogBytesMin = 256<<10, 5000, 1<<30
	})
	m.mustPut("kept", "1")
	f = m.c.follower()
	f.fs.SetSpace(followerVolume)
	if reported {
		f.queue = append(f.queue, DiskSpaceEvent{Bytes: followerVolume})
	}
	for keys, stuck := 0, 0; stuck < further; keys++ {
		m.putRandom(newKey(keys))
		m.heartbeat()
		stuck++
		if !f.r.Core.log.stuck {
			stuck = 0
		}
	}
	return m, f
}

// awaitStored fails unless the follower stores all entries within the given ticks, and has space again.
func (m *meteredMember) awaitStored(f *member, ticks int) {
	m.c.t.Helper()
	for range ticks {
		m.c.tick(1)
		if !f.r.Core.log.low && f.r.Core.node.PersistedIndex() == m.c.leader().r.Core.node.Commit() {
			m.c.checkEqual()
			return
		}
	}
	m.c.t.Fatalf("the follower stays full:%s", m.c.diskUse())
}

// noTransfers leaves a follower to its own snapshots.
func (c *cluster) noTransfers() {
	c.slow = func(m *member, o SnapshotOrder) { m.queue = append(m.queue, SnapshotSentEvent{To: o.To, Last: o.Last}) }
}

func TestFullFollowerRecoversAfterDeletion(t *testing.T) {
	for _, tt := range []struct {
		further  int
		reported bool
		kept     int // the keys that the deletion leaves
	}{{40, false, 0}, {250, false, 0}, {100, true, 30}, {250, true, 0}, {250, true, 30}} {
		for _, restart := range []bool{false, true} {
			t.Run(fmt.Sprintf("%+v, restart %t", tt, restart), func(t *testing.T) {
				m, f := withFullFollower(t, tt.further, tt.reported)
				if tt.further < 130 {
					m.c.noTransfers()
				}
				m.c.tick(100)
				if restart {
					f.crash()
				}
				m.deleteAndCompact(newKey(tt.kept), "nex")
				if restart {
					f.start()
				}
				m.awaitStored(f, 150)

				// The follower completes a quorum again, also after a power cut.
				f.fs = f.fs.Crash(f.rng, disk.CrashOptions{DropAll: true})
				f.start()
				m.c.third(m.member, f).crash()
				m.mustPut("after", "2")
				if f.get("kept") != "1" || f.get("after") != "2" {
					t.Error("a key is lost")
				}
			})
		}
	}
}

func (c *cluster) third(a, b *member) *member { return c.node(1 + 2 + 3 - a.id - b.id) }

// acknowledgedBy returns a variable that follows the highest index which the member has acknowledged since this call.
func (c *cluster) acknowledgedBy(m *member) *raft.Index {
	most := m.r.Core.node.PersistedIndex()
	c.deliver = func(from, _ raft.NodeID, f transport.Frame) int {
		reply := MessageOf(c.decode(from, f))
		if from == m.id && reply != nil && reply.Type == raft.AppendEntriesReply && !reply.Reject && !reply.Unsynced {
			most = max(most, reply.Match)
		}
		return 1
	}
	return &most
}

// crashedDisk is a disk after a crash, and the index that its member had acknowledged by then.
type crashedDisk struct {
	fs           *disk.Mem
	acknowledged raft.Index
}

// crashAtEachOperation collects the disks that a kill and two kinds of power cut before each change would leave.
func (m *member) crashAtEachOperation() *[]crashedDisk {
	var disks []crashedDisk
	rng, acknowledged := rand.New(rand.NewPCG(1, 2)), m.c.acknowledgedBy(m)
	m.fs.SetInjector(func(op disk.Op) disk.Fault {
		if !op.Kind.Changes() {
			return disk.Fault{}
		}
		return disk.Fault{Wait: func() error {
			killed := m.fs.Clone()
			killed.Kill()
			for _, fs := range []*disk.Mem{killed, m.fs.Crash(rng, disk.CrashOptions{DropAll: true}), m.fs.Crash(rng, disk.CrashOptions{})} {
				disks = append(disks, crashedDisk{fs, *acknowledged})
			}
			return nil
		}}
	})
	return &disks
}

// A crash at each disk operation of a full follower's recovery keeps the acknowledged entries, and a vote that only the
// superblock holds. The snapshot is the follower's own if it is 40 keys behind, and otherwise the leader's.
func TestCrashWhileSkipping(t *testing.T) {
	for _, further := range []int{40, 250} {
		m, f := withFullFollower(t, further, false)
		m.c.noTransfers()
		next := m.c.third(m.member, f)
		if err := m.r.Core.node.Transfer(next.id); err != nil {
			t.Fatal(err)
		}
		m.c.tick(5)
		m.member = next
		want := f.r.Core.Status()
		if !f.r.Core.log.stuck || want.Vote != m.id {
			t.Fatalf("the follower has voted for %v:%s", want.Vote, m.c.diskUse())
		}
		if further > 130 {
			m.c.slow = nil
		}
		m.deleteAndCompact("new", "nex")
		disks := f.crashAtEachOperation()
		m.awaitStored(f, 150)
		if first := f.r.Log.Stats().First; first <= want.Persisted+1 || len(*disks) < 60 {
			t.Fatalf("%d crashes; the log ended at %d, and now starts at %d", len(*disks), want.Persisted, first)
		}
		for i, crashed := range *disks {
			crashed.fs.SetSpace(-1)
			r, err := Open(withFS(f.config(), crashed.fs))
			if err != nil {
				t.Fatalf("crash %d: %v", i, err)
			}
			if got := r.Core.Status(); got.Term != want.Term || got.Vote != want.Vote || got.Last < crashed.acknowledged {
				t.Fatalf("crash %d: term %d, vote %v, last %d; want %d, %v, at least %d", i, got.Term, got.Vote, got.Last, want.Term, want.Vote, crashed.acknowledged)
			}
			if len(r.DamagedSnapshots()) > 0 || len(r.Recovered().Peers) != 2 {
				t.Fatalf("crash %d: damaged snapshots %v, peer marks %v", i, r.DamagedSnapshots(), r.Recovered().Peers)
			}
		}
		t.Logf("%d keys behind: %d crashes", further, len(*disks))
	}
}

func isReset(ev Event) bool { return PersistOf(ev) != nil && PersistOf(ev).Reset != nil }

// holdReset returns once the follower has issued the reset for its own snapshot. The log actor hasn't received that reset.
func (m *meteredMember) holdReset(f *member) *raft.Persist {
	m.c.t.Helper()
	m.c.noTransfers()
	f.still = isReset
	for i := 0; len(f.held) == 0; i++ {
		m.c.tick(1)
		if i > 150 {
			m.c.t.Fatalf("no reset:%s", m.c.diskUse())
		}
	}
	return PersistOf(f.held[0])
}

func (m *member) release() {
	m.queue = append(m.queue, m.held...)
	m.still, m.held = nil, nil
	m.c.settle()
}

// A crash before the reset leaves an unused snapshot, which must not keep the space of the next snapshot.
func TestUnusedSnapshotYieldsItsRoom(t *testing.T) {
	m, f := withFullFollower(t, 40, false)
	m.deleteAndCompact(newKey(5), "nex")
	m.holdReset(f)
	f.fs.SetSpace(f.fs.Used() + 2*wal.SegmentBytesMin)
	f.restart()
	m.awaitStored(f, 150)
}

// If a leader's snapshot overtakes a compaction, the core never adopts the compaction's snapshot. After a repair, that
// snapshot is the only one from which the WAL can start, until the reset is durable.
func TestSnapshotOfOvertakenCompactionStays(t *testing.T) {
	m := newMetered(t, 3, 0, func(cfg *Config) { cfg.SnapshotLogBytesMin, cfg.CatchUpEntries = 256<<10, 0 })
	f := m.c.follower()
	m.churn(600 << 10)
	f.still = func(ev Event) bool { _, compacted := ev.(compactedEvent); return compacted || isReset(ev) }
	f.queue = append(f.queue, damagedEvent{To: f.r.Core.applied})
	m.c.settle()
	m.c.cutOff(f)
	m.churn(900 << 10)
	m.c.deliver = nil
	m.c.tick(10)
	if len(f.held) != 2 || !isReset(f.held[1]) {
		t.Fatalf("want a compaction's result and a reset, got %v", f.held)
	}
	f.step(f.held[0])
	f.queue = append(f.queue, stuckEvent{}, LowSpaceEvent{MissingBytes: 1}) // the reset waits for space
	m.c.settle()
	f.restart()
	m.awaitStored(f, 150)
}

// The reset needs a segment of its own if the WAL is full to its last block. No whole segment fits.
func TestResetFitsInSmallSegment(t *testing.T) {
	m, f := withFullFollower(t, 40, false)
	m.deleteAndCompact("new", "nex")
	m.holdReset(f)
	if left := f.r.Log.Stats().BytesLeft; left != 0 {
		t.Fatalf("the WAL has %d bytes left", left)
	}
	f.fs.SetSpace(f.fs.Used() + 2*wal.SegmentBytesMin)
	f.release()
	if f.resetPending() {
		t.Errorf("the reset waits:%s", m.c.diskUse())
	}
}

// The waiting write may find space just before the reset replaces that write. The follower must not acknowledge the
// write's uncommitted entries, which the reset erases.
func TestReplacedWriteIsNotAcknowledged(t *testing.T) {
	m := newMetered(t, 3, 0, neverSnapshots)
	f := m.c.follower()
	m.c.noTransfers()
	f.fs.SetSpace(f.fs.Used() + 40<<10)
	f.ignoreFullDisk()
	for f.r.Log.Stats().BytesLeft > 32<<10 {
		m.mustPut("a", "1")
	}
	// The follower's next write has one committed entry, and one that can't commit without the follower.
	f.still, f.held = func(ev Event) bool { return PersistOf(ev) != nil }, nil
	m.mustPut("first", "1")
	m.mustPut("committed", "1")
	m.c.third(m.member, f).crash()
	reply := m.begin(writeOf("uncommitted", m.random(100<<10)))
	f.release()
	reset := m.holdReset(f)
	if waiting := f.r.Log.waiting; len(waiting) != 1 || len(waiting[0].Entries) != 2 || reset.Reset.Last != waiting[0].Entries[0].ID() {
		t.Fatalf("%d batches wait before the reset to %v", len(waiting), reset.Reset.Last)
	}

	f.fs.SetSpace(-1)
	m.c.tick(12)
	if len(f.r.Log.waiting) > 0 || *reply != nil {
		t.Fatalf("%d batches wait; the put's reply is %+v", len(f.r.Log.waiting), *reply)
	}
	f.release()
	m.c.tick(3)
	if *reply == nil || (*reply).Err != nil {
		t.Fatalf("the put's reply is %+v", *reply)
	}
	f.restart()
	if f.get("uncommitted") == "" {
		t.Error("the entry after the snapshot is lost")
	}
}

// catchingUp returns a leader with a long log of overwrites, and a follower that has just started on a small volume.
// The follower's snapshots take until its held events are released.
func catchingUp(t *testing.T) (m *meteredMember, f *member) {
	const data, history = 40 << 10, 16 * scaledPut
	m = newMetered(t, 3, 0, func(cfg *Config) {
		cfg.SnapshotLogBytesMin, cfg.MessageBytesMax, cfg.InflightBytesMax = 1<<30, 8<<10, 64<<10
	})
	m.grow(data)
	f = m.c.follower()
	f.crash()
	m.churn(4 << 20)
	f.fs.SetSpace(5*(data+history) + 128<<12)
	f.start()
	f.queue = append(f.queue, DiskSpaceEvent{Bytes: f.fs.Space()})
	f.still = func(ev Event) bool { done, ok := ev.(JobDoneEvent); return ok && done.Job.Name == "snapshot" }
	return m, f
}

func TestCatchingUpStaysWithinBudget(t *testing.T) {
	m, f := catchingUp(t)
	for i := 0; f.r.Core.node.PersistedIndex() < m.r.Core.node.Commit(); i++ {
		if i > 100 {
			t.Fatalf("the follower doesn't catch up:%s", m.c.diskUse())
		}
		m.c.tick(20)
		m.mustPut("a", "1")
		for _, done := range f.held {
			f.step(done)
		}
		f.held = nil
		m.c.settle()
	}
	m.c.wantNeverFull()
	m.c.checkEqual()
}

// The budget doesn't hold back a follower that the quorum needs, although its snapshot never ends.
func TestNeededFollowerDoesNotWait(t *testing.T) {
	m, f := catchingUp(t)
	f.fs.SetSpace(-1)
	m.c.tick(20)
	if !f.r.Core.snapshots.HoldsWrite(f.r.Core.measure()) {
		t.Fatalf("the follower doesn't wait:%s", m.c.diskUse())
	}
	m.c.third(m.member, f).crash()
	reply := m.begin(writeOf("a", "1"))
	m.c.tick(f.r.Core.cfg.ElectionTicks/2 + 1)
	if *reply == nil || (*reply).Err != nil {
		t.Errorf("the put's reply is %+v:%s", *reply, m.c.diskUse())
	}
}

// A leader takes one snapshot for a follower that stays starved, and none while the follower keeps up from memory.
func TestStarvedFollowerCostsOneSnapshot(t *testing.T) {
	for further, want := range map[int]int{40: 0, 250: 1} {
		m, _ := withFullFollower(t, further, false)
		for range 30 {
			m.mustPut("a", "1")
			m.c.tick(10)
		}
		if m.snapshotsBegun != want {
			t.Errorf("%d keys behind: %d snapshots, want %d", further, m.snapshotsBegun, want)
		}
	}
}

func writeOf(key, value string) *Request {
	return write(&mvcc.PutRequest{Key: []byte(key), Value: []byte(value)})
}

// resetPending reports whether a snapshot has replaced the log in memory, but not yet on the disk.
func (m *member) resetPending() bool {
	node := m.r.Core.node
	return node.PersistedIndex()+1 < node.FirstIndex()
}
