package replica

import (
	"fmt"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// startAged replaces the member by a member whose term, index, revision, ticks and request numbers are just below limit.
func (m *member) startAged(limit uint64) {
	check := func(err error) {
		if err != nil {
			m.c.t.Fatal(err)
		}
	}
	m.crash()
	m.fs = disk.NewMem()
	cfg, count := m.config(), limit-10
	last := raft.EntryID{Term: raft.Term(limit - 2), Index: raft.Index(count)}
	content := state.New(state.Options{}).Content()
	check(content.Store.Raise(int64(count)))
	s, err := content.Begin(uint64(last.Index), uint64(last.Term), membership(cfg.Initial).Members)
	check(err)
	meta := raft.SnapshotMeta{Last: last, Config: raft.ConfigAt{Config: cfg.Initial}}
	check(m.fs.MkdirAll(cfg.Dir))
	check(writeSnapshot(cfg, s, meta))
	check(wal.Create(walOptions(&cfg), newIdentity(&cfg), meta))
	m.start()

	core, apply, tick := m.r.Core, m.r.Apply, limit-45
	core.advance(tick)
	apply.now = tick
	apply.lessor.Tick(tick)
	core.removal.counted = tick
	m.r.Log.ticks = int64(tick)
	core.origin.Seq, core.pendingFrom = count, count+1
	apply.pending.low, apply.pending.high = count+1, count+1
	core.reads.passedOn, core.reads.answered = count, count
	apply.answered, apply.reported.Answered = count, count
	core.leaseRequests.seq = count
}

// eachAge runs a test on three members whose counts are about to reach 2³¹, and again for 2³².
func eachAge(t *testing.T, test func(t *testing.T, c *cluster, limit uint64)) {
	for _, limit := range []uint64{1 << 31, 1 << 32} {
		t.Run(fmt.Sprint(limit), func(t *testing.T) {
			c := newCluster(t, 3, func(cfg *Config) { cfg.SnapshotLogBytesMin, cfg.CatchUpEntries = 64<<10, 1 })
			for _, m := range c.nodes {
				m.startAged(limit)
			}
			test(t, c, limit)
			c.checkEqual()
		})
	}
}

func TestAgedClusterServesRequests(t *testing.T) {
	eachAge(t, func(t *testing.T, c *cluster, limit uint64) {
		f := c.follower()
		grant(c, f, 7, 600)
		for i := range int64(20) {
			value, revision := fmt.Sprint(i), int64(limit)-8+i
			if r := f.put("key", value); r.Err != nil || r.Result.Revision != revision {
				t.Fatalf("put: %v, %+v, want revision %d", r.Err, r.Result, revision)
			}
			if got := f.get("key"); got != value {
				t.Fatalf("read %q, want %q", got, value)
			}
			if r := f.ask(&Request{Kind: KeepAlive, Lease: 7}); r.Err != nil || r.TTL != 600 {
				t.Fatalf("renewal: %+v", r)
			}
			c.tick(3)
		}
		f.ask(write(&state.CompactRequest{Revision: int64(limit)}))
		view := f.ask(&Request{Kind: Read}).View.KV
		if _, err := view.Range(&mvcc.RangeRequest{Key: []byte("key"), Revision: int64(limit) - 1}); err != mvcc.ErrCompacted {
			t.Errorf("read below the compaction: %v", err)
		}
		got, err := view.Range(&mvcc.RangeRequest{Key: []byte("key"), Revision: int64(limit)})
		if err != nil || string(got.KVs[0].Value) != "8" {
			t.Errorf("read at the compaction: %+v, %v", got, err)
		}
	})
}

func TestAgedClusterExpiresLease(t *testing.T) {
	eachAge(t, func(t *testing.T, c *cluster, limit uint64) {
		l := c.leader()
		grant(c, l, 7, 5)
		l.ask(write(&mvcc.PutRequest{Key: []byte("key"), Value: []byte("held"), Lease: 7}))
		if l.r.Apply.now >= limit {
			t.Fatal("the clock reached the limit before the lease began")
		}
		c.tick(48)
		if l.get("key") == "" {
			t.Error("the lease expired early")
		}
		c.tick(5)
		if l.get("key") != "" {
			t.Error("the lease expired late")
		}
	})
}

func TestAgedClusterReplacesLeader(t *testing.T) {
	eachAge(t, func(t *testing.T, c *cluster, limit uint64) {
		old := c.leader()
		c.tick(int(limit-old.r.Core.now) - 3)
		old.crash()
		l := c.leader()
		for i := range 80 {
			l.mustPut(fmt.Sprint(i), "value")
		}
		old.start()
		c.checkEqual()
		if old.r.Core.snapshots.Status().ArrivedBytes == 0 || uint64(l.r.Core.term) < limit {
			t.Fatalf("term %d and a received snapshot of %d bytes", l.r.Core.term, old.r.Core.snapshots.Status().ArrivedBytes)
		}
		for _, m := range c.nodes {
			m.crash()
			m.start()
		}
		if got := c.follower().get("79"); got != "value" {
			t.Errorf("read %q after a restart of all members", got)
		}
	})
}
