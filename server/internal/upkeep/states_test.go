package upkeep

import (
	"testing"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
)

// tell returns the hashes that a member remembers, at every tenth entry.
func tell(id raft.NodeID, from, to int, hash uint64) replica.MemberHashes {
	m := replica.MemberHashes{Member: id}
	for i := from; i <= to; i += 10 {
		m.Hashes = append(m.Hashes, replica.StateHash{At: raft.EntryID{Index: raft.Index(i), Term: 1}, Hash: hash + uint64(i)})
	}
	return m
}

// Two members differ while the third one is away. If that one comes back with its own state,
// it decides. If it comes back with a copy of one of the two, it doesn't: the other one may
// be the one that is right.
func TestCopiedStateDoesNotDecide(t *testing.T) {
	config := &raft.Configuration{Members: []raft.Member{{ID: 1, Voter: true}, {ID: 2, Voter: true}, {ID: 3, Voter: true}}}
	for name, tt := range map[string]struct {
		third replica.MemberHashes
		want  replica.Comparison
	}{
		"its own state": {tell(3, 10, 70, 1000), replica.StatesDiverged},
		"a copy":        {tell(3, 50, 70, 1000), replica.StatesDiffer},
	} {
		check := stateCheck{}
		for i := range 3 { // entries come meanwhile
			outcome, _, news := check.compare(config, tell(1, 10, 20+10*i, 0), []replica.MemberHashes{tell(2, 10, 20+10*i, 1000)})
			if outcome != replica.StatesDiffer || news != (i == 1) {
				t.Fatalf("%s: comparison %d with one other: %v, news %t", name, i, outcome, news)
			}
		}
		outcome, _, _ := check.compare(config, tell(1, 10, 70, 0), []replica.MemberHashes{tell(2, 10, 70, 1000), tt.third})
		if outcome != tt.want {
			t.Errorf("%s: %v, want %v", name, outcome, tt.want)
		}
	}
}

// The same after the one that is right was restarted, and has forgotten that they differed: the
// copy itself says what it is.
func TestCopiedStateDoesNotDecideAfterRestart(t *testing.T) {
	config := &raft.Configuration{Members: []raft.Member{{ID: 1, Voter: true}, {ID: 2, Voter: true}, {ID: 3, Voter: true}}}
	third := tell(3, 50, 70, 1000)
	for want, copied := range map[replica.Comparison]raft.Index{replica.StatesDiverged: 0, replica.StatesDiffer: 45} {
		third.Copied = copied
		if outcome, _, _ := new(stateCheck).compare(config, tell(1, 50, 70, 0), []replica.MemberHashes{tell(2, 10, 70, 1000), third}); outcome != want {
			t.Errorf("copied up to %d: %v, want %v", copied, outcome, want)
		}
	}
}

// A member that is only behind changes nothing: the next comparison decides.
func TestMemberBehindDecidesLater(t *testing.T) {
	config := &raft.Configuration{Members: []raft.Member{{ID: 1, Voter: true}, {ID: 2, Voter: true}, {ID: 3, Voter: true}}}
	check := stateCheck{}
	for i, want := range []replica.Comparison{replica.StatesDiffer, replica.StatesDiverged} {
		third := tell(3, 10, 10*i, 1000)
		outcome, _, news := check.compare(config, tell(1, 10, 10+10*i, 0), []replica.MemberHashes{tell(2, 10, 10+10*i, 1000), third})
		if outcome != want || news != (i == 1) {
			t.Errorf("comparison %d: %v, news %t, want %v", i, outcome, news, want)
		}
	}
}
