package recovery

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// waitingFounder returns the monitor of member 1 in a new cluster of three.
func waitingFounder(t *testing.T) (*Monitor, Self) {
	t.Helper()
	set := Settings{URLs: []string{"http://n1"}, Listed: map[string][]string{"n3": {"http://n3"}}}
	started, err := Start(newRepairHost(t, nil), set, founderConfig(disk.NewMem(), 3))
	if err != nil {
		t.Fatal(err)
	}
	return started.Monitor, Self{Raft: started.Replica.Core.Status()}
}

// listing returns the members at the given hosts, with consecutive IDs.
func listing(firstID uint64, hosts ...string) (members []ListedMember) {
	for i, host := range hosts {
		members = append(members, ListedMember{ID: firstID + uint64(i), PeerURLs: []string{"http://" + host}})
	}
	return members
}

func TestFounderNamesTheDifferingSetting(t *testing.T) {
	withData := History{Lineage: 7, Commit: raft.EntryID{Term: 1, Index: 9}}
	for name, c := range map[string]struct {
		members []ListedMember
		history History
		want    string
	}{
		"no response":          {nil, History{}, "--initial-cluster or --initial-cluster-token differs on n3=http://n3"},
		"a mistyped URL":       {listing(1, "n1", "x", "n3"), History{}, "--initial-cluster differs on n3=http://n3, whose list adds http://x, and lacks http://n2"},
		"another token":        {listing(11, "n1", "n2", "n3"), History{}, "--initial-cluster-token differs on n3=http://n3"},
		"a peer that is alone": {listing(3, "n3"), withData, "whose list lacks http://n1 and http://n2. There is data on n3"},
		"a restored peer":      {listing(1, "n1", "n2", "n3"), History{Restored: true}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			m, self := waitingFounder(t)
			m.Dialled(self, 3, &transport.Refusal{Code: transport.RefusedCluster})
			if urls := m.Tick(self).Survey; !slices.Equal(urls, []string{"http://n3"}) {
				t.Fatalf("the founder surveys %v", urls)
			}
			if c.members != nil {
				m.Surveyed("http://n3", Response{Roster: Roster{Members: c.members, History: &c.history}})
			}
			got, _ := reason.FirstProblem(m.Conditions(self))
			if differs := c.want != ""; (got.Code == reason.FoundersDiffer) != differs || m.AwaitsFounders(self) != differs || !strings.Contains(got.Text, c.want) {
				t.Errorf("the founder reports %v, want %q", got, c.want)
			}
			if strings.Contains(got.Text, "holdfast recover") != (c.history.Lineage != 0) {
				t.Errorf("the advice doesn't fit the peer's data: %v", got)
			}
		})
	}
}

// Two founders were wiped, and the third has damaged data. That case needs the advice for lost data.
func TestFounderNoticesWaitingData(t *testing.T) {
	m, self := waitingFounder(t)
	if !m.AwaitsFounders(self) {
		t.Error("a founder without peers assumes that data exists")
	}
	m.PeerWaits(self, Roster{})
	if m.AwaitsFounders(self) {
		t.Error("a founder ignores a peer that waits with data")
	}
}
