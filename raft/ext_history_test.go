package raft

import (
	"encoding/binary"
	"reflect"
	"slices"
	"testing"
)

// witness returns member 1 of three in lineage 77. Its log holds entries 1 to 4 of term 1 and 5
// to 9 of term 2, which has stamp 55. Entry 8 is committed.
func witness(t *testing.T, edit func(*Config, *DiskState)) *Node {
	t.Helper()
	config := conf("1v", "2v", "3v")
	for i := range config.Members {
		config.Members[i].Incarnation = Incarnation(101 + i)
	}
	config.Lineage = Lineage{ID: 77, Index: 2}
	cfg, disk := remembering(t).cfg, DiskState{
		HardState: HardState{Term: 2, Commit: 8}, First: 1, Last: 9, Terms: []EntryID{{1, 1}, {2, 5}},
		Configs: []ConfigAt{{At: EntryID{1, 2}, Config: config}}, Stamps: Stamps{{2, 77}, {5, 55}},
	}
	if edit != nil {
		edit(&cfg, &disk)
	}
	n, err := New(cfg, disk)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func stamped(term Term, i Index, stamp uint64) []Entry {
	return []Entry{{Term: term, Index: i, Data: binary.LittleEndian.AppendUint64(nil, stamp)}}
}

func TestConflictIsNeverMerged(t *testing.T) {
	snapshot := func(stamps ...Stamp) *SnapshotMeta {
		return &SnapshotMeta{Last: EntryID{3, 50}, Config: witness(t, nil).Status().Config, Stamps: stamps}
	}
	for name, c := range map[string]struct {
		m        Message
		conflict bool
	}{
		"the uncommitted tail is replaced":    {Message{Prev: EntryID{2, 8}, Stamp: 55, Entries: stamped(3, 9, 66)}, false},
		"an old message":                      {Message{Prev: EntryID{1, 4}, Stamp: 77, Entries: stamped(2, 5, 55)}, false},
		"the leader is far ahead":             {Message{Prev: EntryID{3, 40}, Stamp: 66}, false},
		"a committed entry is replaced":       {Message{Prev: EntryID{2, 7}, Stamp: 55, Entries: stamped(3, 8, 66)}, true},
		"the previous entry differs":          {Message{Prev: EntryID{3, 8}}, true},
		"the leader lacks a committed term":   {Message{Prev: EntryID{1, 20}}, true},
		"term 2 had another leader":           {Message{Prev: EntryID{2, 9}, Stamp: 56}, true},
		"that leader's first entry":           {Message{Prev: EntryID{1, 4}, Stamp: 77, Entries: stamped(2, 5, 56)}, true},
		"neither log has a stamp yet":         {Message{Prev: EntryID{1, 1}}, false},
		"only the leader has a stamp yet":     {Message{Prev: EntryID{1, 1}, Stamp: 88}, true},
		"a snapshot that continues the log":   {Message{Snapshot: snapshot(Stamp{2, 77}, Stamp{5, 55}, Stamp{9, 66})}, false},
		"a snapshot of a fork":                {Message{Snapshot: snapshot(Stamp{2, 77}, Stamp{5, 55}, Stamp{8, 66})}, true},
		"a snapshot that lacks term 2":        {Message{Snapshot: snapshot(Stamp{2, 77}, Stamp{20, 66})}, true},
		"a snapshot whose old stamps are cut": {Message{Snapshot: snapshot(Stamp{10, 0}, Stamp{20, 66})}, false},
	} {
		n, m := witness(t, nil), c.m
		m.Type, m.From, m.To, m.Incarnation, m.Term = AppendEntries, 2, 1, 102, 3
		if m.Snapshot != nil {
			m.Type = InstallSnapshot
		}
		n.Receive(m)
		n.Receive(Message{Type: Heartbeat, From: 2, To: 1, Incarnation: 102, Term: 3})
		out := n.Output(Credit{Persist: true})
		untouched := out.Persist == nil && len(out.Send) == 0
		if halted := n.Status().Conflict == 2; halted != c.conflict || untouched != c.conflict {
			t.Errorf("%s: halted %t, wrote and sent nothing %t", name, halted, untouched)
		}
	}
}

// A halted member may have the last copy of committed entries, so it never writes to its disk again.
func TestHaltedMemberIgnoresTicks(t *testing.T) {
	n := witness(t, nil)
	n.Receive(Message{Type: Heartbeat, From: 3, To: 1, Incarnation: 103, Term: 2, Commit: 9})
	n.Receive(Message{Type: AppendEntries, From: 2, To: 1, Incarnation: 102, Term: 3, Prev: EntryID{3, 8}})
	n.Output(Credit{Persist: true})
	for range 3 * n.cfg.ElectionTicks {
		n.Tick()
	}
	if n.HasReady(Credit{Persist: true}) {
		t.Errorf("the output is %+v", n.Output(Credit{Persist: true}))
	}
}

// grants reports whether n would vote for member 2.
func grants(n *Node, m Message) bool {
	m.Type, m.From, m.To, m.Term = RequestPreVote, 2, 1, 9
	n.Receive(m)
	return slices.ContainsFunc(sentBy(n, RequestPreVoteReply), func(m Message) bool { return !m.Reject })
}

func TestOnlyCommittedLineagesSeparate(t *testing.T) {
	m := Message{Incarnation: 102, LogEnd: EntryID{2, 9}, Lineage: 88}
	if grants(witness(t, nil), m) {
		t.Error("a vote for another lineage")
	}
	if !grants(witness(t, func(_ *Config, d *DiskState) { d.HardState.Commit = 1 }), m) {
		t.Error("an uncommitted lineage has refused a vote")
	}
}

func TestVotesRespectPeersCommitIndex(t *testing.T) {
	waits := func(c *Config, _ *DiskState) { c.ReportTicks = 5 }
	equal, ahead := Message{Incarnation: 102, LogEnd: EntryID{2, 9}}, Message{Incarnation: 102, LogEnd: EntryID{2, 20}}
	n := witness(t, waits)
	n.Report(PeerReport{ID: 2})
	if grants(n, ahead) {
		t.Error("a vote before member 3 has reported")
	}
	n.Report(PeerReport{ID: 3, Commit: EntryID{2, 20}})
	n.Campaign()
	if n.Role() != Follower || grants(n, equal) || !grants(n, ahead) {
		t.Error("exactly the logs that hold entry 20 may win")
	}
	n = witness(t, waits)
	for range 5 {
		n.Tick()
	}
	if !grants(n, equal) {
		t.Error("the wait for reports is not bounded")
	}
}

// Member 2 has lost its disk's newest entries, so it grants every vote. Member 3 reports during the campaign.
func TestReportEndsACampaign(t *testing.T) {
	for commit, want := range map[EntryID]Role{{2, 9}: Leader, {2, 20}: Follower} {
		n := witness(t, nil)
		n.Campaign()
		n.Receive(Message{Type: RequestPreVoteReply, From: 2, To: 1, Incarnation: 102, Term: 3})
		n.Persisted(n.Output(Credit{Persist: true}).Persist.Write)
		n.Report(PeerReport{ID: 3, Commit: commit})
		n.Receive(Message{Type: RequestVoteReply, From: 2, To: 1, Incarnation: 102, Term: 3})
		if n.Role() != want {
			t.Errorf("after a report of commit %v: %v, want %v", commit, n.Role(), want)
		}
	}
}

func TestExcludedMemberStaysOutOfElections(t *testing.T) {
	ahead := Message{Incarnation: 102, LogEnd: EntryID{2, 20}}
	for name, lift := range map[string]func(*Node){
		"the peer's next report": func(n *Node) { n.Report(PeerReport{ID: 3}) },
		"a leader": func(n *Node) {
			n.Receive(Message{Type: Heartbeat, From: 2, To: 1, Incarnation: 102, Term: 2})
			for range n.cfg.ElectionTicks {
				n.Tick()
			}
		},
	} {
		n := witness(t, nil)
		n.Report(PeerReport{ID: 3, Excludes: true})
		n.Report(PeerReport{ID: 2})
		n.Campaign()
		if n.Role() != Follower || grants(n, ahead) {
			t.Error("an excluded member campaigns or votes")
		}
		lift(n)
		if !grants(n, ahead) {
			t.Errorf("%s doesn't end the exclusion", name)
		}
	}
}

func TestRejoinedCandidateGetsVote(t *testing.T) {
	for last, want := range map[Index]bool{8: false, 9: false, 10: true} {
		if got := grants(witness(t, nil), Message{Incarnation: 202, LogEnd: EntryID{2, last}}); got != want {
			t.Errorf("another incarnation whose log ends at %d: vote %t", last, got)
		}
	}
}

// A candidate with a wiped disk gets an explicit refusal, so that it learns the current term.
func TestWipedCandidateIsRefused(t *testing.T) {
	for request, response := range map[MessageType]MessageType{RequestPreVote: RequestPreVoteReply, RequestVote: RequestVoteReply} {
		n := witness(t, nil)
		for term := Term(1); term <= 20; term++ {
			n.Receive(Message{Type: request, From: 2, To: 1, Incarnation: 202, Term: term})
			if sent := sentBy(n, response); len(sent) != 1 || !sent[0].Reject || sent[0].Term != 2 {
				t.Fatalf("a %s of term %d gets the response %v", request, term, sent)
			}
		}
	}
}

// A power cut may take entries that a leader has sent, but none that it has reported durable.
func TestLeaderIsHeldToItsDurableIndex(t *testing.T) {
	for last, want := range map[Index]bool{8: true, 9: false} {
		n := witness(t, nil)
		n.Receive(Message{Type: AppendEntries, From: 2, To: 1, Incarnation: 102, Term: 2, Epoch: Epoch{Boot: 1, Nonce: 1},
			Prev: EntryID{2, 9}, Entries: []Entry{{Term: 2, Index: 10, Type: EntryCommand}}, Commit: 10, Match: 9})
		n.Receive(Message{Type: Announce, From: 2, To: 1, Incarnation: 102, Term: 2, Epoch: Epoch{Boot: 2, Nonce: 2, Term: 2, Last: last}})
		if got := n.identity.peerMarks.rolledBack(2); got != want {
			t.Errorf("restart with %d entries: disowned %t", last, got)
		}
	}
}

func TestLineageAndStampsAreEncoded(t *testing.T) {
	st := witness(t, nil).Status()
	meta := SnapshotMeta{Last: EntryID{2, 8}, Config: st.Config, Stamps: st.Stamps}
	meta.Config.Config.Lineage = Lineage{ID: 77, Index: 2, Origin: Restored, RevisionFloor: 1 << 45}
	b := AppendSnapshotMeta(nil, meta)
	if got, err := DecodeSnapshotMeta(b); err != nil || !reflect.DeepEqual(got, meta) {
		t.Errorf("%+v, %v", got, err)
	}
	for size := range b {
		if _, err := DecodeSnapshotMeta(b[:size]); err == nil {
			t.Errorf("%d of %d bytes were accepted", size, len(b))
		}
	}
}

// A report from a divergent history stops restricting votes once this member's commit index reaches the reported
// index, also if a snapshot advances the commit index.
func TestSnapshotClearsReportedCommit(t *testing.T) {
	for last, want := range map[Index]bool{19: false, 20: true} {
		n := witness(t, func(_ *Config, d *DiskState) { d.HardState.Term = 4 })
		n.Report(PeerReport{ID: 3, Commit: EntryID{3, 20}})
		meta := SnapshotMeta{Last: EntryID{2, last}, Config: n.ConfigurationAt(9), Stamps: Stamps{{2, 77}, {5, 55}}}
		n.Receive(Message{Type: InstallSnapshot, From: 2, To: 1, Incarnation: 102, Term: 4, Snapshot: &meta})
		if n.log.commit != last {
			t.Fatalf("commit index %d after a snapshot up to %d", n.log.commit, last)
		}
		for range n.cfg.ElectionTicks {
			n.Tick()
		}
		if got := grants(n, Message{Incarnation: 102, LogEnd: EntryID{2, 30}}); got != want {
			t.Errorf("snapshot up to %d: vote %t", last, got)
		}
	}
}

// A peer has committed another entry at this member's commit index. The report stands until a leader commits a further entry.
func TestReportedCommitOutlastsARepeatedCommitIndex(t *testing.T) {
	n := witness(t, nil)
	reported := EntryID{3, 8}
	n.Report(PeerReport{ID: 3, Commit: reported})
	for _, commit := range []Index{7, 8, 9} {
		n.Receive(Message{Type: AppendEntries, From: 2, To: 1, Incarnation: 102, Term: 4, Prev: EntryID{2, 9}, Stamp: 55, Commit: commit})
		if stands := n.ReportedCommit() == reported; stands != (commit < 9) {
			t.Errorf("after the commit index %d, the reported commit is %s", commit, n.ReportedCommit())
		}
	}
}

// A committed entry of term 4 proves that the leader of term 3 is deposed, whatever this member has missed.
func TestDeposedLeaderIsNotFollowed(t *testing.T) {
	for term, want := range map[Term]NodeID{3: 0, 4: 2} {
		n := witness(t, nil)
		n.Report(PeerReport{ID: 3, Commit: EntryID{4, 20}})
		n.Receive(Message{Type: Heartbeat, From: 2, To: 1, Incarnation: 102, Term: term})
		if n.Leader() != want {
			t.Errorf("after a heartbeat of term %d the leader is %v, want %v", term, n.Leader(), want)
		}
	}
}

// A cluster that has had many leaders writes the longest list of stamps into every snapshot.
func TestSnapshotWithAllStampsDecodes(t *testing.T) {
	meta := SnapshotMeta{Last: EntryID{3, 1000}, Config: witness(t, nil).Status().Config}
	for i := range Index(2 * stampsMax) {
		meta.Stamps = meta.Stamps.With(&stamped(3, i+1, uint64(i+1))[0])
		got, err := DecodeSnapshotMeta(AppendSnapshotMeta(nil, meta))
		if err != nil || len(got.Stamps) != min(int(i+1), stampsMax) {
			t.Fatalf("after %d leaders: %d stamps, error %v", i+1, len(got.Stamps), err)
		}
	}
}
