package raft

import (
	"errors"
	"testing"
)

// founder returns member 1 of three, on an empty disk.
func founder(t *testing.T) *Node {
	t.Helper()
	return witness(t, func(cfg *Config, d *DiskState) {
		cfg.Lineages, *d = true, DiskState{Snapshot: SnapshotMeta{Config: ConfigAt{Config: conf("1v", "2v", "3v")}}}
	})
}

// persistAll completes the member's writes, and returns their entries.
func persistAll(n *Node) (entries []Entry) {
	for {
		write := n.Output(Credit{Persist: true}).Persist
		if write == nil {
			return entries
		}
		entries = append(entries, write.Entries...)
		n.Persisted(write.Write)
	}
}

// grant delivers the grants of the given peers, whose disks are 100 plus their IDs.
func grant(n *Node, kind MessageType, term Term, from ...NodeID) {
	persistAll(n)
	for _, id := range from {
		n.Receive(Message{Type: kind, From: id, To: 1, Incarnation: Incarnation(100 + id), Term: term})
	}
}

func wantRole(t *testing.T, n *Node, want Role, after string) {
	t.Helper()
	if n.Role() != want {
		t.Fatalf("after %s: %v, want %v", after, n.Role(), want)
	}
}

func TestFoundingNeedsEveryVoter(t *testing.T) {
	n := founder(t)
	n.Campaign()
	grant(n, RequestPreVoteReply, 1, 2)
	wantRole(t, n, PreCandidate, "a majority of pre-votes")
	grant(n, RequestPreVoteReply, 1, 3)
	grant(n, RequestVoteReply, 1, 2)
	wantRole(t, n, Candidate, "a majority of votes")
	grant(n, RequestVoteReply, 1, 3)
	wantRole(t, n, Leader, "all votes")
}

func TestFoundingVotes(t *testing.T) {
	for votes, want := range map[int]int{1: 3, 3: 3, 4: 4, 9: 5} {
		n := witness(t, func(cfg *Config, d *DiskState) {
			cfg.Lineages, cfg.FoundingVotes = true, votes
			*d = DiskState{Snapshot: SnapshotMeta{Config: ConfigAt{Config: conf("1v", "2v", "3v", "4v", "5v")}}}
		})
		n.Campaign()
		grant(n, RequestPreVoteReply, 1, 2, 3, 4, 5)
		granted := 1
		for granted < 5 && n.Role() != Leader {
			granted++
			grant(n, RequestVoteReply, 1, NodeID(granted))
		}
		if n.Role() != Leader || granted != want {
			t.Errorf("FoundingVotes=%d: %v after %d votes, want a leader after %d", votes, n.Role(), granted, want)
		}
	}
}

func TestLateVotesFoundOnlyTogether(t *testing.T) {
	n := founder(t)
	n.Campaign()
	grant(n, RequestPreVoteReply, 1, 2, 3)
	persistAll(n)
	n.Campaign() // the election has timed out
	grant(n, RequestVoteReply, 1, 2)
	wantRole(t, n, PreCandidate, "a late majority")
	grant(n, RequestVoteReply, 1, 3)
	wantRole(t, n, Leader, "all late votes")
}

func TestOneRefusalEndsAFounding(t *testing.T) {
	n := founder(t)
	n.Campaign()
	grant(n, RequestPreVoteReply, 1, 2, 3)
	grant(n, RequestVoteReply, 1, 2)
	n.Receive(Message{Type: RequestVoteReply, From: 3, To: 1, Incarnation: 103, Term: 1, Reject: true})
	wantRole(t, n, Follower, "a refusal")
}

// Member 2 is wiped before the election, so the entry must name its second disk.
func TestFirstEntryNamesLineageAndDisks(t *testing.T) {
	n := founder(t)
	n.Receive(Message{Type: Announce, From: 2, To: 1, Incarnation: 902})
	n.Campaign()
	grant(n, RequestPreVoteReply, 1, 2, 3)
	grant(n, RequestVoteReply, 1, 2, 3)
	entries := persistAll(n)
	if len(entries) != 2 || entries[0].Type != EntryConfig || entries[1].Type != EntryNoop || len(entries[1].Data) != 0 {
		t.Fatalf("the first entries are %+v, want a configuration and a no-op without a stamp", entries)
	}
	config := mustDecode(entries[0]).Config
	if config.Lineage.ID == 0 || config.Lineage.Index != 1 {
		t.Errorf("lineage %+v", config.Lineage)
	}
	for _, m := range config.Members {
		if m.Incarnation != Incarnation(100+m.ID) {
			t.Errorf("member %v is recorded with disk %v", m.ID, m.Incarnation)
		}
	}
	wantCommandsAfterLineage(t, n)
}

// wantCommandsAfterLineage lets member 2 acknowledge the leader's log, and checks that commands wait for the lineage.
func wantCommandsAfterLineage(t *testing.T, n *Node) {
	t.Helper()
	for ticks := 0; n.Status().Lineage() == 0; ticks++ {
		if _, err := n.Propose([][]byte{{1}}); !errors.Is(err, ErrNotReady) || n.ProposalRoom() != 0 {
			t.Fatalf("a command before the lineage is committed: %v, with room for %d bytes", err, n.ProposalRoom())
		}
		if ticks > n.cfg.HeartbeatTicks {
			t.Fatal("no lineage after a heartbeat")
		}
		persistAll(n)
		n.Receive(Message{Type: AppendEntriesReply, From: 2, To: 1, Incarnation: 102, Term: n.term, Match: n.log.last()})
		n.Tick()
	}
	if _, err := n.Propose([][]byte{{1}}); err != nil {
		t.Fatalf("a command after the lineage is committed: %v", err)
	}
}

// Member 3 has never started.
func TestMajorityGivesOldDataALineage(t *testing.T) {
	for name, commit := range map[string]Index{"committed configuration": 8, "pending configuration": 1} {
		t.Run(name, func(t *testing.T) {
			n := witness(t, func(cfg *Config, d *DiskState) {
				cfg.Lineages, d.Stamps, d.HardState.Commit = true, nil, commit
				d.Configs[0].Config.Lineage, d.Configs[0].Config.Members[2].Incarnation = Lineage{}, 0
			})
			n.Campaign()
			grant(n, RequestPreVoteReply, 3, 2)
			grant(n, RequestVoteReply, 3, 2)
			wantRole(t, n, Leader, "a majority of votes")
			wantCommandsAfterLineage(t, n)
		})
	}
}

// The peers have been wiped since they reported a commit.
func TestFounderForgetsLostCommit(t *testing.T) {
	n := founder(t)
	n.Report(PeerReport{ID: 2, Commit: EntryID{2, 20}})
	n.Campaign()
	wantRole(t, n, Follower, "a report of a commit")
	n.Report(PeerReport{ID: 2})
	n.Campaign()
	wantRole(t, n, PreCandidate, "a report of an empty disk")
}

// Only a committed full voter, on the disk that the configuration lists, contributes fully to the fault tolerance.
func TestStatusVotes(t *testing.T) {
	const listedDisk, otherDisk = 101, 201
	for name, c := range map[string]struct {
		config Configuration
		disk   Incarnation
		want   bool
	}{
		"a voter":                 {conf("1v", "2v"), listedDisk, true},
		"a voter on another disk": {conf("1v", "2v"), otherDisk, false},
		"a learner":               {conf("1l", "2v"), listedDisk, false},
		"not a member":            {conf("2v", "3v"), listedDisk, false},
		"an old and new voter":    {conf("1b", "2v"), listedDisk, true},
		"only a new voter":        {conf("1v", "2b"), listedDisk, false},
		"only an old voter":       {conf("1o", "2b"), listedDisk, false},
	} {
		c.config.Members[0].Incarnation = listedDisk
		s := Status{ID: 1, Incarnation: c.disk, Committed: ConfigAt{Config: c.config}}
		if got := s.Votes(); got != c.want {
			t.Errorf("%s: Votes is %t, want %t", name, got, c.want)
		}
	}
}
