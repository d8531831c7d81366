package recovery

import (
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// Releases up to 0.10 lack ReadsConfirmations. A Hello without an election timeout or a history is refused too.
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
	for lacks, remove := range map[string]func(*transport.Hello){
		"confirmations":       func(h *transport.Hello) { h.ReadsConfirmations = false },
		"an election timeout": func(h *transport.Hello) { h.Priority, h.ElectionMicros = 0, 0 },
		"a history":           func(h *transport.Hello) { h.History = "" },
	} {
		old := hello
		remove(&old)
		refusal, ev = started.Monitor.CheckPeer(self, old)
		if refusal == nil || refusal.Code != transport.RefusedVersion || !strings.Contains(refusal.Reason, "to 0.11 first, or stop all members") || ev != nil {
			t.Errorf("a peer without %s: refusal %v, event %v", lacks, refusal, ev)
		}
	}
}
