package recovery

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/state"
)

// Roster is a member's description of its cluster.
type Roster struct {
	Cluster uint64
	Members []ListedMember
	History *History // nil from a release without lineages
}

// ListedMember is a member in etcd's JSON.
type ListedMember struct {
	ID         uint64   `json:"id"`
	PeerURLs   []string `json:"peerURLs"`
	IsLearner  bool     `json:"isLearner,omitempty"`
	Name       string   `json:"name,omitempty"`
	ClientURLs []string `json:"clientURLs,omitempty"`
}

// RosterOf returns the roster of a running member.
func RosterOf(cluster uint64, st raft.Status, members []state.Member) Roster {
	r := Roster{Cluster: cluster, Members: []ListedMember{}, History: HistoryOf(&st)}
	for _, m := range members {
		r.Members = append(r.Members, ListedMember{ID: m.ID, PeerURLs: m.PeerURLs, IsLearner: m.Learner, Name: m.Name, ClientURLs: m.ClientURLs})
	}
	return r
}

// relate compares the sender's history with that of a disk of the given cluster.
func (r *Roster) relate(cluster uint64, own *History) Relation {
	if r.Cluster != cluster {
		return Foreign
	}
	return Relate(own, r.History)
}

// listsVoter reports whether the cluster counts on a member. If that member is absent and the
// roster is confirmed, then at least two other disks agree: a single stale disk never does.
func (r *Roster) listsVoter(id uint64) bool {
	voters := slices.DeleteFunc(slices.Clone(r.Members), func(m ListedMember) bool { return m.IsLearner || m.ID != id && !started(m) })
	return len(voters) > 2 && slices.ContainsFunc(voters, func(m ListedMember) bool { return m.ID == id })
}

// started reports whether a member has served clients.
func started(m ListedMember) bool { return len(m.ClientURLs) > 0 }
