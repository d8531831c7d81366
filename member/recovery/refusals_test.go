package recovery

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// TestRefusalsEndMember: which answers of the others end a member that is being
// started, and after how long.
func TestRefusalsEndMember(t *testing.T) {
	cluster, version, busy := transport.RefusedCluster, transport.RefusedVersion, transport.RefusedBusy
	for _, tt := range []struct {
		name    string
		members int
		answers []transport.RefusalCode // of members 2, 3, …; 0: none
		edit    func(*raft.Status)
		want    time.Duration // 0: it goes on
	}{
		{"both others, and it is new", 3, []transport.RefusalCode{cluster, cluster}, nil, refusalTimeoutShort},
		{"both others, and it has data", 3, []transport.RefusalCode{version, version}, func(s *raft.Status) { s.Last = 9 }, refusalTimeoutLong},
		{"for two reasons", 3, []transport.RefusalCode{version, cluster}, nil, refusalTimeoutShort},
		{"one of two", 3, []transport.RefusalCode{cluster, 0}, nil, 0},
		{"the only other one", 2, []transport.RefusalCode{cluster}, nil, 0},
		{"two of four", 5, []transport.RefusalCode{cluster, cluster, 0, 0}, nil, 0},
		{"three of four", 5, []transport.RefusalCode{cluster, cluster, cluster, 0}, nil, refusalTimeoutShort},
		{"another lineage", 3, []transport.RefusalCode{transport.RefusedLineage, transport.RefusedConflict}, nil, 0},
		{"for now", 3, []transport.RefusalCode{busy, busy}, nil, 0},
		{"it has a leader", 3, []transport.RefusalCode{cluster, cluster}, func(s *raft.Status) { s.Leader = 1 }, 0},
		{"it knows no members yet", 0, []transport.RefusalCode{cluster, cluster}, nil, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var st raft.Status
			for id := range tt.members {
				st.Config.Config.Members = append(st.Config.Config.Members, raft.Member{ID: raft.NodeID(id + 1), Voter: true})
			}
			if tt.edit != nil {
				tt.edit(&st)
			}
			var m Monitor
			for i, code := range tt.answers {
				if code != 0 {
					m.Dialled(Self{}, raft.NodeID(i+2), &transport.Refusal{Code: code, Reason: fmt.Sprint("reason ", code)})
				}
			}
			var ended time.Duration
			for at := time.Duration(0); at < 2*refusalTimeoutLong && ended == 0; at += time.Second {
				if why := m.Tick(Self{Now: at, Raft: st}).Exit; why != nil {
					ended = at
					if !strings.Contains(why.Error(), "reason") {
						t.Error(why)
					}
				}
			}
			if ended != tt.want {
				t.Errorf("ended after %v, want %v", ended, tt.want)
			}
		})
	}
}

// An answer that changes in between begins the wait anew.
func TestRefusalsMustLast(t *testing.T) {
	st := raft.Status{Config: raft.ConfigAt{Config: raft.Configuration{Members: []raft.Member{{ID: 1, Voter: true}, {ID: 2, Voter: true}, {ID: 3, Voter: true}}}}}
	refusal := &transport.Refusal{Code: transport.RefusedCluster}
	m, self := Monitor{}, Self{Raft: st}
	m.Dialled(self, 2, refusal)
	for range 100 {
		for _, response := range []*transport.Refusal{refusal, refusal, nil} {
			self.Now += refusalTimeoutShort - time.Second
			m.Dialled(self, 3, response)
			if err := m.Tick(self).Exit; err != nil {
				t.Fatal(err)
			}
		}
	}
}
