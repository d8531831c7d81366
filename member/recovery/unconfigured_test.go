package recovery

import (
	"errors"
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// A peer that expects another disk makes a member without a configuration ask for a roster. Only that roster can make the member rejoin.
func TestQuorumDecidesOnDiskOfUnconfiguredMember(t *testing.T) {
	const cluster, own, other = 0xc1, 5, 6
	roster := func(cluster uint64, disk raft.Incarnation) Roster {
		return Roster{Cluster: cluster, History: &History{Disk: Disk{2, 9}, Bound: []Disk{{1, disk}, {2, 9}}}}
	}
	for name, tt := range map[string]struct {
		roster         Roster
		never, rejoins bool
		exit           error
	}{
		"another disk":                  {roster: roster(cluster, other), rejoins: true},
		"another disk, --rejoin=never":  {roster: roster(cluster, other), never: true, exit: ErrRefused},
		"the peer lags":                 {roster: roster(cluster, own)},
		"the peer lags, --rejoin=never": {roster: roster(cluster, own), never: true},
		"another cluster":               {roster: roster(cluster+1, other)},
		"a roster without a history":    {roster: Roster{Cluster: cluster}},
	} {
		m := Monitor{set: Settings{NeverRejoin: tt.never}, cfg: replica.Config{Cluster: cluster}}
		self := Self{Raft: raft.Status{ID: 1, Incarnation: own}, Removed: func(raft.NodeID) bool { return false }}
		m.cfg.TickMicros = 1000
		m.CheckPeer(self, transport.Hello{ReadsConfirmations: true, ElectionMicros: 1e6, From: 2, Incarnation: 9, URLs: "http://n2", History: roster(cluster, other).History.Encode()})
		m.Tick(self)
		self.Now += refusalTimeoutLong
		if a := m.Tick(self); !slices.Equal(a.Ask, []string{"http://n2"}) || len(a.Events) > 0 || a.Exit != nil {
			t.Errorf("%s: after the handshake: %+v", name, a)
		}
		self.Now += silentPause
		led := self
		led.Raft.Leader = 3
		if ask := m.Tick(led).Ask; len(ask) > 0 {
			t.Errorf("%s: a leader has accepted the disk, but the member asks %v", name, ask)
		}
		exit := m.Confirmed(self, "http://n2", tt.roster)
		rejoins := slices.Contains(m.Tick(self).Events, replica.Event(replica.OtherDiskEvent{}))
		if rejoins != tt.rejoins || !errors.Is(exit, tt.exit) {
			t.Errorf("%s: rejoins %v, exit %v", name, rejoins, exit)
		}
	}
}

// A process that the open port has accepted may be one that the closed port refuses. Its handshake then leads to no request.
func TestClosedPortIgnoresEarlierHandshakes(t *testing.T) {
	m := Monitor{cfg: replica.Config{TickMicros: 1000}}
	self := Self{Raft: raft.Status{ID: 1, Incarnation: 5}, Removed: func(raft.NodeID) bool { return false }}
	history := History{Disk: Disk{2, 9}, Bound: []Disk{{1, 6}, {2, 9}}}
	hello := transport.Hello{ReadsConfirmations: true, ElectionMicros: 1e6, From: 2, Incarnation: 9, URLs: "http://n2", History: history.Encode()}
	m.CheckPeer(self, hello)
	m.Tick(self)
	self.Closed = true
	self.Now += silentPause
	if ask := m.Tick(self).Ask; len(ask) > 0 {
		t.Errorf("after the port has closed, the member asks %v", ask)
	}
	m.CheckPeer(self, hello)
	self.Now += silentPause
	if ask := m.Tick(self).Ask; !slices.Equal(ask, []string{"http://n2"}) {
		t.Errorf("after a handshake at the closed port, the member asks %v", ask)
	}
}
