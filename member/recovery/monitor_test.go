package recovery

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// running starts member 1 on a committed log, without peers.
func running(t *testing.T, log testLog) (*Monitor, Self) {
	t.Helper()
	return runningOn(t, committed(log).store(t, 1), 1)
}

// runningOn starts a member on a disk, without peers.
func runningOn(t *testing.T, fs disk.FS, id raft.NodeID) (*Monitor, Self) {
	t.Helper()
	started, err := Start(newRepairHost(t, nil), Settings{URLs: []string{fmt.Sprint("http://n", id)}}, repairConfig(fs, id))
	if err != nil {
		t.Fatal(err)
	}
	return started.Monitor, Self{Raft: started.Replica.Core.Status(), Removed: func(raft.NodeID) bool { return false }}
}

func committed(log testLog) storedMember {
	last := log[len(log)-1]
	return storedMember{log: log, hard: raft.HardState{Term: last.Term, Commit: last.Index}}
}

// The damaged entry precedes the fork, so the history must reach beyond the damage.
func TestWaitingPeerIsAWitness(t *testing.T) {
	witness := committed(foundedLog(7).term(2, 5, 30))
	witness.badEntries = []raft.Index{13}
	roster := newRepairHost(t, []storedMember{witness}).Survey([]string{"http://n2"})[0].Roster

	m, self := running(t, witness.log[:15])
	m.Tick(self)
	self.Now += TickEvery
	if !slices.Contains(m.Tick(self).Ask, "http://n2") {
		t.Error("a starting member doesn't ask a silent peer")
	}
	m.PeerWaits(self, roster)
	if events := m.Tick(self).Events; len(events) != 1 || events[0].(replica.PeerReportEvent).Report.Commit.Index != 30 {
		t.Errorf("a reverted member learns %+v", events)
	}

	m, self = running(t, witness.log[:15].term(3, 6, 40))
	self.Raft.Leader = 1
	m.PeerWaits(self, roster)
	if !slices.ContainsFunc(m.Tick(self).Events, func(ev replica.Event) bool { _, alarm := ev.(replica.SubmitEvent); return alarm }) {
		t.Error("the leader of a fork raises no alarm")
	}
}

// quorumHost confirms its peers' rosters, and readmits every member.
type quorumHost struct{ *repairHost }

func (h quorumHost) Members(url string) (Roster, error) {
	r := h.Survey([]string{url})[0].Roster
	if r.History == nil {
		return r, ErrNoQuorum
	}
	r.Members = []ListedMember{{ID: 1, PeerURLs: []string{"http://n1"}}}
	return r, nil
}

func (quorumHost) Readmit(string, Readmission) error { return nil }

func TestDamageHidesNoConflictFromRejoin(t *testing.T) {
	for _, damaged := range []raft.Index{11, 16} {
		own := committed(foundedLog(7).term(2, 5, 30))
		own.badEntries = []raft.Index{damaged, 25}
		host := quorumHost{newRepairHost(t, []storedMember{committed(own.log[:15].term(3, 6, 40))})}
		if _, err := Start(host, Settings{URLs: []string{"http://n1"}}, repairConfig(own.store(t, 1), 1)); !errors.Is(err, errStillWaiting) {
			t.Errorf("entry %d is damaged: %v", damaged, err)
		}
	}
}

// The voters that an old disk lists may be gone, so a peer that the disk doesn't list must be able to start the rejoin.
func TestOnePeerProvesThatTheDiskWasReplaced(t *testing.T) {
	for name, tt := range map[string]struct {
		edit    func(*Self, *transport.Hello, *History)
		rejoins bool
	}{
		"newer committed configuration": {func(*Self, *transport.Hello, *History) {}, true},
		"uncommitted configuration":     {func(_ *Self, h *transport.Hello, _ *History) { h.Config = 99 }, false},
		"no newer configuration":        {func(_ *Self, h *transport.Hello, _ *History) { h.Config = 1 }, false},
		"same disk":                     {func(s *Self, _ *transport.Hello, h *History) { h.Bound[0].Incarnation = s.Raft.Incarnation }, false},
		"another lineage":               {func(_ *Self, _ *transport.Hello, h *History) { h.Lineage++ }, false},
		"new disk that catches up":      {func(s *Self, _ *transport.Hello, _ *History) { s.Raft.Incarnation++ }, false},
		"member with a leader":          {func(s *Self, _ *transport.Hello, _ *History) { s.Raft.Leader = 2 }, false},
	} {
		m, self := running(t, foundedLog(7))
		hello, history := transport.Hello{ReadsConfirmations: true, ElectionMicros: 1e6, From: 9, Incarnation: 9, Config: 15}, HistoryOf(&self.Raft)
		history.Disk, history.Commit.Index, history.Bound[0].Incarnation = Disk{9, 9}, 20, 99
		tt.edit(&self, &hello, history)
		hello.History = history.Encode()
		m.CheckPeer(self, hello)
		m.Tick(self)
		self.Now += refusalTimeoutShort
		if a := m.Tick(self); slices.Contains(a.Events, replica.Event(replica.OtherDiskEvent{})) != tt.rejoins || a.Exit != nil {
			t.Errorf("%s: %+v", name, a)
		}
	}
}

func TestQuorumStopsOnlyTheSoleVoterThatItLists(t *testing.T) {
	config := raft.Configuration{Members: []raft.Member{{ID: 1, Incarnation: 1, Voter: true, Address: "http://n1"}}}
	log := testLog{}.add(raft.Entry{Term: 1, Type: raft.EntryConfig, Data: raft.AppendConfiguration(nil, config)}, 10)
	served := []string{"http://client"}
	for name, c := range map[string]struct {
		dialled, second ListedMember // the first has this member's address
		stops           bool
	}{
		"the address":                    {ListedMember{ID: 9, Name: "other", ClientURLs: served}, ListedMember{ID: 8, ClientURLs: served}, false},
		"the address, and no name yet":   {ListedMember{ID: 9}, ListedMember{ID: 8, ClientURLs: served}, false},
		"the name at another address":    {ListedMember{ID: 9, Name: "other", ClientURLs: served}, ListedMember{ID: 8, Name: "n1", ClientURLs: served}, false},
		"the name and the address":       {ListedMember{ID: 9, Name: "n1", ClientURLs: served}, ListedMember{ID: 8, ClientURLs: served}, true},
		"the ID, which has never served": {ListedMember{ID: 1}, ListedMember{ID: 8, ClientURLs: served}, true},
		"the ID at another address":      {ListedMember{ID: 9, ClientURLs: served}, ListedMember{ID: 1, ClientURLs: served}, true},
	} {
		m, self := running(t, log)
		m.set.Name = "n1"
		m.OtherCluster(self, transport.Hello{From: 7, To: raft.NodeID(c.dialled.ID), URLs: "http://n7"})
		err := m.Confirmed(self, "http://n7", Roster{Cluster: 0xc2, Members: []ListedMember{c.dialled, c.second, {ID: 7, ClientURLs: served}}})
		if errors.Is(err, ErrWithdrawn) != c.stops {
			t.Errorf("a quorum lists %s: %v", name, err)
		}
		m, self = running(t, log)
		self.Closed = true
		m.OtherCluster(self, transport.Hello{From: 7, To: raft.NodeID(c.dialled.ID), URLs: "http://n7"})
		if ask := m.Tick(self).Ask; len(ask) > 0 {
			t.Errorf("a member with a closed port asks %v", ask)
		}
	}
}

// A member of a larger cluster withdraws from a conflict, but only a sole voter's data is superseded.
func TestOnlyASoleVoterIsSuperseded(t *testing.T) {
	config := raft.Configuration{Members: []raft.Member{{ID: 1, Incarnation: 1, Voter: true, Address: "http://n1"}}}
	served := []string{"http://client"}
	for _, sole := range []bool{true, false} {
		m, self := running(t, testLog{}.add(raft.Entry{Term: 1, Type: raft.EntryConfig, Data: raft.AppendConfiguration(nil, config)}, 10))
		m.OtherCluster(self, transport.Hello{From: 7, To: 1, URLs: "http://n7"})
		if !sole {
			self.Raft.Config.Config.Members = append(self.Raft.Config.Config.Members, raft.Member{ID: 2, Voter: true})
		}
		self.Serving = true
		self.Raft.Leader = 0
		self.Raft.Config.Config.Lineage.ID = 77
		self.Raft.Committed = self.Raft.Config
		self.Raft.Stamps = raft.Stamps{{Index: 1, Value: 77}, {Index: 2, Value: 55}}
		fork := HistoryOf(&self.Raft)
		fork.Stamps = raft.Stamps{{Index: 1, Value: 77}, {Index: 2, Value: 56}}
		err := m.Confirmed(self, "http://n7", Roster{Cluster: m.cfg.Cluster, History: fork, Members: []ListedMember{{ID: 1}, {ID: 7, ClientURLs: served}, {ID: 8, ClientURLs: served}}})
		superseded, _ := hasFile(m.cfg.FS, m.cfg.Dir, supersededFile)
		if !errors.Is(err, ErrWithdrawn) || superseded != sole {
			t.Errorf("sole voter %t: superseded %t, error %v", sole, superseded, err)
		}
	}
}

func TestStateHashesNeedProofOfOneHistory(t *testing.T) {
	_, self := running(t, foundedLog(7))
	listed, _ := self.Raft.Config.Config.Find(2)
	self.Raft.Config.At.Index = self.Raft.Commit + 1 // with an uncommitted configuration, any disk may connect
	for name, c := range map[string]struct {
		history History
		trusted bool
	}{
		"an unknown, empty disk":         {History{Disk: Disk{2, 999}}, false},
		"the listed disk, still empty":   {History{Disk: Disk{2, listed.Incarnation}}, true},
		"an unknown disk of the lineage": {History{Disk: Disk{2, 999}, Lineage: 7}, true},
	} {
		m, _ := running(t, foundedLog(7))
		refusal, _ := m.CheckPeer(self, transport.Hello{ReadsConfirmations: true, ElectionMicros: 1e6, From: 2, Incarnation: c.history.Disk.Incarnation, History: c.history.Encode()})
		if refusal != nil || m.Trusts(self, 2) != c.trusted {
			t.Errorf("%s: refusal %v, want trusted = %t", name, refusal, c.trusted)
		}
	}
}

// A joining peer may have copied entries of another history. Its commit could make this member refuse every vote.
func TestReportedCommitNeedsProofOfOneHistory(t *testing.T) {
	m, self := running(t, foundedLog(7))
	self.Raft.Commit, self.Raft.CommitTerm = 0, 0 // the first entry names this disk, but no commit contradicts the peer's
	commit := raft.EntryID{Term: 1, Index: 1}
	for lineage, want := range map[uint64]raft.EntryID{7: commit, 8: {}} {
		history := History{Disk: Disk{2, 999}, Lineage: lineage, Commit: commit}
		refusal, ev := m.CheckPeer(self, transport.Hello{ReadsConfirmations: true, ElectionMicros: 1e6, From: 2, Incarnation: 999, History: history.Encode()})
		if got := ev.(replica.PeerReportEvent).Report.Commit; refusal != nil || got != want {
			t.Errorf("lineage %d: refusal %v, reported commit %v, want %v", lineage, refusal, got, want)
		}
	}
}

func TestMemberWithoutPeersAcceptsNoPeer(t *testing.T) {
	config := raft.Configuration{Members: []raft.Member{{ID: 1, Incarnation: 1, Voter: true, Address: "http://n1"}}}
	m, self := running(t, testLog{}.add(raft.Entry{Term: 1, Type: raft.EntryConfig, Data: raft.AppendConfiguration(nil, config)}, 10))
	history := HistoryOf(&self.Raft)
	history.Disk = Disk{9, 9}
	hello := transport.Hello{ReadsConfirmations: true, ElectionMicros: 1e6, From: 9, Incarnation: 9, History: history.Encode()}
	if refusal, report := m.CheckPeer(self, hello); refusal == nil || report == nil {
		t.Errorf("a member without peers: refusal %v, report %v", refusal, report)
	}
	self.Raft.Incarnation++
	if refusal, _ := m.CheckPeer(self, hello); refusal != nil {
		t.Errorf("a rejoined founder that replays its first configuration refuses the leader: %v", refusal)
	}
}
