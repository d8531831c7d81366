package wal

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
)

// diverged returns a peer that has committed, in a later term, other entries in place of some
// of the driver's uncommitted entries.
func (d *driver) diverged() model {
	peer := d.acked.clone()
	from := peer.hard.Commit + 1 + raft.Index(d.rng.IntN(int(peer.last().Index-peer.hard.Commit)))
	term := peer.hard.Term + 1
	entries := d.randomEntries(peer.id(from-1), term)
	peer.append(&raft.Persist{HardState: raft.HardState{Term: term, Commit: entries[len(entries)-1].Index}, Truncate: from, Entries: entries})
	return peer
}

// overrule repairs the driver's log from a peer's entries, after installing the snapshot if
// there is one. It returns the log that must result, or nil if the repair didn't overrule.
func (d *driver) overrule(t *testing.T, peer model, snapshot *raft.SnapshotMeta) (*model, error) {
	t.Helper()
	d.o.FS = d.fs
	m, err := OpenRepair(d.o)
	if err != nil {
		return nil, err
	}
	defer m.Close()
	fetch := func() {
		for _, w := range m.Missing() {
			m.Put(peer.copies(w))
		}
	}
	fetch()
	want, end := peer.clone(), min(peer.hard.Commit, d.acked.last().Index)
	changed := false
	if snapshot != nil && len(m.Missing()) > 0 && m.Install(*snapshot) {
		want.compact(*snapshot, snapshot.Last.Index+1)
		end, changed = max(end, snapshot.Last.Index), snapshot.Last.Term == peer.hard.Term
	}
	if w, ok := m.Disputed(peer.last()); ok && m.Overrule(peer.copies(w)) > 0 {
		changed = true
	}
	fetch()
	if left := m.Missing(); len(left) > 0 {
		if left[0].First >= peer.first() {
			t.Errorf("%+v is still missing; the peer has committed %d to %v", left, peer.first(), peer.last())
		}
		return nil, nil
	}
	if !changed {
		return nil, nil
	}
	want.entries, want.hard.Commit, want.commit = want.entries[:end-want.prev.Index], end, end
	return &want, m.Finish()
}

// TestOverruleAnyFault damages each durable block of random logs whose tails a peer has
// replaced. Some repairs are repeated with a power loss after each disk operation.
func TestOverruleAnyFault(t *testing.T) {
	overruled := 0
	for seed := range uint64(anyFaultSeeds / crashStride) {
		d := newDriver(seed)
		must(t, d.run(3+d.rng.IntN(30)))
		for range 3 {
			p := d.randomAppend()
			p.HardState.Commit = d.acked.hard.Commit
			must(t, d.append(p))
			must(t, d.append(&raft.Persist{HardState: d.nextVote(), MustSync: true}))
		}
		d.fs.Kill()
		for i, f := range d.faults(t) {
			damaged := d.fork(uint64(i))
			must(t, f.apply(damaged.fs))
			if _, err := replayLog(damaged.fs, testDir, d.o.SegmentBytes); !f.proven || !repairable(err) {
				continue
			}
			if damaged.checkOverrule(t, fmt.Sprintf("seed %d, %s", seed, f.what), overruled%8 == 0) {
				overruled++
			}
		}
	}
	t.Logf("%d logs overruled", overruled)
	if overruled < anyFaultSeeds/crashStride {
		t.Errorf("only %d logs were overruled", overruled)
	}
}

func (d *driver) checkOverrule(t *testing.T, what string, interrupt bool) bool {
	t.Helper()
	peer := d.diverged()
	var snapshot *raft.SnapshotMeta
	if d.rng.IntN(2) == 0 {
		at := d.acked.hard.Commit + 1 + raft.Index(d.rng.IntN(int(peer.hard.Commit-d.acked.hard.Commit)))
		snapshot = &raft.SnapshotMeta{Last: peer.id(at), Config: testInitial().Config}
	}
	whole := d.fork(0)
	want, err := whole.overrule(t, peer, snapshot)
	must(t, err)
	if want == nil {
		return false
	}
	whole.acked, whole.damaged = want.clone(), true
	failIfWrong(t, what, whole.open())
	for range 10 {
		failIfWrong(t, what+", then used", whole.step())
	}
	failIfWrong(t, what+", used and killed", whole.killAndOpen())

	for k := 1; interrupt; k++ {
		c := d.fork(uint64(k))
		c.fs.SetInjector(disk.StopAt(k))
		_, err := c.overrule(t, peer, snapshot)
		interrupt = err != nil
		c.fs.SetInjector(nil)
		c.fs = c.fs.Crash(rand.New(rand.NewPCG(uint64(k), 1)), disk.CrashOptions{})
		if r, err := replayLog(c.fs, testDir, c.o.SegmentBytes); err != nil {
			if r.state.last == want.last() { // the tail is replaced; earlier entries are still missing
				c.acked = peer
				c.repair(t, what)
			} else if _, err := c.overrule(t, peer, snapshot); err != nil {
				t.Fatalf("%s, power lost after %d operations: %v", what, k, err)
			}
		}
		c.acked, c.damaged = want.clone(), true
		failIfWrong(t, fmt.Sprintf("%s, power lost after %d operations", what, k), c.open())
	}
	return true
}

// damagedTail damages entry 7 of a log with entries 1 to 4 of term 1 and 5 to 8 of term 3, and opens the log for repair.
// The commit index is 2, and the member voted in term 3.
func damagedTail(t *testing.T) (own []raft.Entry, hard raft.HardState, m *Repair) {
	own = slices.Concat(entries(1, 4, 1, 700), entries(5, 8, 3, 700))
	hard = raft.HardState{Term: 3, Vote: 2, Commit: 2}
	fs, o, l := emptyLog(t, 4)
	for i := range own {
		must(t, l.Append(&raft.Persist{HardState: hard, Entries: own[i : i+1], MustSync: true}))
	}
	must(t, l.Close())
	damageEntry(t, fs, 7)
	m = must2(OpenRepair(o))(t)
	t.Cleanup(func() { must(t, m.Close()) })
	return own, hard, m
}

func TestOverruleNeedsProof(t *testing.T) {
	own, hard, _ := damagedTail(t)
	forged := entry(5, 4, 50)
	forged.CRC++
	for _, tt := range []struct {
		name      string
		committed []raft.Entry
		from      raft.Index
		want      raft.HardState
	}{
		{"the peer has committed only a prefix", own[:6], 0, hard},
		{"a conflict at the commit index", entries(2, 8, 4, 50), 0, hard},
		{"the entry before the conflict is not compared", entries(6, 8, 4, 50), 0, hard},
		{"a wrong checksum", slices.Concat(own[:4], []raft.Entry{forged}), 0, hard},
		{"a malformed configuration", slices.Concat(own[:4], []raft.Entry{malformedConfigAt(5, 4)}), 0, hard},
		{"a later term", slices.Concat(own[:4], entries(5, 5, 4, 50)), 5, raft.HardState{Term: 4, Commit: 5}},
		{"only up to a decreasing term", slices.Concat(own[:4], entries(5, 5, 4, 50), entries(6, 8, 3, 50)), 5, raft.HardState{Term: 4, Commit: 5}},
		{"only up to a missing entry", slices.Concat(own[:4], entries(5, 5, 4, 50), entries(7, 8, 4, 50)), 5, raft.HardState{Term: 4, Commit: 5}},
		{"an earlier term keeps the vote", slices.Concat(own[:4], entries(5, 8, 2, 50)), 5, raft.HardState{Term: 3, Vote: 2, Commit: 8}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, _, m := damagedTail(t)
			if m.Install(raft.SnapshotMeta{Last: raft.EntryID{Index: 2, Term: 4}}) {
				t.Error("installed a snapshot that contradicts a committed entry")
			}
			if from := m.Overrule(tt.committed); from != tt.from || m.r.state.hard != tt.want {
				t.Errorf("replaced from %d with %+v, want from %d with %+v", from, m.r.state.hard, tt.from, tt.want)
			}
			if err := m.Finish(); (err == nil) != (tt.from > 0) {
				t.Errorf("Finish: %v", err)
			}
		})
	}
}

// A peer can overrule only a damaged tail, and only with entries that the peer has committed beyond this log's commit index.
func TestDisputedRange(t *testing.T) {
	own, _, m := damagedTail(t)
	for peerCommit, last := range map[raft.Index]raft.Index{1: 0, 2: 0, 3: 3, 8: 8, 20: 8} { // 0: nothing to fetch
		commit := raft.EntryID{Index: peerCommit, Term: 4}
		if w, ok := m.Disputed(commit); ok != (last > 0) || ok && w != (Wanted{First: 3, Last: last, End: commit}) {
			t.Errorf("the peer has committed %v: got %+v, %v", commit, w, ok)
		}
	}
	m.Put(own)
	if w, ok := m.Disputed(raft.EntryID{Index: 20, Term: 4}); ok {
		t.Errorf("%+v is disputed in a repaired log", w)
	}
}

// Finish writes the new tail as one batch, so Overrule takes as many entries as one Append accepts: 512 MiB.
func TestOverruleFillsOneBatch(t *testing.T) {
	_, o, l := emptyLog(t, 4)
	must(t, l.Close())
	m := must2(OpenRepair(o))(t)
	defer m.Close()
	data := make([]byte, 1<<20-rowBytes) // shared
	var committed []raft.Entry
	for i := raft.Index(1); i <= 513; i++ {
		committed = append(committed, seal(raft.Entry{Index: i, Term: 1, Type: raft.EntryCommand, Data: data}))
	}
	if m.Overrule(committed) != 1 || !m.Continues(committed[511].ID()) || m.Continues(committed[512].ID()) {
		t.Errorf("the log ends at %v, want entry 512", m.r.state.last)
	}
}

// The log's newest batch installs a snapshot and changes the membership, and recovery must rewrite that batch. A repair
// then installs a later snapshot, which is the only remaining record of the change.
func TestInstallAfterUnprovenReset(t *testing.T) {
	fs, o, l := emptyLog(t, 8)
	hard := raft.HardState{Term: 1, Commit: 5}
	must(t, l.Append(&raft.Persist{HardState: raft.HardState{Term: 1}, MustSync: true}))
	first := raft.SnapshotMeta{Last: raft.EntryID{Index: 5, Term: 1}, Config: testInitial().Config}
	change := configAt(6, 1, testConfig(4))
	must(t, l.Append(&raft.Persist{HardState: hard, Reset: &first, Entries: []raft.Entry{change, entry(7, 1, 50)}, MustSync: true}))
	fs.Kill()

	m := must2(OpenRepair(o))(t)
	defer m.Close()
	later := raft.SnapshotMeta{Last: change.ID(), Config: raft.ConfigAt{At: change.ID(), Config: testConfig(4)}}
	if !m.Install(later) {
		t.Fatal("Install refused the snapshot")
	}
	must(t, m.Finish())
	l, rec := mustOpen(t, o)
	defer l.Close()
	if got := rec.Snapshot; got.Last != later.Last || got.Config.At != change.ID() || len(got.Config.Config.Members) != 4 {
		t.Errorf("the log depends on the snapshot %+v, want %+v", got, later)
	}
	wantEntries(t, l, entries(7, 7, 1, 50))
}
