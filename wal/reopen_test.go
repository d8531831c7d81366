package wal

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/vfs"
)

// TestAcceptedCallsReopen makes public calls with valid and invalid arguments. Either a call fails and changes
// nothing, or its whole effect survives a crash. The model doesn't know which calls the log should refuse.
func TestAcceptedCallsReopen(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		for range 4 {
			c := newCaller(t)
			t.Repeat(map[string]func(*rapid.T){
				"append": c.append, "append more": c.append, "compact": c.compact, "maintain": c.maintain, "crash": c.crash,
			})
			c.crash(t)
		}
	})
}

// caller is a careless user of a log, with a record of the calls that the log has accepted.
type caller struct {
	fs  *vfs.Mem
	o   Options
	log *Log

	hard    raft.HardState
	base    raft.SnapshotMeta // of Create or the last Reset
	entries []raft.Entry      // all entries after base
	// snapshots lists the snapshots that recovery may return, oldest first.
	snapshots []raft.SnapshotMeta
}

func oneOf[T any](t *rapid.T, label string, values ...T) T {
	return rapid.SampledFrom(values).Draw(t, label)
}

func rarely(t *rapid.T, label string) bool { return rapid.IntRange(0, 7).Draw(t, label) == 7 }

func newCaller(t *rapid.T) *caller {
	c := &caller{fs: vfs.NewMem()}
	c.o = testOptions(c.fs)
	c.o.TailBytes = oneOf(t, "tail", 0, 1, -1)
	if rarely(t, "no sync") {
		c.o.Policy.Mode = SyncNone
	}
	c.base = drawMeta(t, oneOf(t, "initial", raft.EntryID{}, raft.EntryID{Index: 3, Term: 1}), raft.ConfigAt{Config: testConfig(oneOf(t, "members", 0, 2))})
	if Create(c.o, testID, c.base) != nil {
		c.base = testInitial()
		c.must(t, Create(c.o, testID, c.base))
	}
	c.snapshots = []raft.SnapshotMeta{c.base}
	c.crash(t)
	return c
}

func (c *caller) must(t *rapid.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("after accepted calls: %v", err)
	}
}

func drawConfig(t *rapid.T, members int) raft.Configuration {
	c := testConfig(members)
	switch oneOf(t, "flaw", "", "context", "order", "no voter") {
	case "context":
		c.Context = make([]byte, oneOf(t, "bytes", 3700, 3800, 5000))
	case "order":
		slices.Reverse(c.Members)
	case "no voter":
		c.Members[0].Voter = false
	}
	return c
}

// drawMeta returns the given metadata, or a mistaken version.
func drawMeta(t *rapid.T, last raft.EntryID, config raft.ConfigAt) raft.SnapshotMeta {
	switch oneOf(t, "mistake", "", "", "", "no members", "initial members", "later", "other", "no term", "index") {
	case "no members":
		config = raft.ConfigAt{}
	case "initial members":
		config = raft.ConfigAt{Config: testConfig(2)}
	case "later":
		config = raft.ConfigAt{At: raft.EntryID{Index: last.Index + 1, Term: last.Term}, Config: testConfig(4)}
	case "other":
		config.Config = drawConfig(t, 4)
	case "no term":
		last.Term = 0
	case "index":
		last.Index = math.MaxUint64 - oneOf[raft.Index](t, "room", 0, 1)
	}
	return raft.SnapshotMeta{Last: last, Config: config}
}

// after returns the last entry and the configuration after the first n of c.entries.
func (c *caller) after(n int) (raft.EntryID, raft.ConfigAt) {
	last, config := c.base.Last, c.base.Config
	for _, e := range c.entries[:n] {
		last = e.ID()
		if e.Type == raft.EntryConfig {
			config.At = last
			config.Config, _ = raft.DecodeConfiguration(e.Data)
		}
	}
	return last, config
}

func (c *caller) drawPrefix(t *rapid.T) int {
	return len(c.entries) - rapid.IntRange(0, len(c.entries)).Draw(t, "back")
}

// accepted makes a call. A refusal is ErrInvalid or one of the package's own panics, and must write nothing.
func (c *caller) accepted(t *rapid.T, call func() error) bool {
	before := c.log.Stats()
	err := func() (err error) {
		defer func() {
			if p := recover(); strings.HasPrefix(fmt.Sprint(p), "wal: ") {
				err = fmt.Errorf("%w: %v", ErrInvalid, p)
			} else if p != nil {
				panic(p)
			}
		}()
		return call()
	}()
	if err != nil && (!errors.Is(err, ErrInvalid) || c.log.Stats() != before) {
		t.Fatalf("the refusal is not clean: %v", err)
	}
	t.Logf("result: %v", err)
	return err == nil
}

func (c *caller) append(t *rapid.T) {
	p, keep := &raft.Persist{HardState: c.hard}, len(c.entries)
	kind := oneOf(t, "kind", "append", "append", "append", "truncate", "reset")
	if kind != "append" {
		keep = c.drawPrefix(t)
	}
	last, config := c.after(keep)
	p.HardState.Term = max(c.hard.Term, last.Term) + oneOf[raft.Term](t, "terms", 0, 0, 1)
	switch kind {
	case "truncate":
		p.Truncate = last.Index + 1
	case "reset":
		meta := drawMeta(t, raft.EntryID{Index: oneOf(t, "index", last.Index+5, last.Index, 1), Term: p.HardState.Term}, config)
		p.Reset, last, keep = &meta, meta.Last, 0
	}
	for range oneOf(t, "entries", 2, 1, 0, 4) {
		last.Index++
		p.Entries = append(p.Entries, drawEntry(t, last.Index, p.HardState.Term))
	}
	p.HardState.Commit = oneOf(t, "commit", 0, c.hard.Commit, last.Index/2, last.Index, last.Index+3)
	if rarely(t, "vote") {
		p.HardState.Vote = oneOf[raft.NodeID](t, "for", 1, 2, 0)
	}
	if !c.accepted(t, func() error { return c.log.Append(p) }) {
		return
	}
	c.hard, c.entries = p.HardState, append(c.entries[:keep], p.Entries...)
	if p.Reset != nil {
		c.base, c.snapshots = *p.Reset, []raft.SnapshotMeta{*p.Reset}
	}
}

func drawEntry(t *rapid.T, index raft.Index, term raft.Term) raft.Entry {
	e := raft.Entry{Index: index, Term: term, Type: raft.EntryCommand, Data: make([]byte, oneOf(t, "size", 1, 0, 2, 9000))}
	if rarely(t, "configuration") {
		e.Type, e.Data = raft.EntryConfig, raft.AppendConfiguration(nil, drawConfig(t, oneOf(t, "members", 3, 4, 1)))
	}
	if rarely(t, "flawed") {
		switch oneOf(t, "field", "index", "term", "type", "CRC") {
		case "index":
			e.Index++
		case "term":
			e.Term = 0
		case "type":
			e.Type = oneOf(t, "type", raft.EntryConfig, 77, 255)
		case "CRC":
			e.CRC = 5
		}
	}
	return e
}

func (c *caller) compact(t *rapid.T) {
	last, config := c.after(c.drawPrefix(t))
	meta := drawMeta(t, last, config)
	first := oneOf(t, "first", last.Index+1, 0, last.Index/2, last.Index+2)
	if c.accepted(t, func() error { return c.log.Compact(meta, first) }) {
		c.snapshots = append(c.snapshots, meta)
	}
}

func (c *caller) maintain(t *rapid.T) {
	switch oneOf(t, "call", "RunJobs", "Idle", "Checkpoint", "SetPeers", "Promise") {
	case "RunJobs":
		c.must(t, c.log.RunJobs())
		c.dropSnapshotsBefore(c.snapshots[len(c.snapshots)-1].Last.Index)
	case "Idle":
		c.must(t, c.log.Idle())
	case "Checkpoint":
		c.log.Checkpoint()
	case "SetPeers":
		c.log.SetPeers(make([]HighWaterMark, oneOf(t, "peers", 0, 3, 100)))
	case "Promise":
		c.hard.Term, c.hard.Vote = c.hard.Term+1, 1
		c.log.Promise(c.hard)
		c.must(t, c.log.RunJobs())
	}
}

func (c *caller) dropSnapshotsBefore(i raft.Index) {
	c.snapshots = slices.DeleteFunc(c.snapshots, func(m raft.SnapshotMeta) bool { return m.Last.Index < i })
}

func (c *caller) crash(t *rapid.T) {
	if c.log != nil && rarely(t, "close") {
		c.must(t, c.log.Close())
	}
	if c.o.Policy.Safe() {
		c.fs.PowerLoss(rapid.Uint64().Draw(t, "seed"))
	} else {
		c.fs.Kill()
	}
	log, rec, err := Open(c.o)
	c.must(t, err)
	c.log = log
	if got := rec.HardState; got.Term != c.hard.Term || c.hard.Vote != 0 && got.Vote != c.hard.Vote {
		t.Fatalf("recovered the hard state %+v, want %+v", got, c.hard)
	}
	last, _ := c.after(len(c.entries))
	if rec.Last != last.Index || rec.First <= c.base.Last.Index || rec.First > rec.Snapshot.Last.Index+1 {
		t.Fatalf("recovered entries %d to %d after snapshot %v, want up to %v", rec.First, rec.Last, rec.Snapshot.Last, last)
	}
	got, err := log.Read(rec.First, rec.Last, math.MaxInt)
	c.must(t, err)
	if !slices.EqualFunc(got, c.entries[rec.Prev.Index-c.base.Last.Index:], func(a, b raft.Entry) bool { return raft.EntryCRC(a) == raft.EntryCRC(b) }) {
		t.Fatal("recovered other entries")
	}
	c.checkSnapshot(t, rec.Snapshot)
}

// checkSnapshot requires that a Raft node could restart from the recovered snapshot, with all its members.
func (c *caller) checkSnapshot(t *rapid.T, got raft.SnapshotMeta) {
	same := func(m raft.SnapshotMeta) bool {
		return slices.Equal(raft.AppendSnapshotMeta(nil, m), raft.AppendSnapshotMeta(nil, got))
	}
	if !slices.ContainsFunc(c.snapshots, same) {
		t.Fatalf("recovered snapshot %v, which is not current", got.Last)
	}
	c.snapshots = slices.DeleteFunc(c.snapshots, func(m raft.SnapshotMeta) bool { return m.Last != got.Last })
	last, config := c.after(int(got.Last.Index - c.base.Last.Index))
	if got.Last != last || got.Config.At.Index > last.Index {
		t.Fatalf("snapshot %v has the configuration of %v, and the log has %v", got.Last, got.Config.At, last)
	}
	if got.Config.At == config.At && len(got.Config.Config.Members) > 0 {
		return // the log trusts a configuration that names the current entry; see TestCompactKeepsFoundingMembers
	}
	for _, m := range config.Config.Members {
		if _, ok := got.Config.Config.Find(m.ID); !ok {
			t.Fatalf("the snapshot has lost member %v", m.ID)
		}
	}
}

// The founding members have no configuration entry, so a shorter list of them doesn't look outdated.
func TestCompactKeepsFoundingMembers(t *testing.T) {
	o, members := Options{FS: disk.NewMem(), Dir: "data", SegmentBytes: SegmentBytesMin}, []raft.Member{{ID: 1, Voter: true}, {ID: 2, Voter: true}}
	meta := raft.SnapshotMeta{Config: raft.ConfigAt{Config: raft.Configuration{Members: members}}}
	if err := Create(o, Identity{}, meta); err != nil {
		t.Fatal(err)
	}
	log, _, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	if err := log.Append(&raft.Persist{Entries: []raft.Entry{{Index: 1, Term: 1, Type: raft.EntryCommand}}}); err != nil {
		t.Fatal(err)
	}
	meta.Last, meta.Config.Config.Members = raft.EntryID{Index: 1, Term: 1}, members[:1]
	if err := log.Compact(meta, 2); !errors.Is(err, ErrInvalid) {
		t.Errorf("Compact without member 2 returned %v", err)
	}
}
