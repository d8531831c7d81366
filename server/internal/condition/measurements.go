package condition

import "github.com/holdfast-db/holdfast/raft"

// ElectionPatience is the number of election timeouts for which a probe waits for a leader, or for the member's vote.
// That time is long enough for an election.
const ElectionPatience = 2

// behindMin is the number of committed but unapplied entries above which a member reports that it is catching up.
// The threshold is not 0 because under load some entries are always waiting to be applied.
const behindMin = 1000

// Measurements are the inputs of the conditions that no single event begins or ends. Those conditions are derived when a
// probe or a report asks for them.
type Measurements struct {
	Raft            *raft.Status
	Applied         uint64 // the index of the last applied entry
	RefusedSnapshot uint64 // the index of the last incoming snapshot that didn't fit on the disk
	MemoryFull      bool   // the verdict of package memguard on the store's current size
	NameWithheld    bool   // the member is new, and has published its client URLs, but not yet its name

	ElectionMS   int64 // the election timeout
	LeaderlessMS int64 // the time since the member last knew a leader
	WALWriteMS   int64 // the duration of the WAL write in progress
}

// Add returns the published conditions together with the conditions that follow from the measurements.
func (m Measurements) Add(published Set) Set {
	return published |
		If(m.LeaderlessMS > ElectionPatience*m.ElectionMS, ElectionOverdue) |
		If(IsJoining(m.Raft, m.Raft.ID, published) || m.NameWithheld, Joining) |
		If(!m.Raft.Votes(), NoVote) |
		If(m.Applied+behindMin < uint64(m.Raft.Commit), CatchingUp) |
		If(m.WALWriteMS >= m.ElectionMS, SlowDisk) |
		If(m.Applied < m.RefusedSnapshot, NoSpaceForSnapshot) |
		If(m.MemoryFull, MemoryFull)
}

// IsJoining reports whether member id is to be a voter, and the cluster can't rely on its vote yet. A founder votes even
// before an entry binds its disk.
func IsJoining(st *raft.Status, id raft.NodeID, published Set) bool {
	own, _ := st.Config.Config.Find(id)
	if committed, listed := st.Committed.Config.Find(own.ID); listed {
		own = committed
	}
	founding := own.Voter && own.Incarnation == 0
	return joins(&st.Config.Config, id) || !published.Has(NoLeader|Learner) && !founding && !st.Votes()
}

// joins reports whether a member's promotion to voter is incomplete. That includes the joint configuration, in which
// the new voter can't yet make up for a failed old voter.
func joins(config *raft.Configuration, id raft.NodeID) bool {
	m, listed := config.Find(id)
	return listed && (m.Joining || m.Voter && !m.OldVoter && config.Joint())
}
