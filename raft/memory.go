package raft

// The memory for log entries stays bounded even if the disk, the network or the state machine
// stalls. Let U be Config.UncommittedBytesMax.
//
//   - Entries that are not yet both committed and durable must stay in memory. A leader refuses
//     proposals when these entries reach U bytes, and a follower stops appending when its
//     non-durable entries reach 2U.
//   - Applied entries are cached up to Config.TailBytesMax, for slightly lagging followers.
//   - Committed, durable entries that await the state machine are evicted when all entries in
//     memory exceed TailBytesMax + 2U. They are reloaded from disk when the state machine is ready
//     for them.
//
// A member whose state machine stalls can therefore keep acknowledging entries, and still counts
// toward the quorum.

// tailEntriesFactor determines the limit on the total number of entries in memory, applied or not: the limit
// is tailEntriesFactor × Config.TailEntriesMax. A byte limit alone is not enough, because each entry has an
// overhead beyond its payload.
const tailEntriesFactor = 4

// evictUnapplied evicts the oldest committed and durable entries, even if they are not yet applied,
// while the entries in memory exceed their limits.
func (n *Node) evictUnapplied() {
	n.log.tail.shrink(min(n.log.commit, n.writer.persisted),
		tailEntriesFactor*n.cfg.TailEntriesMax, n.cfg.TailBytesMax+2*n.cfg.UncommittedBytesMax)
}

// applyLoadBytes returns how many payload bytes to read from disk for a state machine that can accept `credit`
// bytes now. The result may be larger, because each read queues behind the log write in progress. If reads were
// much smaller than writes, the state machine would never catch up.
func (n *Node) applyLoadBytes(credit int) int { return max(credit, n.cfg.UncommittedBytesMax/2) }

// ProposalRoom returns the number of payload bytes that remain below Config.UncommittedBytesMax.
// Propose returns ErrOverloaded only when none remain, so one large batch can exceed the limit. To
// stay within the limit, the driver should hold back the commands that do not fit.
func (n *Node) ProposalRoom() int {
	if n.role != Leader || n.extRefusesCommands() {
		return 0
	}
	return max(n.cfg.UncommittedBytesMax-max(n.leaderState.uncommittedBytes, n.writer.waitingBytes), 0)
}

// EntryBytes returns the total payload size of the entries in memory, and the size of the largest
// payload. It scans the entries, and is meant for tests and invariant checks.
func (n *Node) EntryBytes() (total, largest int) {
	for i := range n.log.tail.entries {
		size := len(n.log.tail.entries[i].Data)
		total, largest = total+size, max(largest, size)
	}
	return total, largest
}
