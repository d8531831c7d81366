package recovery

import (
	"errors"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

// lateHost has peers that come up, with a quorum, right after the member's first attempt at a repair.
type lateHost struct {
	*repairHost
	up      bool
	readmit int
}

func (h *lateHost) Survey(urls []string) []Response {
	if !h.up {
		return (&repairHost{}).Survey(urls)
	}
	return h.repairHost.Survey(urls)
}

func (h *lateHost) Members(url string) (Roster, error) {
	h.up = true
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

// A rejoin sets the member's data aside, so the member asks for one only if the peers that have a quorum can't repair it.
func TestRepairPrecedesRejoin(t *testing.T) {
	for name, repairable := range map[string]bool{"the peer has the entry": true, "the peer's copy is damaged too": false} {
		own, peer := committed(foundedLog(7)), committed(foundedLog(7))
		if own.badEntries = []raft.Index{4}; !repairable {
			peer.badEntries = own.badEntries
		}
		h := &lateHost{repairHost: newRepairHost(t, []storedMember{peer})}
		started, err := Start(h, Settings{URLs: []string{"http://n1"}}, repairConfig(own.store(t, 1), 1))
		if err == nil {
			defer started.Replica.Close()
		}
		if (err == nil) != repairable || (h.readmit == 0) != repairable {
			t.Errorf("%s: %d requests for readmission, and Start returned %v", name, h.readmit, err)
		}
	}
}
