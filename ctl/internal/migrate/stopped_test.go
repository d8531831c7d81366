package migrate

import (
	"testing"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/offline/datadir"
)

func TestLastLeader(t *testing.T) {
	confirmed := position{Term: 5, Leader: 1}
	for name, c := range map[string]struct {
		lastTerm raft.Term
		hard     raft.HardState
		want     uint64
	}{
		"lost the confirmed term's election": {5, raft.HardState{Term: 5, Vote: 2}, 1},
		"campaigned during the switch":       {5, raft.HardState{Term: 6, Vote: 2}, 1},
		"later leader":                       {6, raft.HardState{Term: 6, Vote: 2}, 2},
		"campaigned after a later leader":    {6, raft.HardState{Term: 7, Vote: 2}, 0},
	} {
		if got := confirmed.lastLeader(datadir.Tail{Member: 2, Last: raft.EntryID{Term: c.lastTerm}, Hard: c.hard}); got != c.want {
			t.Errorf("%s: the last leader is %d, want %d", name, got, c.want)
		}
	}
}
