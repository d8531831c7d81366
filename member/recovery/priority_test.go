package recovery

import (
	"testing"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
)

// The Hello of release 0.7 has no election timeout.
func TestHelloReportsPriority(t *testing.T) {
	cfg := repairConfig(committed(foundedLog(7)).store(t, 1), 1)
	cfg.LeaderPriority = -5
	started, err := Start(newRepairHost(t, nil), Settings{Name: "n1", URLs: []string{"http://n1"}}, cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer started.Replica.Close()
	self := Self{Raft: started.Replica.Core.Status(), Removed: func(raft.NodeID) bool { return false }}
	hello := started.Monitor.Hello(self) // the member meets its equal
	report := func() raft.PeerReport {
		_, ev := started.Monitor.CheckPeer(self, hello)
		return ev.(replica.PeerReportEvent).Report
	}
	if r := report(); r.Priority != -5 || r.ElectionTicks != cfg.ElectionTicks || r.LacksPriorities {
		t.Errorf("a current peer: %+v", r)
	}
	hello.Priority, hello.ElectionMicros = 0, 0
	if r := report(); !r.LacksPriorities {
		t.Errorf("a peer of release 0.7: %+v", r)
	}
}
