package replica

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
)

// CompareStates: only a majority of all voters decides, whoever answers.
func TestCompareStates(t *testing.T) {
	at := func(i int) raft.EntryID { return raft.EntryID{Index: raft.Index(i), Term: 1} }
	tell := func(id raft.NodeID, hashes ...uint64) MemberHashes { // at 10, 20, …; 0: not known
		m := MemberHashes{Member: id}
		for i, h := range hashes {
			if h != 0 {
				m.Hashes = append(m.Hashes, StateHash{At: at(10 * (i + 1)), Hash: h})
			}
		}
		return m
	}
	copied := func(m MemberHashes) MemberHashes { m.Copied = 5; return m }
	voters := func(ids ...raft.NodeID) *raft.Configuration {
		c := &raft.Configuration{}
		for _, id := range ids {
			c.Members = append(c.Members, raft.Member{ID: id, Voter: id < 100})
		}
		return c
	}
	for _, tt := range []struct {
		name   string
		config *raft.Configuration
		own    MemberHashes
		others []MemberHashes
		want   Comparison
		at     int
	}{
		{"alone", voters(1), tell(1, 7), nil, StatesEqual, 10},
		{"nothing yet", voters(1, 2, 3), tell(1), []MemberHashes{tell(2, 7), tell(3, 7)}, StatesUnknown, 0},
		{"nobody answers", voters(1, 2, 3), tell(1, 7), nil, StatesUnknown, 0},
		{"all equal", voters(1, 2, 3), tell(1, 7, 8), []MemberHashes{tell(2, 7, 8), tell(3, 7, 8)}, StatesEqual, 20},
		{"one is behind", voters(1, 2, 3), tell(1, 7, 8), []MemberHashes{tell(2, 7, 8), tell(3, 7)}, StatesEqual, 20},
		{"both are behind", voters(1, 2, 3), tell(1, 7, 8), []MemberHashes{tell(2, 7), tell(3, 7)}, StatesEqual, 10},
		{"another is wrong", voters(1, 2, 3), tell(1, 7), []MemberHashes{tell(2, 9), tell(3, 7)}, StatesEqual, 10},
		{"outvoted", voters(1, 2, 3), tell(1, 9), []MemberHashes{tell(2, 7), tell(3, 7)}, StatesDiverged, 10},
		{"outvoted where all are", voters(1, 2, 3), tell(1, 9, 9), []MemberHashes{tell(2, 7, 8), tell(3, 7)}, StatesDiverged, 10},
		{"two of five answer", voters(1, 2, 3, 4, 5), tell(1, 9), []MemberHashes{tell(2, 7), tell(3, 7)}, StatesDiffer, 10},
		{"two members", voters(1, 2), tell(1, 9), []MemberHashes{tell(2, 7)}, StatesDiffer, 10},
		{"all three differ", voters(1, 2, 3), tell(1, 9), []MemberHashes{tell(2, 7), tell(3, 8)}, StatesDiffer, 10},
		{"they differ since", voters(1, 2, 3), tell(1, 7, 9), []MemberHashes{tell(2, 7, 8), tell(3, 7)}, StatesDiffer, 20},
		{"learners don't count", voters(1, 2, 3, 101, 102), tell(1, 9), []MemberHashes{tell(2, 7), tell(101, 7), tell(102, 7)}, StatesDiffer, 10},
		{"a copy doesn't decide", voters(1, 2, 3), tell(1, 9), []MemberHashes{tell(2, 7), copied(tell(3, 7))}, StatesDiffer, 10},
		{"a copy is outvoted", voters(1, 2, 3), copied(tell(1, 9)), []MemberHashes{tell(2, 7), tell(3, 7)}, StatesDiverged, 10},
		{"a copy is confirmed by two", voters(1, 2, 3), copied(tell(1, 7)), []MemberHashes{tell(2, 7), tell(3, 7)}, StatesEqual, 10},
		{"a copy and its original", voters(1, 2, 3), copied(tell(1, 7)), []MemberHashes{tell(2, 7)}, StatesUnknown, 0},
		{"copies, and all are equal", voters(1, 2, 3), copied(tell(1, 7)), []MemberHashes{tell(2, 7), copied(tell(3, 7))}, StatesEqual, 10},
		{"a learner is outvoted", voters(1, 2, 3, 101), tell(101, 9), []MemberHashes{tell(2, 7), tell(3, 7)}, StatesDiverged, 10},
	} {
		if got, where := CompareStates(tt.config, tt.own, tt.others); got != tt.want || int(where.Index) != tt.at {
			t.Errorf("%s: %v at %v, want %v at %d", tt.name, got, where, tt.want, tt.at)
		}
	}
}

// compare compares the state hashes, as a member's driver does.
func (m *member) compare() (Comparison, raft.EntryID) {
	var others []MemberHashes
	for _, o := range m.c.nodes {
		if o != m && o.r != nil {
			others = append(others, MemberHashes{Member: o.id, Hashes: o.r.Apply.StateHashes()})
		}
	}
	config := m.r.Core.Status().Config.Config
	return CompareStates(&config, MemberHashes{Member: m.id, Hashes: m.r.Apply.StateHashes()}, others)
}

// The memory of a member fails: a put gives it another value than the others. It finds out,
// hands over if it leads, and may not start with its disk again; taken in again, it has the
// others' state.
func TestMemberWithWrongStateEnds(t *testing.T) {
	for _, leads := range []bool{false, true} {
		t.Run(fmt.Sprintf("leader %t", leads), func(t *testing.T) {
			c := newCluster(t, 3, func(cfg *Config) { cfg.HashEntries = 8 })
			m := c.follower()
			if leads {
				m = c.leader()
			}
			m.alter = func(ev Event) Event {
				entries := slices.Clone(EntriesOf(ev))
				for i := range entries {
					if at := bytes.Index(entries[i].Data, []byte("right")); at >= 0 {
						entries[i].Data = slices.Concat(entries[i].Data[:at], []byte("wrong"), entries[i].Data[at+5:])
						return WithEntries(ev, entries)
					}
				}
				return ev
			}
			c.leader().mustPut("key", "right")
			for i := range 10 {
				c.leader().mustPut(fmt.Sprint(i), "x")
			}
			c.tick(2)
			for _, o := range c.nodes {
				want := StatesEqual
				if o == m {
					want = StatesDiverged
				}
				got, at := o.compare()
				if got != want {
					t.Errorf("member %d: %v", o.id, got)
				}
				if got == StatesDiverged {
					o.queue = append(o.queue, DivergedEvent{At: at})
				}
			}
			led := m.r.Core.role == raft.Leader
			c.tick(30)
			if !errors.Is(m.ended, ErrDiverged) {
				t.Fatalf("it ended with %v", m.ended)
			}
			if leads != led || c.leader() == m {
				t.Errorf("it led: %t", led)
			}
			if _, err := Open(m.config()); !errors.Is(err, ErrDiverged) || !MustRejoin(err) {
				t.Fatalf("it starts with the same disk: %v", err)
			}
			if found, err := Salvage(m.fs, "/data", "/data"); err != nil || !strings.Contains(strings.Join(found.Missing, "; "), "can't be trusted") {
				t.Errorf("who recovers a cluster from it isn't warned: %+v, %v", found, err)
			}
			m.overwrite("/data/0000000000000001.wal", 8*4096)
			if _, err := Open(m.config()); !errors.Is(err, ErrDiverged) {
				t.Errorf("with a damaged log it is a member like others, whose log and snapshots may be of use: %v", err)
			}
			c.readmit(c.leader(), MemberChange{ID: m.id, Incarnation: 77})
			m.fs, m.alter, m.ended = disk.NewMem(), nil, nil
			c.tweak = func(cfg *Config) { cfg.HashEntries, cfg.Incarnation, cfg.Initial = 8, 77, raft.Configuration{} }
			m.start()
			c.tick(100)
			c.checkEqual()
			if got := m.get("key"); got != "right" {
				t.Errorf("the key is %q there", got)
			}
		})
	}
}
