package replica

import (
	"fmt"
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/member/internal/snapshotpolicy"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
)

// A member that has little to do takes a snapshot early, so that a start has little to replay. One that goes on writing
// doesn't.
func TestSnapshotInQuietTimes(t *testing.T) {
	const logMin = 2 << 20 // a put takes 4 KiB
	value := string(make([]byte, 1000))
	for _, c := range []struct {
		name         string
		before, each int // puts, and those in each election timeout after them
		snapshot     bool
	}{
		{"quiet", 65, 0, true}, {"next to nothing to replay", 50, 0, false}, {"busy", 65, 1, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			cluster := newCluster(t, 1, func(cfg *Config) { cfg.SnapshotLogBytesMin = logMin })
			m := cluster.leader()
			for i := range c.before {
				m.mustPut(fmt.Sprint(i), value)
			}
			for range 15 {
				cluster.tick(m.r.Core.cfg.ElectionTicks)
				for i := range c.each {
					m.mustPut(fmt.Sprint(i), value)
				}
			}
			if at := m.r.Core.Snapshot().Index; (at > 0) != c.snapshot {
				t.Errorf("newest snapshot at %d after %d bytes of log", at, m.r.Core.log.stats.BytesSinceSnapshot)
			}
		})
	}
}

// A start makes each change of a transaction again, so many small ones make a snapshot due before their log is long.
func TestSnapshotAfterManyChanges(t *testing.T) {
	const logMin = 2 << 20
	c := newCluster(t, 1, func(cfg *Config) { cfg.SnapshotLogBytesMin = logMin })
	m := c.leader()
	puts := make([]mvcc.Op, 120)
	for i := range puts {
		puts[i] = mvcc.Op{Put: &mvcc.PutRequest{Key: []byte{byte(i)}}}
	}
	for done := 0; m.r.Core.Snapshot().Index == 0; done++ { // a transaction takes 4 KiB
		if done*4096 > logMin*3/4 {
			t.Fatalf("no snapshot after %d changes", done*len(puts))
		}
		if r := m.ask(write(&mvcc.TxnRequest{Success: puts})); r.Err != nil || r.Result.Err != nil {
			t.Fatalf("%v %v", r.Err, r.Result)
		}
	}
}

// Early snapshots are for starts. A follower that was away while little was written still gets the log, not a snapshot
// of all keys.
func TestQuietTimesKeepTheLog(t *testing.T) {
	c := newCluster(t, 3, func(cfg *Config) { cfg.SnapshotLogBytesMin, cfg.CatchUpEntries = 1<<20, 10 })
	f, l := c.follower(), c.leader()
	f.crash()
	for i := range 120 { // 480 KiB of log, 12 KiB in each ten election timeouts
		l.mustPut(fmt.Sprint(i), "v")
		c.tick(40)
	}
	if l.r.Core.Snapshot().Index == 0 {
		t.Fatal("the leader has taken no early snapshot")
	}
	c.slow = func(_ *member, o SnapshotOrder) { t.Errorf("member %d needs the snapshot at %v", o.To, o.Last) }
	f.start()
	c.tick(20)
	c.checkEqual()
}

// A member to which little is written, but all the time, doesn't write all of its state again and again for it.
func TestQuietSnapshotsAreFew(t *testing.T) {
	c := newCluster(t, 1, func(cfg *Config) { cfg.SnapshotLogBytesMin = 1 << 20 })
	m := c.leader()
	value := make([]byte, 64<<10)
	for i := range 64 {
		for j := range value {
			value[j] = byte(m.rng.Uint32()) // it isn't to be compressed
		}
		m.mustPut(fmt.Sprint(i), string(value))
	}
	snapshots, newest := 0, m.r.Core.snapshots.Newest()
	for range 250 { // with marks 2 MiB of log, 24 KiB in each ten election timeouts
		m.mustPut("k", "v")
		c.tick(40)
		if now := m.r.Core.snapshots.Newest(); now.Last != newest.Last {
			snapshots, newest = snapshots+1, now
		}
	}
	if snapshots < 1 || snapshots > 3 {
		t.Errorf("%d snapshots of %d bytes for 2 MiB of log", snapshots, m.r.Core.snapshots.Status().Bytes)
	}
}

// A member that got its state from a peer doesn't write all of it again for a little log.
func TestNoSnapshotSoonAfterInstall(t *testing.T) {
	c := newCluster(t, 3, func(cfg *Config) { cfg.SnapshotLogBytesMin, cfg.CatchUpEntries = 64<<10, 10 })
	f, l := c.follower(), c.leader()
	f.crash()
	value := make([]byte, 32<<10)
	for i := range 64 {
		for j := range value {
			value[j] = byte(l.rng.Uint32()) // it isn't to be compressed
		}
		l.mustPut(fmt.Sprint(i), string(value))
	}
	f.start()
	c.tick(20) // what follows the snapshot is less than a quarter of the state
	if got, sent := f.r.Core.Snapshot(), l.r.Core.Snapshot(); sent.Index == 0 || got != sent {
		t.Errorf("the newest snapshot is at %v, the one from the leader was at %v", got, sent)
	}
}

// A start gets to the end of its log before it writes a snapshot, which would hold it up.
func TestReplayBeforeSnapshot(t *testing.T) {
	logMin := int64(1 << 30)
	c := newCluster(t, 1, func(cfg *Config) { cfg.SnapshotLogBytesMin, cfg.ApplyBytesMax = logMin, 16<<10 })
	m := c.leader()
	for i := range 200 {
		m.mustPut(fmt.Sprint(i), string(make([]byte, 1000)))
	}
	end := m.r.Core.node.PersistedIndex()
	m.crash()
	logMin = 64 << 10
	m.start()
	c.leader()
	c.tick(50)
	list, err := m.r.dir.List()
	if err != nil || len(list) == 0 {
		t.Fatalf("snapshots %v, %v", list, err)
	}
	for _, s := range list {
		if s.Last.Index < end {
			t.Errorf("a snapshot at %d, before the log's end at %d", s.Last.Index, end)
		}
	}
}

// Small entries whose comparisons read many keys make a snapshot due, so that a restart repeats no more work than an
// interval of ordinary puts. Those snapshots write at most snapshotpolicy.BytesPerWork bytes for each key that was read.
func TestSnapshotAfterMuchWork(t *testing.T) {
	const logMin, keys, txns = 1 << 20, 5000, 100
	for _, valueBytes := range []int{10, 400} { // the state is smaller, then larger than logMin
		c := newCluster(t, 1, func(cfg *Config) { cfg.SnapshotLogBytesMin = logMin })
		m := c.leader()
		fill := &mvcc.TxnRequest{}
		for i := range keys {
			value := make([]byte, valueBytes)
			for j := range value {
				value[j] = byte(m.rng.Uint32()) // incompressible
			}
			fill.Success = append(fill.Success, mvcc.Op{Put: &mvcc.PutRequest{Key: fmt.Append(nil, "k", i), Value: value}})
		}
		m.ask(write(fill))
		before, restarts := m.r.SnapshotBytesWritten(), uint64(0)
		for i := range txns {
			m.ask(write(&mvcc.TxnRequest{
				Compare: []mvcc.Compare{{Key: []byte("k"), End: []byte("l"), Op: mvcc.CompareGreater}},
				Success: []mvcc.Op{{Put: &mvcc.PutRequest{Key: []byte("x")}}},
			}))
			if i%33 != 32 {
				continue
			}
			restarts += m.r.SnapshotBytesWritten()
			m.crash()
			m.start()
			loaded, interval := m.r.Apply.state.Revision(), max(logMin, m.r.Core.snapshots.Status().Bytes)
			c.leader()
			if reads := (m.r.Apply.state.Revision() - loaded) * keys; reads > interval/snapshotpolicy.BytesPerWork+2*keys {
				t.Errorf("values of %d bytes: a restart read %d keys, want at most about %d", valueBytes, reads, interval/snapshotpolicy.BytesPerWork)
			}
		}
		if written := restarts + m.r.SnapshotBytesWritten() - before; written > txns*keys*snapshotpolicy.BytesPerWork {
			t.Errorf("values of %d bytes: snapshots wrote %d bytes, want at most %d", valueBytes, written, txns*keys*snapshotpolicy.BytesPerWork)
		}
	}
}

// The smallest ordinary writes add less work than changes, so their snapshots follow the bytes.
func TestOrdinaryWritesAddLittleWork(t *testing.T) {
	f := newFeeder(t, 0)
	for i := range 20_000 {
		key := []byte{1 + byte(i%200)}
		put := &mvcc.PutRequest{Key: key}
		f.apply(put, &mvcc.TxnRequest{Compare: []mvcc.Compare{{Key: key, Op: mvcc.CompareGreater}}, Success: []mvcc.Op{{Put: put}}},
			&mvcc.DeleteRangeRequest{Key: key})
		if i%1000 == 0 {
			f.apply(&state.CompactRequest{Revision: f.a.state.Revision()})
		}
	}
	if work, changes := f.a.state.Work()*snapshotpolicy.BytesPerWork, f.a.changes(); work > changes/2 {
		t.Errorf("the work counts as %d bytes, want at most half of the %d bytes of changes", work, changes)
	}
}

// The driver is told of each snapshot once, with the file's name and size, and the reason for the snapshot.
func TestSavedSnapshotIsReported(t *testing.T) {
	m := newCluster(t, 1, func(cfg *Config) { cfg.SnapshotLogBytesMin = 32 << 10 }).leader()
	for m.snapshotsBegun < 2 {
		m.putMany("k", 1)
	}
	var want []SavedSnapshot
	for _, file := range m.snapshots() {
		want = append(want, SavedSnapshot{Last: file.Last, Bytes: file.Size, Reason: "interval"})
	}
	if len(want) != 2 || !slices.Equal(m.saved, want) {
		t.Errorf("reported %+v, want %+v", m.saved, want)
	}
}
