package recovery

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
)

// repairCase is a damaged member whose peers have no quorum.
type repairCase struct {
	name  string
	own   storedMember
	peers []storedMember
	// last and hard describe the repaired member; last is zero if the member must wait.
	last raft.Index
	hard raft.HardState
}

func repairCases() []repairCase {
	trunk := foundedLog(0xa).term(2, 0xa2, 40) // entries 1 to 10 have term 1, and 11 to 40 term 2
	voted := raft.HardState{Term: 2, Vote: 2, Commit: 25}
	noSnapshot := storedMember{log: trunk[:30], start: 20, snapshots: []raft.Index{20}, badSnapshots: []raft.Index{20}, hard: voted}
	badEntry := func(indexes ...raft.Index) storedMember {
		return storedMember{log: trunk[:30], badEntries: indexes, hard: voted}
	}
	peer := func(log testLog, start raft.Index, snapshots ...raft.Index) []storedMember {
		last := log[len(log)-1]
		return []storedMember{{log: log, start: start, snapshots: snapshots, hard: raft.HardState{Term: last.Term, Commit: last.Index}}}
	}
	with := func(peers []storedMember, change func(*storedMember)) []storedMember {
		change(&peers[0])
		return peers
	}
	stamped := storedMember{log: trunk[:30], start: 8, snapshots: []raft.Index{8}, badSnapshots: []raft.Index{8}, hard: voted}
	both := noSnapshot
	both.badEntries = []raft.Index{29}
	old, twin := boundLog(0xa, raft.Lineage{}), boundLog(0xb, raft.Lineage{})
	upgraded := storedMember{log: old[:6], start: 4, hard: raft.HardState{Term: 1, Commit: 6}}
	noIDs := committed(testLog{}.add(configEntry(1, unboundConfig(raft.Lineage{})), 10))
	return []repairCase{
		{"data without a lineage or disk IDs", noIDs.withBadEntry(5), peer(noIDs.log, 0), 10, noIDs.hard},
		{"data without a lineage", upgraded, peer(old, 5, 5), 6, upgraded.hard},
		{"a snapshot with the damaged file's name", noSnapshot, peer(trunk, 20, 20), 30, voted},
		{"a snapshot inside the WAL", noSnapshot, peer(trunk, 27, 27), 30, raft.HardState{Term: 2, Vote: 2, Commit: 27}},
		{"a snapshot beyond the WAL, and a common stamp", stamped, peer(trunk, 35, 35), 35, raft.HardState{Term: 2, Vote: 2, Commit: 35}},
		{"a snapshot before the WAL", noSnapshot, peer(trunk, 5, 5), 30, voted},
		{"a peer without a snapshot", noSnapshot, peer(trunk, 0), 30, voted},
		{"a peer whose newest snapshot is damaged", noSnapshot, with(peer(trunk, 5, 5, 27), func(m *storedMember) { m.badSnapshots = []raft.Index{27} }), 30, voted},
		{"the gap is spread over two damaged peers", noSnapshot, slices.Concat(
			with(peer(trunk, 5, 5), func(m *storedMember) { m.badEntries = []raft.Index{14} }),
			with(peer(trunk, 12), func(m *storedMember) { m.badEntries = []raft.Index{17} })), 30, voted},
		{"a snapshot that contradicts the tail", stamped, peer(trunk[:26].term(3, 0xa3, 40), 28, 28), 30, raft.HardState{Term: 3, Commit: 30}},
		{"the first entry of a term", badEntry(11), peer(trunk, 0), 30, voted},
		{"the first entry of a term, and the last entry", badEntry(11, 30), peer(trunk, 0), 30, voted},
		{"the first entry of a term, which the peer has compacted", badEntry(11), peer(trunk, 20, 20), 30, voted},
		{"an entry between the member's snapshot and the peer's", badEntry(15).compactedTo(8), peer(trunk, 20, 20), 30, voted},
		{"an uncommitted entry", badEntry(29), peer(trunk[:26].term(3, 0xa3, 27), 0), 27, raft.HardState{Term: 3, Commit: 27}},
		{"an uncommitted entry right after the peer's snapshot", badEntry(29), peer(trunk[:26].term(3, 0xa3, 27), 26, 26), 27, raft.HardState{Term: 3, Commit: 27}},
		{"an uncommitted entry and no snapshot", both, peer(trunk[:26].term(3, 0xa3, 40), 5, 5), 30, raft.HardState{Term: 3, Commit: 30}},

		{name: "no common stamp or entry", own: noSnapshot, peers: peer(trunk, 35, 35)},
		{name: "a lost stamp, and the peer lacks the compared entry", own: badEntry(11), peers: with(peer(trunk, 0), func(m *storedMember) { m.badEntries = []raft.Index{30} })},
		{name: "the peer lacks the entry", own: badEntry(29), peers: peer(trunk[:27], 0)},
		{name: "the peer's other entry is uncommitted", own: badEntry(29), peers: with(peer(trunk[:26].term(3, 0xa3, 40), 0), func(m *storedMember) { m.hard.Commit = 26 })},
		{name: "a gap that no peer has", own: noSnapshot, peers: with(peer(trunk, 5, 5), func(m *storedMember) { m.badEntries = []raft.Index{14} })},
		{name: "a snapshot of another lineage", own: noSnapshot, peers: peer(foundedLog(0xb).term(2, 0xb2, 40), 20, 20)},
		{name: "a twin's snapshot without a lineage", own: upgraded, peers: peer(twin, 8, 8)},
		{name: "a twin's entries without a lineage", own: upgraded, peers: peer(twin, 0)},
		{name: "a committed conflict after the damage", own: badEntry(15), peers: peer(trunk[:20].term(3, 0xa3, 40), 35, 35)},
		{name: "a committed conflict at the damage", own: badEntry(21), peers: peer(trunk[:20].term(3, 0xa3, 40), 35, 35)},
		{name: "a term with two leaders", own: storedMember{log: trunk[:30], badEntries: []raft.Index{15}, hard: raft.HardState{Term: 2, Commit: 10}},
			peers: peer(trunk[:10].term(2, 0xff, 40), 0)},
	}
}

// TestRepair starts damaged members beside waiting peers. Each repair is repeated with a power
// loss after each disk operation.
func TestRepair(t *testing.T) {
	for _, c := range repairCases() {
		t.Run(c.name, func(t *testing.T) {
			host, damaged := newRepairHost(t, c.peers), c.own.store(t, 1)
			if c.last == 0 {
				c.wantWaiting(t, host, damaged)
				return
			}
			for k, interrupted := 1, true; interrupted; k++ {
				fs := damaged.Clone()
				fs.SetInjector(disk.StopAt(k))
				_, err := host.start(fs)
				interrupted = err != nil
				fs.SetInjector(nil)
				fs = fs.Crash(rand.New(rand.NewPCG(uint64(k), 1)), disk.CrashOptions{})
				if err := c.checkRepair(host, fs, damaged); err != nil {
					t.Fatalf("power lost after %d operations: %v", k, err)
				}
			}
		})
	}
}

func (c repairCase) wantWaiting(t *testing.T, host *repairHost, damaged *disk.Mem) {
	fs := damaged.Clone()
	if _, err := host.start(fs); !errors.Is(err, errStillWaiting) {
		t.Fatalf("Start: %v, want the member to wait", err)
	}
	for _, name := range c.own.damagedFiles() {
		if !bytes.Equal(fileContent(fs, "/data/"+name), fileContent(damaged, "/data/"+name)) {
			t.Errorf("%s has changed", name)
		}
	}
}

func (c repairCase) checkRepair(host *repairHost, fs, damaged *disk.Mem) error {
	started, err := host.start(fs)
	if err != nil {
		return err
	}
	rec := started.Replica.Recovered()
	hard := rec.HardState
	if hard.Commit == c.own.hard.Commit && hard.Term == c.own.hard.Term { // a snapshot alone may show the new commit index
		hard.Commit = c.hard.Commit
	}
	if started.Rejoined || rec.Last != c.last || hard != c.hard {
		return fmt.Errorf("the WAL ends at %d with %+v, want %d with %+v", rec.Last, rec.HardState, c.last, c.hard)
	}
	for _, e := range rec.Tail {
		if want := c.peers[0].log[e.Index-1]; e.CRC != want.CRC {
			return fmt.Errorf("entry %v differs from the peer's %v", e.ID(), want.ID())
		}
	}
	for _, name := range c.own.damagedFiles() {
		kept := func(n int) bool {
			return bytes.Equal(fileContent(fs, fmt.Sprintf("/data/set-aside/%d/%s", n, name)), fileContent(damaged, "/data/"+name))
		}
		if !kept(1) && !kept(2) {
			return fmt.Errorf("%s was not set aside", name)
		}
	}
	if len(c.own.badSnapshots) == 0 && hasSetAside(fs) {
		return errors.New("an intact file was set aside")
	}
	return started.Replica.Close()
}
