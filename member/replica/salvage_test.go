package replica

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/wal"
)

// salvage begins a new cluster with what a member's disk has, and returns what that was.
func (m *member) salvage() *Salvaged {
	m.c.t.Helper()
	found, err := Salvage(m.fs, "/data", "/data")
	if err != nil {
		m.c.t.Fatal(err)
	}
	m.c.tweak = func(cfg *Config) { cfg.Dir, cfg.Cluster = "/new", 0xc2 }
	cfg := m.config()
	cfg.Initial = raft.Configuration{}
	if err := found.Begin(cfg, 1000); err != nil {
		m.c.t.Fatal(err)
	}
	return found
}

// One disk of three begins a new cluster, whatever it has lost. The others join it with new disks, and vote.
func TestSalvage(t *testing.T) {
	for name, tt := range map[string]struct {
		harm    func(*member)
		missing string
		all     bool
	}{
		"sound":           {func(*member) {}, "", true},
		"superblock lost": {func(m *member) { m.delete("/data/super") }, "", true},
		"superblock and entries lost": {func(m *member) {
			m.delete("/data/super")
			m.overwrite("/data/0000000000000001.wal", 200<<10)
		}, "superblock is lost", false},
		"damaged log": {func(m *member) { m.overwrite("/data/0000000000000001.wal", 200<<10) }, "unreadable", false},
		"older copy":  {func(m *member) { m.disown() }, "had previously acknowledged entry 1000", true},
	} {
		for _, snapshots := range []bool{false, true} {
			if snapshots && !tt.all {
				continue // that segment is gone
			}
			t.Run(fmt.Sprint(name, ", snapshots ", snapshots), func(t *testing.T) {
				c := newCluster(t, 3, func(cfg *Config) {
					cfg.SegmentBytes = 4 << 20
					if snapshots {
						cfg.SegmentBytes, cfg.SnapshotLogBytesMin, cfg.CatchUpEntries, cfg.TailEntriesMax = 64<<10, 32<<10, 10, 10
					}
				})
				c.leader()
				for i := range 100 {
					c.node(2).mustPut(fmt.Sprintf("k%02d", i), string(make([]byte, 1000)))
				}
				c.tick(5)
				c.crashAll()
				m := c.node(1)
				tt.harm(m)
				found := m.salvage()
				if missing := strings.Join(found.Missing, "; "); !strings.Contains(missing, tt.missing) || (missing == "") != (tt.missing == "") {
					t.Errorf("missing: %q", missing)
				}
				m.start()
				for _, other := range c.nodes[1:] {
					other.startEmpty()
				}
				c.tick(100)
				kept := 0
				for i := range 100 {
					if len(m.get(fmt.Sprintf("k%02d", i))) == 1000 {
						kept++
					}
				}
				if (kept == 100) != tt.all || kept < 10 || found.Revision != 1001+int64(kept) {
					t.Errorf("%d keys kept, revision %d", kept, found.Revision)
				}
				if config := m.r.Core.Raft().Status().Config.Config; slices.ContainsFunc(config.Members, func(m raft.Member) bool { return !m.Voter }) {
					t.Errorf("not all vote: %+v", config)
				}
				m.crash()
				c.tick(60)
				c.node(2).mustPut("without it", "1")
			})
		}
	}
}

func (m *member) delete(name string) {
	m.c.t.Helper()
	if err := m.fs.Delete(name); err != nil {
		m.c.t.Fatal(err)
	}
}

// overwrite spoils a few blocks of a file.
func (m *member) overwrite(name string, at int64) {
	m.c.t.Helper()
	f, err := m.fs.Open(name)
	if err == nil {
		_, err = f.WriteAt(make([]byte, 16<<10), at)
	}
	if err != nil {
		m.c.t.Fatal(err)
	}
}

// disown has the superblock say that others remember more of this member.
func (m *member) disown() {
	m.c.t.Helper()
	m.start()
	log := m.r.Log.wal
	log.SetPeers([]raft.HighWaterMark{{ID: m.id, Boot: 9, Term: 99, Match: 1000}})
	log.Checkpoint()
	if err := log.RunJobs(); err != nil {
		m.c.t.Fatal(err)
	}
	m.crash()
	if _, err := Open(m.config()); !MustRejoin(err) {
		m.c.t.Fatalf("it opens: %v", err)
	}
}

// An empty store must not pass for the member's data.
func TestSalvageNeedsTheSnapshotOfACompactedWAL(t *testing.T) {
	m := newCluster(t, 1, nil).leader()
	m.mustPut("k", "v")
	m.crash()
	m.salvage() // the new cluster's WAL begins after a snapshot
	m.delete("/new/snap/" + snapshot.FileName(restoredEntry))
	if _, err := Salvage(m.fs, "/new", "/new"); !errors.Is(err, errNoSnapshot) {
		t.Errorf("got %v, want %v", err, errNoSnapshot)
	}
}

// The new cluster doesn't wait for a member that the old cluster was removing.
func TestSalvageCompletesARemoval(t *testing.T) {
	c := newCluster(t, 3, nil)
	m, gone := c.leader(), c.follower()
	c.cutOff(m) // the log ends with the joint configuration
	m.begin(removeMember(gone))
	c.crashAll()
	m.salvage()
	m.start()
	config := m.r.Core.Raft().Status().Config.Config
	if _, listed := config.Find(gone.id); listed || len(config.Members) != 2 {
		t.Errorf("member %d was leaving, and the new cluster has %+v", gone.id, config.Members)
	}
}

// In the new cluster, every other member that voted or was about to vote joins as a future voter. A learner stays a learner.
func TestSalvageKeepsEachMembersRole(t *testing.T) {
	const voter, joining, learner raft.NodeID = 2, 4, 5
	c := newCluster(t, 3, nil)
	for _, id := range []raft.NodeID{joining, learner} {
		change := MemberChange{Op: AddMember, ID: id, URLs: []string{fmt.Sprint("http://n", id)}, Learner: id == learner, LearnersMax: 2}
		via := c.leader()
		c.join()
		if r := via.ask(changeMember(change)); r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	c.tick(5)
	m := c.node(1)
	m.crash()
	m.salvage()
	m.start()
	config := m.r.Core.Raft().Status().Config.Config
	for id, joins := range map[raft.NodeID]bool{voter: true, joining: true, learner: false} {
		if got, listed := config.Find(id); !listed || got.Voter || got.Joining != joins {
			t.Errorf("member %d is listed as %+v, want Joining = %t", id, got, joins)
		}
	}
}

// An intact entry of an unknown format may hold writes. Neither a member nor a salvage may skip that entry.
func TestEntryOfUnknownFormatIsNotSkipped(t *testing.T) {
	m := newCluster(t, 1, nil).leader()
	m.crash()
	cfg := m.config()
	log, rec, err := wal.Open(walOptions(&cfg))
	if err != nil {
		t.Fatal(err)
	}
	e := raft.Entry{Index: rec.Last + 1, Term: rec.HardState.Term, Type: raft.EntryCommand, Data: []byte{0x7f, 0}}
	e.CRC = raft.EntryCRC(e)
	if err := errors.Join(log.Append(&raft.Persist{HardState: rec.HardState, Entries: []raft.Entry{e}, MustSync: true}), log.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := Salvage(m.fs, "/data", "/data"); !errors.Is(err, state.ErrUnknownFormat) {
		t.Errorf("Salvage returned %v", err)
	}
	m.start()
	var end error
	for tick := 0; tick < 100 && end == nil; tick++ {
		m.queue = append(m.queue, TickEvent{To: ToCore}, TickEvent{To: ToLog}, TickEvent{To: ToApply})
		end = m.endWith()
	}
	if !errors.Is(end, state.ErrUnknownFormat) {
		t.Errorf("the member ends with %v", end)
	}
}
