package replica

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/member/internal/fork"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

func TestOnlyReplayProgressAreCounted(t *testing.T) {
	c := newCluster(t, 1, nil)
	m := c.leader()
	for range 5 {
		m.mustPut("k", "v")
	}
	if n := m.r.ReplayProgress(); n != 0 {
		t.Errorf("a new member has replayed %d commands, want 0", n)
	}
	m.crash()
	m.start()
	c.leader().mustPut("k", "later")
	if n := m.r.ReplayProgress(); n != 5 {
		t.Errorf("a restarted member has replayed %d commands, want 5", n)
	}
}

// One transaction can take longer than a liveness probe waits.
func TestReplayAdvancesWithinCommand(t *testing.T) {
	c := newCluster(t, 1, nil)
	m := c.leader()
	fill := &mvcc.TxnRequest{}
	for i := range 10_000 {
		fill.Success = append(fill.Success, mvcc.Op{Put: &mvcc.PutRequest{Key: fmt.Append(nil, "k", i)}})
	}
	all := mvcc.Compare{Key: []byte("k"), End: []byte("l"), Op: mvcc.CompareGreater}
	m.ask(write(fill))
	m.ask(write(&mvcc.TxnRequest{Compare: slices.Repeat([]mvcc.Compare{all}, 10)}))
	m.crash()
	m.start()
	c.leader()
	if n := m.r.ReplayProgress(); n < 25 {
		t.Errorf("the replay advanced %d times for 110,000 keys, want at least 25", n)
	}
}

// If the snapshot that the WAL names is lost, a complete log is replayed from entry 1, wherever that snapshot ended.
func TestWholeLogIsReplayedWithoutItsSnapshot(t *testing.T) {
	for last := raft.Index(1); last <= 3; last++ {
		c := newCluster(t, 1, nil)
		m := c.leader()
		m.putMany("k", 3)
		m.crash()
		m.nameMissingSnapshot(last)
		m.start()
		if named, loaded := m.r.Recovered().Snapshot.Last, m.r.Core.Snapshot(); named.Index != last || loaded.Index != 0 {
			t.Fatalf("the WAL names the lost snapshot %v, and the member starts after %v", named, loaded)
		}
		if _, revision := c.leader().versionOf("k2"); revision != 4 {
			t.Errorf("without snapshot %d, the revision is %d after three puts", last, revision)
		}
	}
}

// nameMissingSnapshot makes a stopped member's WAL name a snapshot that has no file. The WAL keeps all entries.
func (m *member) nameMissingSnapshot(last raft.Index) {
	m.c.t.Helper()
	cfg := m.config()
	log, rec, err := wal.Open(walOptions(&cfg))
	if err != nil {
		m.c.t.Fatal(err)
	}
	meta := raft.SnapshotMeta{Last: raft.EntryID{Term: fork.TermAt(rec, last), Index: last}, Config: rec.Snapshot.Config}
	for _, config := range rec.Configs {
		if config.At.Index <= last {
			meta.Config = config
		}
	}
	if err := errors.Join(log.Compact(meta, 1), log.RunJobs(), log.Close()); err != nil {
		m.c.t.Fatal(err)
	}
}
