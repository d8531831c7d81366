package recovery

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/internal/fork"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// These tests start a damaged member beside a peer that has other writes at the same indexes. Several rules refuse most
// such peers, so each case is built to pass all rules but one. The member may start or wait: only its disk is judged.

// checkOwnData starts a member, and reports each of its entries that is then gone, and each entry or snapshot that
// doesn't come from its log.
func checkOwnData(t *testing.T, host Host, own storedMember) {
	t.Helper()
	fs := own.store(t, 1)
	started, err := Start(host, Settings{URLs: []string{"http://n1"}}, repairConfig(fs, 1))
	if err == nil {
		err = started.Replica.Close()
	}
	if err != nil && !errors.Is(err, errStillWaiting) {
		t.Errorf("Start: %v", err)
	}
	checkOwnEntries(t, fs, own)
	checkOwnSnapshots(t, fs, own)
}

func checkOwnEntries(t *testing.T, fs disk.FS, own storedMember) {
	t.Helper()
	log, err := wal.OpenSalvage(fs, "/data")
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	var lost, foreign []raft.Index
	for _, want := range own.log[own.start:] {
		switch got := fork.EntryAt(log, want.Index); {
		case got == nil && !slices.Contains(own.badEntries, want.Index):
			lost = append(lost, want.Index)
		case got != nil && (got.Term != want.Term || !bytes.Equal(got.Data, want.Data)):
			foreign = append(foreign, want.Index)
		}
	}
	if len(lost) > 0 {
		t.Errorf("data is lost: the WAL no longer has entries %v", lost)
	}
	if len(foreign) > 0 {
		t.Errorf("data is mixed: the WAL has the peer's entries %v", foreign)
	}
}

func checkOwnSnapshots(t *testing.T, fs disk.FS, own storedMember) {
	t.Helper()
	files, err := replica.CheckSnapshots(fs, "/data", repairConfig(fs, 1).Cluster)
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range slices.DeleteFunc(files, damaged) {
		name := "/data/snap/" + file.Name()
		reference := committed(own.log)
		reference.snapshots = []raft.Index{min(file.Last.Index, raft.Index(len(own.log)))}
		if !bytes.Equal(fileContent(fs, name), fileContent(reference.store(t, 1), name)) {
			t.Errorf("data is mixed: the snapshot at %v is not a state of the member's log", file.Last)
		}
	}
}

func (m storedMember) committedTo(i raft.Index) storedMember {
	m.hard.Commit = i
	return m
}

func (m storedMember) withBadEntry(i raft.Index) storedMember {
	m.badEntries = append(slices.Clip(m.badEntries), i)
	return m
}

func (m storedMember) compactedTo(i raft.Index) storedMember {
	m.start, m.snapshots = i, []raft.Index{i}
	return m
}

// withBadSnapshot compacts the log and damages the only snapshot, so the stamps up to that index are unknown.
func (m storedMember) withBadSnapshot(i raft.Index) storedMember {
	m.badSnapshots = []raft.Index{i}
	return m.compactedTo(i)
}

func (m storedMember) withReceivedSnapshot(log testLog) storedMember {
	m.received = log
	return m
}

func (m storedMember) withoutHistory() storedMember {
	m.anonymous = true
	return m
}

// unboundLog is a boundLog without a lineage, whose configuration doesn't record the disk of one member.
func unboundLog(disks uint64, id raft.NodeID) testLog {
	config := boundConfig(disks, raft.Lineage{})
	config.Members[id-1].Incarnation = 0
	return testLog{}.add(configEntry(1, config), 10)
}

func TestRepairTakesNothingFromAnotherHistory(t *testing.T) {
	founded := foundedLog(0xa)
	old, oldTwin := boundLog(0xa, raft.Lineage{}), boundLog(0xb, raft.Lineage{})
	trunk := founded.term(2, 0xa2, 11).puts("both", 20)
	ours := trunk.term(4, 0xa4, 21).puts("ours", 30)
	for _, c := range []struct {
		name      string
		own, peer storedMember
	}{
		{
			"a twin sends no history",
			committed(old.puts("ours", 20)).withBadEntry(15),
			committed(oldTwin.puts("theirs", 20)).withoutHistory(),
		},
		{
			"a twin has no lineage",
			committed(founded.puts("ours", 20)).withBadEntry(15),
			committed(oldTwin.puts("theirs", 20)),
		},
		{
			"a twin's new member belongs to no cluster yet",
			committed(old.puts("ours", 20)).withBadEntry(15),
			committed(unboundLog(0xb, 2).puts("theirs", 20)),
		},
		{
			"the same member has never started in either twin",
			committed(unboundLog(0xa, 3).puts("ours", 20)).withBadEntry(15),
			committed(unboundLog(0xb, 3).puts("theirs", 20)),
		},
		{
			"copies of the same disks began two lineages",
			committed(founded.puts("ours", 30)).withBadSnapshot(20),
			committed(boundLog(0xa, raft.Lineage{ID: 0xb, Index: 1}).puts("theirs", 30)).compactedTo(20),
		},
		{
			"the damage hides a committed conflict from the history",
			committed(ours).withBadEntry(11),
			committed(trunk.term(5, 0xb5, 21).puts("theirs", 40)).compactedTo(35),
		},
		{
			// The member's entries may have committed without its knowledge, although the peer's snapshot contradicts them.
			"the peer's snapshot precedes a term with two leaders",
			committed(ours).committedTo(20).withBadEntry(28),
			committed(trunk.term(3, 0xb3, 25).term(4, 0xb4, 26).puts("theirs", 30)).compactedTo(24),
		},
		{
			"the damaged entry precedes the first proof of two leaders",
			committed(ours).committedTo(10).withBadEntry(11),
			committed(founded.term(2, 0xb2, 11).puts("theirs", 20).term(4, 0xb4, 30)),
		},
		{
			"the damaged entry is the only proof of two leaders",
			committed(ours).withBadEntry(21),
			committed(trunk.term(4, 0xb4, 21).puts("theirs", 40)),
		},
		{
			"the peer's snapshot covers the only proof of two leaders",
			committed(ours).withBadEntry(21),
			committed(trunk.term(4, 0xb4, 21).puts("theirs", 40)).compactedTo(25),
		},
		{
			"the peer has left the term with two leaders",
			committed(ours).committedTo(20).withBadEntry(21),
			committed(trunk.term(4, 0xb4, 21).puts("theirs", 24).term(5, 0xb5, 40)),
		},
		{
			"the second of two damaged entries is the only proof of two leaders",
			committed(ours).withBadEntry(11).withBadEntry(21),
			committed(trunk.term(4, 0xb4, 21).puts("theirs", 40)).committedTo(20),
		},
		{
			"the peer has not committed the term with two leaders",
			committed(ours).withBadEntry(21),
			committed(trunk.term(4, 0xb4, 21).puts("theirs", 40)).committedTo(20),
		},
		{
			"the peer has received a snapshot that contradicts the member's log",
			committed(ours).withBadEntry(25),
			committed(trunk).withReceivedSnapshot(trunk.term(5, 0xb5, 21).puts("theirs", 35)),
		},
		{
			"the peer has received a snapshot that contradicts its own log",
			committed(ours).withBadSnapshot(20),
			committed(ours[:15]).withReceivedSnapshot(founded.term(2, 0xb2, 11).puts("theirs", 20)),
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			host := newRepairHost(t, []storedMember{c.peer})
			t.Run("the peer waits", func(t *testing.T) { checkOwnData(t, host, c.own) })
			t.Run("the peer runs", func(t *testing.T) { checkOwnData(t, runningHost{host}, c.own) })
		})
	}
}

// Without lineages, only the cluster ID tells a peer of another cluster apart.
func TestRepairTakesNothingFromAnotherCluster(t *testing.T) {
	host := newRepairHost(t, []storedMember{committed(boundLog(0xb, raft.Lineage{}).puts("theirs", 20))})
	host.peers["http://n2"].cluster++
	checkOwnData(t, host, committed(boundLog(0xa, raft.Lineage{}).puts("ours", 20)).withBadEntry(15))
}

// generousHost has peers that send the entries after the requested range too.
type generousHost struct{ *repairHost }

func (h generousHost) Entries(url string, wanted wal.Wanted) ([]raft.Entry, error) {
	wanted.Last += 10
	return h.peers[url].Copies(wanted)
}

// The requested range ends at the peer's commit index. Later entries may never commit, unlike the member's own.
func TestUnrequestedEntriesReplaceNothing(t *testing.T) {
	trunk := foundedLog(0xa).puts("both", 20)
	own := committed(trunk.term(3, 0xa3, 21).puts("ours", 30)).committedTo(15).withBadEntry(28)
	peer := committed(trunk.term(2, 0xa2, 21).puts("theirs", 30)).committedTo(20)
	checkOwnData(t, generousHost{newRepairHost(t, []storedMember{peer})}, own)
}

// repetitiveHost has peers that ignore the start of the requested range.
type repetitiveHost struct {
	*repairHost
	t        *testing.T
	requests int
}

func (h *repetitiveHost) Entries(url string, wanted wal.Wanted) ([]raft.Entry, error) {
	h.requests++
	if h.requests > 100 {
		h.t.Fatalf("the member keeps requesting entries %d to %d", wanted.First, wanted.Last)
	}
	wanted.First = 1
	return h.repairHost.Entries(url, wanted)
}

// A repair that never ended would keep the member from asking its other peers, and from rejoining.
func TestRepairGivesUpOnRepeatedEntries(t *testing.T) {
	log := foundedLog(0xa).puts("both", 30)
	own := committed(log).committedTo(15).withBadEntry(28)
	checkOwnData(t, &repetitiveHost{repairHost: newRepairHost(t, []storedMember{committed(log)}), t: t}, own)
}

// The peer has a quorum and would readmit the member, which would then give up writes that the peer's cluster lacks.
func TestRejoinAbandonsNoOtherHistory(t *testing.T) {
	old := boundLog(0xa, raft.Lineage{}).puts("both", 20)
	twin := boundConfig(0xb, raft.Lineage{ID: 0xb, Index: 1})
	twin.Members = slices.Delete(twin.Members, 1, 2)
	withoutPeer := configEntry(1, twin)
	for _, c := range []struct {
		name      string
		own, peer storedMember
	}{
		{
			"the peer has committed a later term at an earlier index",
			committed(old.puts("ours", 30)).withBadSnapshot(20),
			committed(old.term(2, 0, 21).puts("theirs", 25)).compactedTo(25),
		},
		{
			"the peer has committed an earlier term at a later index",
			committed(old.term(2, 0, 21).puts("ours", 25)).withBadSnapshot(20),
			committed(old.puts("theirs", 30)).compactedTo(30),
		},
		{
			"only the superblock still has the member's configuration",
			committed(old.puts("ours", 30)).withBadEntry(1),
			committed(boundLog(0xb, raft.Lineage{}).puts("theirs", 30)),
		},
		{
			"the peer is still joining a twin",
			committed(foundedLog(0xa).puts("ours", 20).term(2, 0xa2, 30)).withBadSnapshot(20),
			committed(testLog{}.add(withoutPeer, 10).puts("theirs", 20).term(2, 0xb2, 30)),
		},
		{
			"the peer is being removed from a twin",
			committed(old.puts("ours", 30)).withBadSnapshot(20),
			committed(foundedLog(0xb).puts("theirs", 30).add(withoutPeer, 31)).committedTo(30),
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			checkOwnData(t, quorumHost{newRepairHost(t, []storedMember{c.peer})}, c.own)
		})
	}
}
