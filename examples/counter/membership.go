package main

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport/tcp"
)

// An operation builds the change for the given member. listed is true if the configuration
// has a member with that ID.
type operation func(target raft.Member, listed bool) (raft.ConfigChange, error)

// add adds a learner. A new voter would count toward the quorum before it has the log.
func add(target raft.Member, listed bool) (raft.ConfigChange, error) {
	if listed {
		return raft.ConfigChange{}, fmt.Errorf("member %d exists; use a new ID", target.ID)
	}
	// Raft doesn't interpret addresses, and every member would fail to dial an invalid one.
	if tcp.CheckURL("http://"+target.Address) != nil {
		return raft.ConfigChange{}, fmt.Errorf("the address %q is invalid; use HOST:PORT", target.Address)
	}
	return raft.ConfigChange{Set: []raft.Member{target}}, nil
}

// promote makes a learner a voter. Raft refuses until the learner has caught up.
func promote(target raft.Member, listed bool) (raft.ConfigChange, error) {
	if !listed {
		return raft.ConfigChange{}, fmt.Errorf("member %d does not exist; add it first", target.ID)
	}
	return raft.ConfigChange{Set: []raft.Member{{ID: target.ID, Voter: true}}}, nil
}

// remove removes a member. A leader that removes itself steps down afterwards.
func remove(target raft.Member, _ bool) (raft.ConfigChange, error) {
	return raft.ConfigChange{Remove: []raft.NodeID{target.ID}}, nil
}

// changeEndpoint proposes a membership change. finishChange replies once it is complete.
func (m *member) changeEndpoint(op operation) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		id, err := strconv.ParseUint(r.PathValue("id"), 10, 64)
		if err != nil {
			http.Error(w, "the member ID is not a number; use the member's -id", http.StatusBadRequest)
			return
		}
		target := raft.Member{ID: raft.NodeID(id), Address: r.URL.Query().Get("address")}
		m.endpoint(func(reply chan<- result) {
			entry, err := m.proposeChange(op, target)
			m.await(entry, err, reply)
		})(w, r)
	}
}

func (m *member) proposeChange(op operation, target raft.Member) (raft.EntryID, error) {
	status := m.node.Status()
	if status.Role != raft.Leader { // a follower's configuration may be outdated
		return raft.EntryID{}, raft.ErrNotLeader
	}
	_, listed := status.Config.Config.Find(target.ID)
	change, err := op(target, listed)
	if err != nil {
		return raft.EntryID{}, fmt.Errorf("%w: %w", raft.ErrBadConfiguration, err)
	}
	return m.node.ProposeConfig(change)
}

// finishChange is called for each applied configuration. A change of voters takes two
// entries: the proposed joint configuration, and a final one that Raft appends.
func (m *member) finishChange(c raft.ConfigAt) {
	if reply, ok := m.proposals[c.At]; ok {
		m.changing = reply
		delete(m.proposals, c.At)
	}
	if m.changing != nil && !c.Config.Joint() {
		m.changing <- result{value: uint64(len(c.Config.Members))}
		m.changing = nil
	}
}

// members lists the members to connect to. A configuration takes effect when it is appended,
// but a leader that it removes must stay reachable until it is committed.
func (m *member) members() []raft.Member {
	status := m.node.Status()
	members := slices.Clone(status.Config.Config.Members)
	for _, old := range status.Committed.Config.Members {
		if _, listed := status.Config.Config.Find(old.ID); !listed {
			members = append(members, old)
		}
	}
	// A joining member relies on -members until its log has a configuration that lists it.
	_, joined := status.Config.Config.Find(m.id)
	for i, address := range m.addresses {
		id := raft.NodeID(i + 1)
		if k := slices.IndexFunc(members, func(p raft.Member) bool { return p.ID == id }); k < 0 && !joined {
			members = append(members, raft.Member{ID: id, Address: address})
		} else if k >= 0 && members[k].Address == "" {
			members[k].Address = address
		}
	}
	return members
}

// address returns a member's host:port, or "" if it is unknown.
func (m *member) address(id raft.NodeID) string {
	for _, p := range m.members() {
		if p.ID == id {
			return p.Address
		}
	}
	return ""
}

func (m *member) updatePeers() error {
	var peers []tcp.Peer
	for _, p := range m.members() {
		peers = append(peers, tcp.Peer{ID: p.ID, URLs: []string{"http://" + p.Address}, Learner: p.Learner()})
	}
	return m.peers.SetPeers(peers)
}
