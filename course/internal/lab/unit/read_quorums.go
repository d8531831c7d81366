package unit

import (
	"cmp"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// readClusters adds a leader that is no longer a voter, which leads until that configuration is committed.
var readClusters = append(slices.Clone(awkwardClusters), slices.Concat([]raft.Member{{ID: 1}}, voters(4)[1:]))

// leaderOf returns a leader that has committed its no-op entry. A configuration that is joint, or in which member 1 is not
// a voter, lasts only until it is committed, so the leader reaches that configuration with a membership change.
func leaderOf(members []raft.Member) *member {
	isJoint := slices.ContainsFunc(members, outgoing)
	if !isJoint && members[0].Voter {
		return setup{members: members}.establishedLeader()
	}
	var before []raft.Member
	for _, m := range members {
		before = append(before, raft.Member{ID: m.ID, Voter: m.OldVoter || !isJoint})
	}
	m := setup{members: before}.establishedLeader()
	change, err := m.ProposeConfig(raft.ConfigChange{Set: members})
	must(err)
	m.drain()
	if !isJoint {
		for _, peer := range members[1:] {
			m.acknowledgement(peer.ID, change.Index)
		}
	}
	return m
}

// othersCanElect reports whether the members outside a set can elect a leader. During an uncommitted change, those
// members may still have the outgoing configuration. Half of the voters are not a quorum, but leave too few others.
func othersCanElect(members []raft.Member, in func(raft.NodeID) bool) bool {
	side := incoming
	if slices.ContainsFunc(members, outgoing) {
		side = outgoing
	}
	agree, all := count(members, side, in)
	return 2*(all-agree) > all
}

// judgeRead stops the case if a read was confirmed unsafely. Otherwise it returns the harm of a wrong decision, or "".
// in selects the members that the leader has heard from, and situation says how.
func judgeRead(confirmed bool, members []raft.Member, in func(raft.NodeID) bool, situation string) (harm string) {
	heard := describeSet(members, in)
	switch quorum := isQuorum(members, in); {
	case confirmed && !quorum:
		forbid(othersCanElect(members, in), "a leader confirmed a read %s only %s"+staleRead, situation, heard)
		return "a leader confirmed a read " + situation + " only " + heard + ", so a leader without a quorum keeps serving reads"
	case quorum && !confirmed:
		return "a leader did not confirm a read " + situation + " " + heard + ", so the client waits for no reason"
	}
	return ""
}

func roundQuorums() {
	var harm string
	for _, members := range readClusters {
		for _, peers := range peerSets(len(members)) {
			m := leaderOf(members)
			m.ownRead()
			started := m.drain()
			confirmed := len(started.confirmed())+len(m.respond(started.round(), peers...).confirmed()) > 0
			harm = cmp.Or(harm, judgeRead(confirmed, members, selfAnd(peers...), "after its round had reached"))
		}
	}
	require(harm == "", "%s", harm)
}

// shortcutQuorums also sends a request from a member that the configuration does not list.
func shortcutQuorums() {
	var harm string
	for _, members := range readClusters {
		for from := raft.NodeID(2); int(from) <= len(members)+1; from++ {
			situation := "on arrival, when the leader and the sender were"
			if int(from) > len(members) {
				situation = "of a removed member " + situation
			}
			m := leaderOf(members)
			m.read(from, 1)
			harm = cmp.Or(harm, judgeRead(len(m.drain().confirmed()) > 0, members, selfAnd(from), situation))
		}
	}
	require(harm == "", "%s", harm)
}
