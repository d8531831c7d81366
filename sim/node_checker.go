package sim

import "github.com/holdfast-db/holdfast/raft"

// nodeChecker checks one member, and holds the facts that those checks remember between events. Most of its methods
// are in check_*.go.
type nodeChecker struct {
	n *Node

	// Storage.
	shadow shadow
	disks  diskHistory
	// lostPower is set if the power has failed since a process last recovered the disk.
	lostPower bool
	// waitedWith lists the data files on the member's damaged disk while a starting process waits for its peers.
	waitedWith []string
	// waitedUnreadable is set once a process has waited for its peers after a disk error.
	waitedUnreadable bool
	setAside         []string // the data files that the member has set aside
	unhealed         int      // damaged places that the process has found but not yet repaired
	// cutFor is the last entry of the newest snapshot for which the log was compacted.
	cutFor raft.EntryID
	// unread identifies the snapshot that this process knows to be unreadable, until a new snapshot is written.
	unread raft.EntryID
	misled misled
	names  nameRecord
	// reacting is positive during the first changes to the disk after a failed change.
	reacting int

	// Raft.
	answered  [maxMembers + 1]answers // the member's latest responses to each peer
	cutIn     raft.Term               // the last term in which the member's log was truncated
	tailMax   raft.Index              // the most durable but uncommitted entries that the log has ever had
	aborted   bool                    // the core's last step aborted a leadership transfer
	witnesses []witness               // the peers that the process has reached
	// disowned is the epoch of the last process that learned from a peer that it has lost durable state.
	disowned uint64
	disowns  []raft.NodeID // the peers known to have lost durable state, after the core's last step
	// These fields serve checkJoiners. joiners is set if the configuration has learners that were added as voters.
	// joinerReady is the last tick at which this leader saw each of them not ready for promotion. joinersSeen is
	// the tick of the last check.
	joiners     bool
	joinerReady [maxMembers + 1]int64
	joinersSeen int64

	superUnread bool // the last process has failed to read a block of the superblock file

	// Requests and the state machine.
	ticks [3]int64 // tick events that each actor has received; a delayed group counts once
	// commonTicks advances only while both the core and the apply actor run. ticked marks the actors with a tick since then.
	commonTicks int64
	ticked      [3]bool
	ended       uint64        // the number of lease expiries that the process has requested
	open        []openRequest // requests that await a response, oldest first
	// divergedAt is when the process first learned that its state differs from the majority's, or 0. A fault
	// of the disk restarts this time.
	divergedAt int64
	// condemned is set once the process's core has taken that verdict.
	condemned bool
	// copied is the last entry of a state that came from a peer's snapshot and is not confirmed yet, or 0.
	copied raft.Index
}
