package consensus

// Viewer is a Node that shows its state. The view adds the checks of Raft's invariants, the roles and logs in the
// explorer, the measurements of elections, and faults that are timed to elections.
type Viewer interface {
	// View returns the member's state in memory, whether or not that state is durable. The host calls View after
	// every other call, so View should be cheap. It must not change the Node or call the Host.
	View() View
}

// View is a member's state in the terms of Figure 2 of the Raft paper. Another protocol sets [Protocol.NotRaft], and
// reports its ballot or view number as the term.
type View struct {
	Role Role
	Term uint64
	// Commit is the highest index that the member knows to be committed.
	Commit uint64
	// The log holds the entries from SnapshotIndex+1 to LastIndex. Both are 0 in a new member.
	SnapshotIndex, LastIndex uint64
	// Entry returns an entry of that range. It may be nil if the range is empty.
	Entry func(index uint64) Entry
	// Vote is the member's vote in Term, or 0 if the member has not voted. The lab "raft" and [Protocol.Majorities]
	// need the vote; any other protocol may leave Vote 0.
	Vote ID
	// Leader is the leader that the member follows. It may be left 0.
	Leader ID
}

// Entry is an entry of the log.
type Entry struct {
	Term    uint64
	Command Command
}

// Role is a member's part in the protocol.
type Role uint8

// The roles. A member that collects pre-votes is a Follower.
const (
	Follower Role = iota
	Candidate
	Leader
)

func (r Role) String() string {
	switch r {
	case Leader:
		return "leader"
	case Candidate:
		return "candidate"
	}
	return "follower"
}
