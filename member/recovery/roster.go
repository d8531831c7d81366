package recovery

import (
	"slices"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
)

// Roster is a member's description of its cluster: the cluster ID, the member list, and a summary of the sender's
// log.
type Roster struct {
	Cluster uint64
	Members []ListedMember
	History *History // nil if the sender has sent none, as etcd does
}

// ListedMember is one member of a [Roster]. Its JSON encoding matches etcd's.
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

// relate compares the history of the peer that sent r with this member's history. The arguments describe this member.
// A peer with a different cluster ID is Foreign.
func (r *Roster) relate(cluster uint64, own *History) Relation {
	if r.Cluster != cluster {
		return Foreign
	}
	return Relate(own, r.History)
}

// listsVoter reports whether r lists the given member as a voter, along with at least two other voters that have
// served clients. Requiring two others ensures that a single peer on a stale disk can't make the member stop serving.
// After a recovery, former voters count while they are still catching up.
func (r *Roster) listsVoter(id uint64) bool {
	voters := slices.DeleteFunc(slices.Clone(r.Members), func(m ListedMember) bool { return m.IsLearner || m.ID != id && !started(m) })
	return len(voters) > 2 && slices.ContainsFunc(voters, func(m ListedMember) bool { return m.ID == id })
}

// started reports whether m has published its client URLs, which a member does before it first serves clients. A new
// voter publishes its name later, so a missing name doesn't show that m has never run.
func started(m ListedMember) bool { return len(m.ClientURLs) > 0 }
