package replica

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/member/internal/snapshotpolicy"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/wal"
)

// lonely begins a cluster of one that has two snapshots, the log behind the older one in
// several segments, and nothing to do.
func lonely(t *testing.T, scrubTicks int) *member {
	c := newCluster(t, 1, func(cfg *Config) {
		cfg.SnapshotLogBytesMin, cfg.CatchUpEntries = 256<<10, 1000
		cfg.ScrubTicks, cfg.ScrubPauseTicks = scrubTicks, 1
	})
	m := c.leader()
	for i := range 250 {
		m.mustPut(fmt.Sprintf("k%03d", i%50), strings.Repeat("v", 3000))
	}
	if infos := m.snapshots(); len(infos) != 2 {
		t.Fatalf("%d snapshots", len(infos))
	}
	return m
}

func (m *member) snapshots() []snapshot.Info {
	m.c.t.Helper()
	infos, err := m.r.dir.List()
	if err != nil {
		m.c.t.Fatal(err)
	}
	return infos
}

// soundDisk fails unless the log and the snapshots on the member's disk are whole.
func (m *member) soundDisk() {
	m.c.t.Helper()
	fs := m.fs.Clone()
	report, err := wal.Verify(fs, "/data")
	if err != nil || !report.OK() || len(report.Damage) > 0 {
		m.c.t.Errorf("the log: %v, %+v", err, report)
	}
	infos := m.snapshots()
	if len(infos) == 0 {
		m.c.t.Error("no snapshot")
	}
	for _, info := range infos {
		if err := m.r.VerifySnapshot(info.Last); err != nil {
			m.c.t.Errorf("a snapshot that stays: %v", err)
		}
	}
}

// A member alone, whose disk is all that there is, finds what rots while it runs, and
// replaces it from memory, though no write comes. What is found, and that it is healed,
// is told.
func TestScrubHeals(t *testing.T) {
	for name, spoil := range map[string]func(m *member) string{
		"segment": func(m *member) string {
			segments, err := wal.List(m.fs.Clone(), "/data")
			if err != nil {
				t.Fatal(err)
			}
			for _, s := range segments {
				if s.Role == "segment" && s.Last > m.r.Core.Snapshot().Index {
					return path.Join("/data", s.Name)
				}
			}
			t.Fatal("no segment behind the newest snapshot")
			return ""
		},
		"older snapshot": func(m *member) string { return "/data/snap/" + snapshot.FileName(m.snapshots()[0].Last) },
		"newest snapshot": func(m *member) string {
			return "/data/snap/" + snapshot.FileName(m.snapshots()[1].Last)
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := lonely(t, 100)
			m.soundDisk()
			name := spoil(m)
			size, err := m.fs.SizeOf(name)
			if err != nil {
				t.Fatal(err)
			}
			if err := m.fs.Zero(name, min(8<<10, size/2), 512); err != nil {
				t.Fatal(err)
			}
			before := m.snapshotsBegun
			m.c.tick(300)
			if written := m.snapshotsBegun - before; written != 1 {
				t.Errorf("the repair took %d snapshots, want 1", written)
			}
			if len(m.found) != 1 || !strings.HasSuffix(name, m.found[0].File) || m.found[0].What == "" {
				t.Errorf("found %+v", m.found)
			}
			if m.healed.Places != 1 || m.healed.Snapshot.Index == 0 {
				t.Errorf("healed %+v", m.healed)
			}
			if done := m.r.Log.Scrubbed(); done.Passes < 2 || done.Bytes < 100<<10 {
				t.Errorf("scrubbed %+v", done)
			}
			m.soundDisk()
			m.crash()
			m.start()
			if got := m.get("k049"); len(got) != 3000 {
				t.Errorf("after a start: %q", got)
			}
		})
	}
}

// A sound disk is read and left as it is.
func TestScrubFindsNothing(t *testing.T) {
	m := lonely(t, 50)
	before := m.snapshots()
	m.c.tick(500)
	if len(m.found) > 0 || m.healed.Places > 0 || len(m.snapshots()) != 2 || m.snapshots()[1] != before[1] {
		t.Errorf("found %v, healed %v, snapshots %v, were %v", m.found, m.healed, m.snapshots(), before)
	}
	if done := m.r.Log.Scrubbed(); done.Passes < 2 {
		t.Errorf("scrubbed %+v", done)
	}
}

// A leader that can't read old entries for a follower goes on, and the follower gets a
// snapshot.
func TestUnreadableEntriesEndNobody(t *testing.T) {
	c := newCluster(t, 3, func(cfg *Config) { cfg.TailEntriesMax = 5 })
	l, f := c.leader(), c.follower()
	c.cutOff(f)
	for i := range 100 {
		l.mustPut(fmt.Sprintf("k%03d", i), strings.Repeat("v", 1000))
	}
	segments, err := wal.List(l.fs.Clone(), "/data")
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range segments {
		if s.Role == "segment" {
			if err := l.fs.Zero(path.Join("/data", s.Name), 4096, s.Bytes-4096); err != nil {
				t.Fatal(err)
			}
			break
		}
	}
	c.deliver = nil
	c.tick(100)
	c.checkEqual()
	if len(l.found) != 1 || l.healed.Places != 1 {
		t.Errorf("found %+v, healed %+v", l.found, l.healed)
	}
	if f.r.Core.Snapshot().Index == 0 {
		t.Error("the follower needed no snapshot")
	}
}

// The newest segment of a leader rots, and once that is healed it rots again. Each time the
// follower gets one snapshot that leads it past the damage, not the same one without end.
func TestNewestSegmentRotsTwice(t *testing.T) {
	c := newCluster(t, 3, func(cfg *Config) { cfg.TailEntriesMax, cfg.SegmentBytes = 5, 1<<20 })
	l, f := c.leader(), c.follower()
	sent := 0
	c.slow = func(m *member, o SnapshotOrder) {
		if sent++; sent > 10 {
			t.Fatal("snapshots are sent without end")
		}
		ok, unreadable := m.stream(o)
		m.queue = append(m.queue, SnapshotSentEvent{To: o.To, Last: o.Last, OK: ok, Unreadable: unreadable})
	}
	for round := 1; round <= 2; round++ {
		c.cutOff(f)
		for i := range 30 {
			l.mustPut(fmt.Sprintf("k%03d", i), strings.Repeat("v", 1000))
		}
		segments, err := wal.List(l.fs.Clone(), "/data")
		if err != nil {
			t.Fatal(err)
		}
		newest := ""
		for _, s := range segments {
			if s.Role == "segment" {
				newest = path.Join("/data", s.Name)
			}
		}
		if err := l.fs.Zero(newest, 4096, 1<<20-4096); err != nil {
			t.Fatal(err)
		}
		c.deliver = nil
		c.tick(100)
		c.checkEqual()
		if sent != round || len(l.found) != round {
			t.Errorf("round %d: %d snapshots sent, found %+v", round, sent, l.found)
		}
	}
}

// A leader that was started again can't read entries that no other member has, and that aren't
// committed. It ends, so that the others can go on without it.
func TestLeaderWithUnreadableNewEntriesEnds(t *testing.T) {
	c := newCluster(t, 3, func(cfg *Config) { cfg.SegmentBytes = 4 << 20 })
	l, other := c.leader(), c.follower()
	l.mustPut("key", "value")
	c.deliver = func(raft.NodeID, raft.NodeID, transport.Frame) int { return 0 }
	for i := range 14 { // more than a start keeps in memory
		l.r.Core.admission.LeaderChanged(l.id) // empties the lanes, as a distant quorum would allow
		l.begin(write(&mvcc.PutRequest{Key: []byte(fmt.Sprint(i)), Value: make([]byte, 1<<20)}))
	}
	l.crash()
	l.start()
	segments, err := wal.List(l.fs.Clone(), "/data")
	if err != nil {
		t.Fatal(err)
	}
	first := segments[slices.IndexFunc(segments, func(s wal.FileRow) bool { return s.Role == "segment" })]
	if err := l.fs.Zero(path.Join("/data", first.Name), 64<<10, first.Bytes-64<<10); err != nil {
		t.Fatal(err)
	}
	other.crash() // so the third member can't win without l
	c.deliver = nil
	c.tick(100)
	if damage := (*wal.CorruptError)(nil); !errors.As(l.ended, &damage) || !MustRejoin(l.ended) {
		t.Fatalf("it ended with %v", l.ended)
	}
	other.start()
	c.leader().mustPut("key", "another value")
}

// A repair waits until the corrupt part of the WAL is applied. If that part can't commit without a follower that needs a
// snapshot, the snapshot must not wait for the repair.
func TestDamageAfterCommitDelaysNoSnapshot(t *testing.T) {
	for _, unreadable := range []bool{false, true} {
		t.Run(fmt.Sprint("unreadable snapshot=", unreadable), func(t *testing.T) {
			c := newCluster(t, 3, func(cfg *Config) { cfg.SnapshotLogBytesMin, cfg.CatchUpEntries = 64<<10, 1 })
			l, f := c.leader(), c.follower()
			c.cutOff(f)
			for i := range 250 {
				l.mustPut(fmt.Sprintf("k%03d", i%50), strings.Repeat("v", 3000))
			}
			for _, m := range c.nodes {
				if m != l && m != f {
					m.crash()
				}
			}
			reply := l.begin(write(&mvcc.PutRequest{Key: []byte("last")}))
			l.step(damagedEvent{To: l.r.Core.node.Status().Last})
			if unreadable {
				l.step(damagedEvent{Snapshot: l.r.Core.Snapshot()})
			}
			before := l.snapshotsBegun
			c.deliver = nil
			c.tick(100)
			if *reply == nil || (*reply).Err != nil || f.r.Core.Snapshot().Index < 100 {
				t.Fatalf("the write got %+v; the follower has the snapshot %v", *reply, f.r.Core.Snapshot())
			}
			if written := l.snapshotsBegun - before; l.healed.Places == 0 || written > 2 {
				t.Errorf("healed %+v with %d snapshots; want one for the follower at most, and one for the repair", l.healed, written)
			}
		})
	}
}

// A new leader may truncate damaged entries. In an idle cluster, the log never reaches their indexes again.
func TestRepairDoesNotWaitForTruncatedEntries(t *testing.T) {
	c := newCluster(t, 3, nil)
	old := c.leader()
	old.mustPut("k", "v")
	c.cutOff(old)
	for range 10 {
		old.begin(write(&mvcc.PutRequest{Key: []byte("lost")}))
	}
	damagedTo := old.r.Core.node.Status().Last
	old.step(damagedEvent{To: damagedTo})
	c.tick(100)
	c.deliver = nil
	c.tick(100)
	if last := old.r.Core.node.Status().Last; last >= damagedTo || old.healed.Places == 0 {
		t.Errorf("entries up to %d were damaged, the log ends at %d, and the repair is %+v", damagedTo, last, old.healed)
	}
}

// A repair may write the newest snapshot again, and then compact the log. That compaction repairs no later damage of the file.
func TestCompactionKeepsDamageOfRewrittenSnapshot(t *testing.T) {
	c := newCluster(t, 1, func(cfg *Config) { cfg.SnapshotLogBytesMin = 64 << 10 })
	l := c.leader()
	for l.r.Core.Snapshot().Index == 0 {
		l.mustPut("k", strings.Repeat("v", 3000))
	}
	core, out := l.r.Core, new(Output)
	newest := core.snapshots.Newest()
	core.Step(damagedEvent{To: 1}, out)
	core.snapshotWritten(newest, 1, nil, out)
	core.Step(damagedEvent{Snapshot: newest.Last}, out)
	core.Step(compactedEvent{Compacted: snapshotpolicy.Compacted{Meta: newest, First: newest.Last.Index + 1}}, out)
	if _, fit := core.snapshots.Send(2, core.applied); fit {
		t.Errorf("the unreadable snapshot counts as repaired: %+v", out.Healed)
	}
}
