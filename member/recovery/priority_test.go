package recovery

import (
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// The Hello of release 0.7 has no election timeout, and that of release 0.2 has no history either.
func TestHelloReportsPriorityOrIsRefused(t *testing.T) {
	cfg := repairConfig(committed(foundedLog(7)).store(t, 1), 1)
	cfg.LeaderPriority = -5
	started, err := Start(newRepairHost(t, nil), Settings{Name: "n1", URLs: []string{"http://n1"}}, cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer started.Replica.Close()
	self := Self{Raft: started.Replica.Core.Status(), Removed: func(raft.NodeID) bool { return false }}
	hello := started.Monitor.Hello(self) // the member meets its equal
	refusal, ev := started.Monitor.CheckPeer(self, hello)
	if r := ev.(replica.PeerReportEvent).Report; refusal != nil || r.Priority != -5 || r.ElectionTicks != cfg.ElectionTicks {
		t.Errorf("a current peer: %+v, %v", r, refusal)
	}
	hello.Priority, hello.ElectionMicros = 0, 0
	for _, history := range []string{hello.History, ""} {
		hello.History = history
		refusal, ev = started.Monitor.CheckPeer(self, hello)
		if refusal == nil || refusal.Code != transport.RefusedVersion || !strings.Contains(refusal.Reason, "to 0.10 first, or stop all members") || ev != nil {
			t.Errorf("an old peer with a history of %d bytes: refusal %v, event %v", len(history), refusal, ev)
		}
	}
}
