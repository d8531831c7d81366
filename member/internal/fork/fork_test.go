package fork

import (
	"encoding/binary"
	"errors"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// damagedLog returns a WAL of ten entries, of which entries 6 and 7 are unreadable. Term 1 begins at entry 1 with the
// stamp 11, and term 2 begins at entry 4 with the stamp 22.
func damagedLog() *Log {
	stamps := map[raft.Index]uint64{1: 11, 4: 22}
	rec := &wal.Recovered{First: 1, Last: 10, Terms: []raft.EntryID{{Term: 1, Index: 1}, {Term: 2, Index: 4}}}
	fault := wal.Fault{First: 6, Last: 7}
	entry := func(i raft.Index) *raft.Entry {
		if fault.First <= i && i <= fault.Last {
			return nil
		}
		e := &raft.Entry{Index: i, Term: TermAt(rec, i), Type: raft.EntryNoop}
		if stamps[i] != 0 {
			e.Data = binary.LittleEndian.AppendUint64(nil, stamps[i])
		}
		return e
	}
	return &Log{Recovered: rec, Faults: []wal.Fault{fault}, Entry: entry}
}

func TestFindReportsOnlyProvenForks(t *testing.T) {
	first, second := raft.Stamp{Index: 1, Value: 11}, raft.Stamp{Index: 4, Value: 22}
	for name, c := range map[string]struct {
		other raft.Stamps
		upTo  raft.Index
		want  raft.Index
	}{
		"the same stamps":                  {raft.Stamps{first, second}, 10, 0},
		"another leader of term 2":         {raft.Stamps{first, {Index: 4, Value: 33}}, 10, 4},
		"term 1 continues":                 {raft.Stamps{first}, 10, 4},
		"the other log ends in term 1":     {raft.Stamps{first}, 3, 0},
		"a term begins within the damage":  {raft.Stamps{first, second, {Index: 6, Value: 33}}, 10, 6},
		"a term begins after the damage":   {raft.Stamps{first, second, {Index: 9, Value: 33}}, 10, 9},
		"a term begins after the WAL ends": {raft.Stamps{first, second, {Index: 11, Value: 33}}, 11, 0},
		"no stamp is known":                {raft.Stamps{{Index: 10}}, 10, 0},
		// The first known stamp may be the lineage ID, which a leader can append in the middle of its term.
		"the first known stamp is within the damage":  {raft.Stamps{{Index: 5}, {Index: 6, Value: 33}}, 10, 0},
		"the second known stamp is within the damage": {raft.Stamps{{Index: 3}, second, {Index: 6, Value: 33}}, 10, 6},
	} {
		if got := damagedLog().Find(c.other, c.upTo); got != c.want {
			t.Errorf("%s: a fork at %d, want %d", name, got, c.want)
		}
	}
}

// A forced start has replaced lineage 7 with lineage 8 at entry 6, and the WAL names a snapshot of entry 8. Only the
// lineage at that entry counts, whichever configuration entries are readable.
func TestSnapshotMustHaveTheLineageOfItsLastEntry(t *testing.T) {
	config := func(at raft.Index, lineage uint64) raft.ConfigAt {
		return raft.ConfigAt{At: raft.EntryID{Term: 2, Index: at}, Config: raft.Configuration{Lineage: raft.Lineage{ID: lineage}}}
	}
	snapshotOf := func(lineage uint64) raft.SnapshotMeta {
		return raft.SnapshotMeta{Last: raft.EntryID{Term: 2, Index: 8}, Config: config(6, lineage), Stamps: raft.Stamps{{Index: 8}}}
	}
	for name, readable := range map[string][]raft.ConfigAt{
		"no configuration":        nil,
		"an older configuration":  {config(5, 7)},
		"a later configuration":   {config(9, 9)},
		"older and later entries": {config(5, 7), config(9, 9)},
	} {
		log := damagedLog()
		log.Recovered.Snapshot = snapshotOf(8)
		log.Recovered.Configs = readable
		for lineage, want := range map[uint64]error{0: nil, 7: ErrAbandoned, 8: nil, 9: ErrAbandoned} {
			if err := log.Check(nil, snapshotOf(lineage)); !errors.Is(err, want) {
				t.Errorf("%s: a snapshot of lineage %d: %v, want %v", name, lineage, err, want)
			}
		}
	}
}
