package replica

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
)

// A rebuilt snapshot must have the running member's state hash, or the peers would outvote it.
func TestRebuiltSnapshotHasTheMembersState(t *testing.T) {
	m := newCluster(t, 3, nil).leader()
	for i := range 20 {
		m.mustPut(fmt.Sprint("key", i%7), fmt.Sprint(i))
	}
	entries, err := m.r.Log.wal.Read(1, raft.Index(m.r.Apply.state.AppliedIndex()), 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	middle, last := entries[9].ID(), entries[len(entries)-1].ID()
	if _, err := RebuildSnapshot(m.r.dir, raft.EntryID{}, middle, slices.Values(entries[:10])); err != nil {
		t.Fatal(err)
	}
	if _, err := RebuildSnapshot(m.r.dir, middle, last, slices.Values(entries[11:])); err == nil {
		t.Error("a snapshot was rebuilt without entry 11")
	}
	if _, err := RebuildSnapshot(m.r.dir, middle, last, slices.Values(entries[10:])); err != nil {
		t.Fatal(err)
	}
	s, meta, err := loadState(m.r.dir, last, nil, salvageOptions)
	if err != nil {
		t.Fatal(err)
	}
	if s.Hash() != m.r.Apply.state.Hash() || meta.Config.At != m.r.Apply.config.At {
		t.Errorf("hash %x with configuration %v, want %x with %v", s.Hash(), meta.Config.At, m.r.Apply.state.Hash(), m.r.Apply.config.At)
	}
}

// Without a snapshot, Check still lists the members: its advice depends on whether there are peers.
func TestCheckWithoutSnapshot(t *testing.T) {
	m := newCluster(t, 3, func(cfg *Config) { cfg.SnapshotLogBytesMin, cfg.CatchUpEntries = 64<<10, 1 }).leader()
	for range 100 {
		m.mustPut("key", strings.Repeat("v", 3000))
	}
	snapshots := m.snapshots()
	m.crash()
	for _, file := range snapshots {
		if err := m.fs.Delete("/data/snap/" + snapshot.FileName(file.Last)); err != nil {
			t.Fatal(err)
		}
	}
	c, err := Check(m.fs, "/data", "/data")
	if err != nil {
		t.Fatal(err)
	}
	if members := c.Configuration().Members; !Repairable(c.Start) || len(members) != len(m.c.nodes) {
		t.Errorf("start: %v; members: %v", c.Start, members)
	}
}
