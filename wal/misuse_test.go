package wal

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/vfs"
)

func appendOf(entries ...raft.Entry) *raft.Persist {
	return &raft.Persist{HardState: raft.HardState{Term: 2}, Entries: entries}
}

func commandAt(index raft.Index, term raft.Term) raft.Entry {
	return raft.Entry{Index: index, Term: term, Type: raft.EntryCommand, Data: []byte("x")}
}

// Append must not acknowledge content that Open would report as corruption.
func TestAppendRefusesInvalidContent(t *testing.T) {
	wrongCRC, changed, notConfig := commandAt(2, 2), commandAt(2, 2), commandAt(2, 2)
	wrongCRC.CRC = 5
	changed.CRC, changed.Data = raft.EntryCRC(changed), []byte("y")
	notConfig.Type = raft.EntryConfig
	overflow := appendOf(commandAt(math.MaxUint64, 2))
	overflow.Reset = &raft.SnapshotMeta{Last: raft.EntryID{Index: math.MaxUint64 - 1, Term: 2}}
	duplicate := testInitial()
	duplicate.Last = raft.EntryID{Index: 9, Term: 2}
	duplicate.Config.Config.Members[1].ID = 1
	for name, p := range map[string]*raft.Persist{
		"index overflow":           overflow,
		"wrong CRC":                appendOf(commandAt(1, 2), wrongCRC),
		"data changed":             appendOf(commandAt(1, 2), changed),
		"malformed configuration":  appendOf(commandAt(1, 2), notConfig),
		"reset with a repeated ID": {HardState: raft.HardState{Term: 2}, Reset: &duplicate},
	} {
		t.Run(name, func(t *testing.T) {
			o := testOptions(vfs.NewMem())
			mustCreate(t, o)
			l, _ := mustOpen(t, o)
			before := l.Stats().Bytes
			if err := l.Append(p); !errors.Is(err, ErrInvalid) || l.Stats().Bytes != before {
				t.Errorf("Append: %v, wrote %d bytes; want ErrInvalid and no write", err, l.Stats().Bytes-before)
			}
			withCRC := commandAt(2, 2)
			withCRC.CRC = raft.EntryCRC(withCRC)
			must(t, l.Append(appendOf(commandAt(1, 2), withCRC)))
			must(t, l.Close())
			l, rec := mustOpen(t, o)
			if rec.Last != 2 {
				t.Errorf("recovered up to entry %d, want 2", rec.Last)
			}
			must(t, l.Close())
		})
	}
}

func TestSkipVerifyStoresTheGivenCRC(t *testing.T) {
	o := testOptions(vfs.NewMem())
	o.SkipVerify = true
	mustCreate(t, o)
	l, _ := mustOpen(t, o)
	e := commandAt(1, 2)
	e.CRC = 5
	must(t, l.Append(appendOf(e)))
	must(t, l.Close())
	if _, _, err := Open(o); !errors.Is(err, ErrCorrupt) {
		t.Errorf("Open: %v, want ErrCorrupt", err)
	}
}

// A program without Raft has no configuration.
func TestResetWithoutConfiguration(t *testing.T) {
	o := testOptions(vfs.NewMem())
	must(t, Create(o, Identity{}, raft.SnapshotMeta{}))
	l, _ := mustOpen(t, o)
	must(t, l.Append(&raft.Persist{HardState: raft.HardState{Term: 2}, Reset: &raft.SnapshotMeta{Last: raft.EntryID{Index: 9, Term: 2}}}))
	must(t, l.Close())
	l, rec := mustOpen(t, o)
	if rec.First != 10 {
		t.Errorf("the log starts at %d, want 10", rec.First)
	}
	must(t, l.Close())
}

func TestPanicsNameTheRule(t *testing.T) {
	o := testOptions(vfs.NewMem())
	mustCreate(t, o)
	l, _ := mustOpen(t, o)
	defer l.Close()
	compact := func(index raft.Index, term raft.Term, first raft.Index) error {
		return l.Compact(raft.SnapshotMeta{Last: raft.EntryID{Index: index, Term: term}, Config: testInitial().Config}, first)
	}
	must(t, l.Append(appendOf(commandAt(1, 2), commandAt(2, 2), commandAt(3, 2))))
	must(t, compact(2, 2, 3))
	before := l.Stats().Bytes
	for rule, misuse := range map[string]func() error{
		"non-nil *raft.Persist":                    func() error { return l.Append(nil) },
		"must be consecutive: got index 5, want 4": func() error { return l.Append(appendOf(commandAt(5, 2))) },
		"terms must not decrease":                  func() error { return l.Append(appendOf(commandAt(4, 1))) },
		"type 255 is reserved":                     func() error { return l.Append(appendOf(raft.Entry{Index: 4, Term: 2, Type: 255})) },
		"Truncate must not be below":               func() error { return l.Append(&raft.Persist{Truncate: 2}) },
		"must not be older":                        func() error { return compact(1, 2, 2) },
		"last entry must be in the log":            func() error { return compact(4, 2, 4) },
		"term must match the log":                  func() error { return compact(3, 1, 4) },
		"got first 4, want at most 3":              func() error { return compact(2, 2, 4) },
	} {
		func() {
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, rule) {
					t.Errorf("panic %q, want %q", got, rule)
				}
			}()
			must(t, misuse())
		}()
	}
	if l.Stats().Bytes != before {
		t.Error("a call that panicked has written a batch")
	}
}

// A program without Raft needs no members, terms or hard state.
func TestCompactWithoutConfiguration(t *testing.T) {
	o := testOptions(vfs.NewMem())
	must(t, Create(o, Identity{}, raft.SnapshotMeta{}))
	l, _ := mustOpen(t, o)
	must(t, l.Append(&raft.Persist{Entries: []raft.Entry{commandAt(1, 0), commandAt(2, 0)}}))
	must(t, l.Compact(raft.SnapshotMeta{Last: raft.EntryID{Index: 1}}, 2))
	must(t, l.Close())
}

// An oversized configuration may already be committed. The log stores it, and can be compacted after a smaller one.
func TestCompactAfterOversizedConfiguration(t *testing.T) {
	o := testOptions(vfs.NewMem())
	mustCreate(t, o)
	l, _ := mustOpen(t, o)
	for i, want := range []error{ErrInvalid, nil} {
		c := testConfig(3)
		c.Context = make([]byte, ConfigurationBytesMax-len(raft.AppendConfiguration(nil, c))-i) // its length takes another byte
		e := raft.Entry{Index: raft.Index(i + 1), Term: 2, Type: raft.EntryConfig, Data: raft.AppendConfiguration(nil, c)}
		must(t, l.Append(appendOf(e)))
		if err := l.Compact(raft.SnapshotMeta{Last: e.ID(), Config: raft.ConfigAt{At: e.ID(), Config: c}}, e.Index+1); !errors.Is(err, want) {
			t.Errorf("Compact with %d bytes: %v, want %v", len(e.Data), err, want)
		}
		must(t, l.RunJobs())
	}
	must(t, l.Close())
}

func TestRepairRefusesMalformedSnapshot(t *testing.T) {
	o := testOptions(vfs.NewMem())
	mustCreate(t, o)
	l, _ := mustOpen(t, o)
	must(t, l.Close())
	m, err := OpenRepair(o)
	must(t, err)
	meta := testInitial()
	meta.Last, meta.Config.Config.Members[1].ID = raft.EntryID{Index: 9, Term: 2}, 1
	m.Install(meta)
	if err := m.Finish(); !errors.Is(err, ErrInvalid) {
		t.Errorf("Finish: %v, want ErrInvalid", err)
	}
	must(t, m.Close())
	l, _ = mustOpen(t, o)
	must(t, l.Close())
}

// After a compaction the snapshot is the only record of the members, so an empty configuration is refused however new it is.
func TestCompactRefusesEmptyConfiguration(t *testing.T) {
	_, _, l := emptyLog(t, 4)
	e := commandAt(1, 2)
	must(t, l.Append(appendOf(e)))
	if err := l.Compact(raft.SnapshotMeta{Last: e.ID(), Config: raft.ConfigAt{At: e.ID()}}, 2); !errors.Is(err, ErrInvalid) {
		t.Errorf("Compact: %v, want ErrInvalid", err)
	}
}

func TestRepairNeedsTheLock(t *testing.T) {
	_, o, _ := emptyLog(t, 4)
	if _, err := OpenRepair(o); !errors.Is(err, vfs.ErrLocked) {
		t.Errorf("OpenRepair of an open log: %v, want ErrLocked", err)
	}
}
