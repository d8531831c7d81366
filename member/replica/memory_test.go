package replica

import (
	"encoding/binary"
	"errors"
	"math"
	"runtime"
	"testing"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/internal/snapshotpolicy"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
)

func liveHeap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// feeder gives entries straight to a leader's apply actor, so that no log takes memory.
type feeder struct {
	t    *testing.T
	r    *Replica
	a    *Apply
	keys uint64
}

func newFeeder(t *testing.T, quota int64) *feeder {
	r := newCluster(t, 1, func(cfg *Config) { cfg.QuotaBytes = quota }).leader().r
	return &feeder{t: t, r: r, a: r.Apply}
}

// entry returns the next entry, with the given commands.
func (f *feeder) entry(bodies []state.Body) raft.Entry {
	var commands []state.Encoded
	for _, b := range bodies {
		commands = append(commands, state.Encoded{Caller: auth.Caller{Name: auth.Root, Revision: math.MaxInt64}, Body: state.AppendBody(nil, b)})
	}
	s := f.a.state
	return raft.Entry{Type: raft.EntryCommand, Index: raft.Index(s.AppliedIndex() + 1), Term: raft.Term(s.AppliedTerm()), Data: state.AppendBatch(nil, commands)}
}

// apply is one step of the actor with one entry.
func (f *feeder) apply(bodies ...state.Body) {
	var out Output
	f.a.Step(continueEvent{}, &out)
	f.a.Step(applyEvent{Entries: []raft.Entry{f.entry(bodies)}}, &out)
	f.a.Flush(&out)
	if out.Fatal != nil {
		f.t.Fatal(out.Fatal)
	}
}

// put writes new keys in one entry.
func (f *feeder) put(keys, valueBytes int, lease int64) {
	var bodies []state.Body
	for range keys {
		f.keys++
		bodies = append(bodies, &mvcc.PutRequest{Key: binary.BigEndian.AppendUint64(nil, f.keys), Value: make([]byte, valueBytes), Lease: lease})
	}
	before := f.a.state.Revision()
	f.apply(bodies...)
	if f.a.state.Revision() != before+int64(keys) {
		f.t.Fatal("the puts were refused")
	}
}

func (f *feeder) deleteAndCompact() {
	f.apply(&mvcc.DeleteRangeRequest{Key: []byte{0}, End: []byte{0}})
	f.put(1, 0, 0)
	f.apply(&state.CompactRequest{Revision: f.a.state.Revision()})
}

// beginSnapshot returns a job that has reached the keys.
func (f *feeder) beginSnapshot() Job {
	var out Output
	f.a.Step(snapshotEvent{}, &out)
	for range 10 {
		if done, err := out.Jobs[0].Step(); done || err != nil {
			f.t.Fatalf("the snapshot has ended: %v", err)
		}
	}
	return out.Jobs[0]
}

func TestLeasesTakeLittleMoreThanTheyCount(t *testing.T) {
	f := newFeeder(t, 0)
	before := liveHeap()
	for id := int64(1); id < 100_000; {
		var grants []state.Body
		for range 1000 {
			grants = append(grants, &state.LeaseGrantRequest{ID: id, TTL: 1000})
			id++
		}
		f.apply(grants...)
	}
	heap, counted := liveHeap()-before, f.a.state.Bytes()
	if f.a.lessor.Stats().Deadlines != 100_000 || heap > counted*13/10 {
		t.Errorf("%d leases count %d bytes and take %d on the leader", f.a.lessor.Stats().Deadlines, counted, heap)
	}
	f.put(50_000, 1, 1)
	if heap, counted = liveHeap()-before-heap, f.a.state.Bytes()-counted; heap > counted*3/2 {
		t.Errorf("keys with a lease count %d bytes and take %d", counted, heap)
	}
	revision := f.a.state.Revision()
	f.apply(&state.LeaseRevokeRequest{ID: 1})
	if s := f.a.state; s.Store().Keys() != 0 || s.Revision() != revision+1 {
		t.Errorf("the revocation left %d keys and took %d revisions", s.Store().Keys(), s.Revision()-revision)
	}
}

// Clients that refill the quota in large batches don't outrun the compaction that frees the old keys.
func TestCompactionKeepsPaceWithRefill(t *testing.T) {
	const quota = 8 << 20
	f := newFeeder(t, quota)
	for f.a.state.Bytes() < quota {
		f.put(2000, 1, 0)
	}
	f.deleteAndCompact()
	for f.a.state.Store().Compacting() {
		f.put(2000, 1, 0)
		if f.a.state.Bytes() > quota/3 {
			t.Fatalf("%d bytes were written, and %d are not freed yet", f.a.state.Bytes(), f.a.state.Store().Unfreed())
		}
	}
}

// Far below the quota, writers don't outrun compaction, and the core gets the credit for each entry back at once.
func TestCompactionBacklogIsBounded(t *testing.T) {
	const keys, batch = 20_000, 1000
	f := newFeeder(t, 0)
	f.put(keys, 1, 0)
	longest := 0
	for written := 0; written < 10*keys; {
		var bodies []state.Body
		for range batch {
			written++
			bodies = append(bodies, &mvcc.PutRequest{Key: binary.BigEndian.AppendUint64(nil, uint64(written*7919%keys))})
		}
		if written%(5*batch) == 0 {
			bodies = append(bodies, &state.CompactRequest{Revision: f.a.state.Revision()})
		}
		var out Output
		f.a.Step(continueEvent{}, &out)
		f.a.Step(applyEvent{Entries: []raft.Entry{f.entry(bodies)}, Bytes: batch}, &out)
		f.a.Flush(&out)
		if applied, _ := out.Events[len(out.Events)-1].(AppliedEvent); applied.Bytes != batch {
			t.Fatalf("%d bytes of credit are returned for %d", applied.Bytes, batch)
		}
		longest = max(longest, f.a.state.Store().Compactions())
	}
	if longest > 3 {
		t.Errorf("%d compactions were pending, want at most 3", longest)
	}
}

func TestSnapshotHurriesAndReleases(t *testing.T) {
	const quota = 16 << 20
	f := newFeeder(t, quota)
	f.put(1500, 10_000, 0)
	job := f.beginSnapshot()
	f.put(100, 10_000, 0)
	if job.Urgent() {
		t.Error("urgent although it keeps nothing of its own")
	}
	f.deleteAndCompact()
	for f.a.state.Store().Compacting() {
		f.apply()
	}
	if !job.Urgent() {
		t.Error("not urgent although it alone keeps the old data")
	}
	before := liveHeap()
	for range 40 { // blocks of 256 KiB, which compress to nearly nothing
		if _, err := job.Step(); err != nil {
			t.Fatal(err)
		}
	}
	if freed := before - liveHeap(); freed < 8<<20 {
		t.Errorf("%d bytes were freed after 10 MiB were written", freed)
	}
	runtime.KeepAlive(job)

	f.put(1000, 10_000, 0)
	job = f.beginSnapshot()
	f.put(900, 10_000, 0)
	if !job.Urgent() {
		t.Error("not urgent although the log has grown by half a quota")
	}
}

// The old state and the snapshot that is being written from it are freed before a peer's snapshot is loaded.
func TestInstallFreesOldState(t *testing.T) {
	f := newFeeder(t, 0)
	f.put(1600, 10_000, 0)
	job := f.beginSnapshot()
	f.r.Core.snapshots.Begin(f.r.Core.measure(), snapshotpolicy.Interval)
	before, errLoad := liveHeap(), errors.New("unreadable")
	f.a.open = func(raft.EntryID) (*state.State, raft.SnapshotMeta, error) {
		if done, err := job.Step(); !done || err != nil {
			t.Errorf("the overtaken snapshot goes on: %v", err)
		}
		if freed := before - liveHeap(); freed < 15_000_000 {
			t.Errorf("only %d bytes are freed when the load begins", freed)
		}
		return nil, raft.SnapshotMeta{}, errLoad
	}
	var out Output
	f.a.Step(restoreEvent{}, &out)
	if !errors.Is(out.Fatal, errLoad) {
		t.Errorf("Fatal = %v", out.Fatal)
	}
	f.a.Step(ReadLocalEvent{Request: &Request{Done: func(Reply) { t.Error("a read was served from the discarded state") }}}, &out)
	f.a.Flush(&out)

	out = Output{}
	job.Finish(nil, &out)
	names, err := f.r.Apply.cfg.FS.List("/data/" + SnapshotDir)
	if s := f.r.Core.snapshots.Status(); s.Writing || s.Ready || out.Fatal != nil || len(names) > 0 || err != nil {
		t.Error("after the overtaken snapshot:", s.Writing, s.Ready, out.Fatal, names, err)
	}
}

// The entries that are kept for slow followers are limited in bytes too, unless there is no quota.
func TestCatchUpEntriesAreBoundedInBytes(t *testing.T) {
	for quota, wantAll := range map[int64]bool{0: true, 100 << 20: true, 400 << 10: false} {
		l := newCluster(t, 1, func(cfg *Config) { cfg.QuotaBytes, cfg.SnapshotLogBytesMin = quota, 32<<10 }).leader()
		for range 100 {
			l.mustPut("k", string(make([]byte, 7000))) // 8 KiB of log
		}
		node := l.r.Core.node
		kept := node.PersistedIndex() - node.FirstIndex() + 1
		if all := node.FirstIndex() == 1; all != wantAll || !all && (kept < 20 || kept > 35) {
			t.Errorf("quota %d: %d entries are kept, from %d on", quota, kept, node.FirstIndex())
		}
	}
}
