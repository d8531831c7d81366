package recovery

import (
	"errors"
	"math"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

// lateHost has a peer that has a quorum, but misses the first surveys.
type lateHost struct {
	*repairHost
	missed  int
	readmit int
}

func (h *lateHost) Survey(urls []string) []Response {
	if h.missed--; h.missed >= 0 {
		return (&repairHost{}).Survey(urls)
	}
	return h.repairHost.Survey(urls)
}

func (h *lateHost) Members(url string) (Roster, error) {
	peer := h.peers[url]
	if peer == nil {
		return Roster{}, errors.New("connection refused")
	}
	return Roster{Cluster: peer.cluster, History: peer.history, Members: []ListedMember{{ID: 1, PeerURLs: []string{"http://n1"}}}}, nil
}

func (h *lateHost) Readmit(string, Readmission) error {
	h.readmit++
	return ErrNoQuorum
}

// A rejoin sets the member's data aside, so the member asks for a rejoin only if the peer can't repair the WAL.
func TestRepairPrecedesRejoin(t *testing.T) {
	for name, c := range map[string]struct {
		missed      int
		peerDamaged []raft.Index
		repaired    bool
	}{
		"the peer misses one survey":     {1, nil, true},
		"the peer misses five surveys":   {5, nil, true},
		"the peer misses all surveys":    {math.MaxInt, nil, false},
		"the peer's copy is damaged too": {1, []raft.Index{4}, false},
	} {
		own, peer := committed(foundedLog(7)), committed(foundedLog(7))
		own.badEntries, peer.badEntries = []raft.Index{4}, c.peerDamaged
		h := &lateHost{repairHost: newRepairHost(t, []storedMember{peer}), missed: c.missed}
		started, err := Start(h, Settings{URLs: []string{"http://n1"}}, repairConfig(own.store(t, 1), 1))
		if err == nil {
			defer started.Replica.Close()
		}
		if (err == nil) != c.repaired || (h.readmit == 0) != c.repaired {
			t.Errorf("%s: %d requests for readmission, and Start returned %v", name, h.readmit, err)
		}
	}
}
