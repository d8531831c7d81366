package recovery

import (
	"testing"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

func TestPeerMustReadTheFormat(t *testing.T) {
	for name, c := range map[string]struct {
		role                     raft.Role
		active, committed, reads raft.Format
		refused                  bool
	}{
		"not raised":                       {raft.Leader, 0, 0, 0, false},
		"raised":                           {raft.Follower, 2, 2, 0, true},
		"raised, and an upgraded peer":     {raft.Follower, 2, 2, 2, false},
		"uncommitted, on the leader":       {raft.Leader, 2, 0, 0, true},
		"uncommitted, on a deposed leader": {raft.Follower, 2, 0, 0, false},
	} {
		m, self := running(t, foundedLog(7))
		self.Raft.Role, self.Raft.Config.Config.Format, self.Raft.Committed.Config.Format = c.role, c.active, c.committed
		listed, _ := self.Raft.Config.Config.Find(2)
		history := History{Disk: Disk{2, listed.Incarnation}}
		refusal, ev := m.CheckPeer(self, transport.Hello{
			ReadsConfirmations: true, ElectionMicros: 1e6, From: 2, Incarnation: listed.Incarnation, History: history.Encode(), Format: c.reads,
		})
		if (refusal != nil) != c.refused || c.refused && refusal.Code != transport.RefusedVersion {
			t.Errorf("%s: refusal %v", name, refusal)
		}
		if got := ev.(replica.PeerReportEvent).Report.Format; !c.refused && got != max(c.reads, replica.FormatFirst) {
			t.Errorf("%s: Raft is told that the peer reads format %d", name, got)
		}
	}
}
