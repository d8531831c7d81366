// Package shortraft is Raft, written to be read. Section numbers refer to Ongaro and Ousterhout, "In Search of an
// Understandable Consensus Algorithm (Extended Version)", and "thesis" to Ongaro's dissertation.
//
// raft.go is Figure 2 of the paper, with the figure's names, and needs no other file. snapshot.go adds log compaction
// (§7), and read.go adds linearizable reads (§8). The server uses package raft instead.
//
// The paper assumes remote procedure calls and a disk that blocks. Here nothing blocks, which has two consequences.
// A reply is a message of its own, so the reply must say which entries it acknowledges. A write becomes durable
// later, so a message that depends on the write must wait for the sync.
package shortraft

import (
	"slices"

	"github.com/holdfast-db/holdfast/sim/consensus"
)

// Figure2 is Raft without snapshots. Its reads go through the log.
var Figure2 = consensus.Protocol{Name: "figure-2", New: func() consensus.Node { return new(Node) }}

// State

// Node is one member of a cluster. The zero value is ready for Start.
type Node struct {
	// A candidate needs ElectionQuorum votes, and an entry needs ReplicationQuorum copies. Start sets both to a
	// majority, so every leader has a voter that stores any given committed entry.
	ElectionQuorum, ReplicationQuorum int

	host   consensus.Host
	config consensus.Config
	peers  []consensus.ID // the other members

	// Persistent state. Every change is also written to the disk.
	currentTerm uint64
	votedFor    consensus.ID      // 0 if the member has not voted in currentTerm
	log         []consensus.Entry // log[i] has the index base+i; log[0] is a placeholder that has only a term
	base        uint64            // 0, unless snapshot.go has discarded the entries up to this index

	// Volatile state.
	role        consensus.Role
	commitIndex uint64 // the highest index that is known to be committed
	lastApplied uint64 // the highest index that the state machine has received
	timer       int    // the ticks until a leader's next heartbeat, or another member's next election

	// Volatile state of a candidate: the members that have voted for it.
	votes map[consensus.ID]bool

	// Volatile state of a leader, for each member.
	nextIndex  map[consensus.ID]uint64 // the next entry to send, which is a guess
	matchIndex map[consensus.ID]uint64 // the last entry that is known to be on the member's disk

	written, synced uint64        // the numbers of the last write, and of the last durable write
	held            []heldMessage // the messages that wait for a sync, oldest first
}

// Messages

type requestVote struct {
	Term                      uint64
	LastLogIndex, LastLogTerm uint64
}

type requestVoteReply struct {
	Term        uint64
	VoteGranted bool
}

type appendEntries struct {
	Term                      uint64
	PrevLogIndex, PrevLogTerm uint64 // the entry that precedes Entries
	Entries                   []consensus.Entry
	LeaderCommit              uint64
}

type appendEntriesReply struct {
	Term       uint64
	Success    bool
	MatchIndex uint64 // after a success: the two logs are equal up to this index
	RetryIndex uint64 // after a failure: the leader should send the entries from this index on
}

// Rules for all members

// Start recovers the persistent state. Every member starts as a follower.
func (n *Node) Start(host consensus.Host, config consensus.Config, records []any) {
	n.host, n.config = host, config
	for _, id := range config.Members {
		if id != config.ID {
			n.peers = append(n.peers, id)
		}
	}
	majority := len(config.Members)/2 + 1
	n.ElectionQuorum, n.ReplicationQuorum = majority, majority
	n.log = make([]consensus.Entry, 1)
	n.replay(records)
	n.resetElectionTimer()
}

// Tick advances the timer. When the timer expires, a leader sends heartbeats, and any other member campaigns.
func (n *Node) Tick() {
	n.timer--
	if n.timer > 0 {
		return
	}
	if n.role == consensus.Leader {
		n.broadcastEntries()
	} else {
		n.Campaign()
	}
}

// Receive handles a message, which may be late or a duplicate.
func (n *Node) Receive(from consensus.ID, message any) {
	switch m := message.(type) {
	case requestVote:
		n.observeTerm(m.Term)
		n.onRequestVote(from, m)
	case requestVoteReply:
		n.observeTerm(m.Term)
		n.onRequestVoteReply(from, m)
	case appendEntries:
		n.observeTerm(m.Term)
		n.onAppendEntries(from, m)
	case appendEntriesReply:
		n.observeTerm(m.Term)
		n.onAppendEntriesReply(from, m)
	}
}

// observeTerm makes the member a follower if the term is newer than its own (§5.1).
func (n *Node) observeTerm(term uint64) {
	if term <= n.currentTerm {
		return
	}
	// Only a leader needs a new election timer. If every newer term restarted the timer, a candidate that can't
	// win could keep the other members from ever campaigning.
	if n.role == consensus.Leader {
		n.resetElectionTimer()
	}
	n.role = consensus.Follower
	n.storeVote(term, 0)
}

// commit raises the commit index, and applies the newly committed entries in order (§5.3).
func (n *Node) commit(index uint64) {
	n.commitIndex = max(n.commitIndex, index)
	for n.lastApplied < n.commitIndex {
		n.lastApplied++
		n.host.Apply(n.lastApplied, n.entry(n.lastApplied).Command)
	}
}

// Leader election (§5.2)

// resetElectionTimer chooses a random timeout, so that one member usually campaigns well before the others.
func (n *Node) resetElectionTimer() {
	n.timer = n.config.ElectionTicks + n.host.Rand().IntN(n.config.ElectionSpreadTicks)
}

// Campaign starts an election in a new term, unless the member is the leader.
func (n *Node) Campaign() {
	if n.role == consensus.Leader {
		return
	}
	n.role = consensus.Candidate
	n.votes = map[consensus.ID]bool{}
	n.storeVote(n.currentTerm+1, n.config.ID)
	n.resetElectionTimer()
	// The candidate's own vote is a message too, so that vote counts only once it is durable.
	n.sendAfterSync(n.config.ID, requestVoteReply{Term: n.currentTerm, VoteGranted: true})
	for _, peer := range n.peers {
		n.sendAfterSync(peer, requestVote{Term: n.currentTerm, LastLogIndex: n.lastIndex(), LastLogTerm: n.lastTerm()})
	}
}

func (n *Node) onRequestVote(candidate consensus.ID, m requestVote) {
	// One vote per term allows at most one leader per term.
	canVote := n.votedFor == 0 || n.votedFor == candidate
	// A candidate with a less up-to-date log might lack a committed entry (§5.4.1).
	upToDate := m.LastLogTerm > n.lastTerm() || m.LastLogTerm == n.lastTerm() && m.LastLogIndex >= n.lastIndex()

	granted := m.Term == n.currentTerm && canVote && upToDate
	if granted {
		n.storeVote(n.currentTerm, candidate)
		n.resetElectionTimer()
	}
	n.sendAfterSync(candidate, requestVoteReply{Term: n.currentTerm, VoteGranted: granted})
}

func (n *Node) onRequestVoteReply(voter consensus.ID, m requestVoteReply) {
	if n.role != consensus.Candidate || m.Term != n.currentTerm || !m.VoteGranted {
		return
	}
	n.votes[voter] = true
	if len(n.votes) >= n.ElectionQuorum {
		n.becomeLeader()
	}
}

func (n *Node) becomeLeader() {
	n.role = consensus.Leader
	n.nextIndex = map[consensus.ID]uint64{}
	n.matchIndex = map[consensus.ID]uint64{}
	for _, id := range n.config.Members {
		n.nextIndex[id] = n.lastIndex() + 1
	}
	// Entries of earlier terms are committed only together with an entry of this term. With a no-op, those
	// entries need not wait for a client's next request (§8).
	n.Propose(consensus.NoOp)
}

// Log replication (§5.3)

// maxEntries limits the size of a message.
const maxEntries = 64

// Propose appends a command to the leader's log, and sends the new entry to the followers.
func (n *Node) Propose(command consensus.Command) bool {
	if n.role != consensus.Leader {
		return false
	}
	n.storeEntries(n.lastIndex()+1, []consensus.Entry{{Term: n.currentTerm, Command: command}})
	// The leader acknowledges its own copy as a follower does, so all disks sync in parallel (thesis §10.2.1).
	n.acknowledge(n.config.ID, n.lastIndex())
	n.broadcastEntries()
	return true
}

func (n *Node) broadcastEntries() {
	n.timer = n.config.HeartbeatTicks
	for _, peer := range n.peers {
		n.sendEntries(peer)
	}
}

// sendEntries sends a follower its next entries. A message without entries is a heartbeat.
func (n *Node) sendEntries(follower consensus.ID) {
	prev := max(n.nextIndex[follower]-1, n.base)
	last := min(prev+maxEntries, n.lastIndex())
	n.host.Send(follower, appendEntries{
		Term:         n.currentTerm,
		PrevLogIndex: prev,
		PrevLogTerm:  n.entry(prev).Term,
		Entries:      n.log[prev+1-n.base : last+1-n.base],
		LeaderCommit: n.commitIndex,
	})
	// The leader doesn't wait for the reply. If this message is lost, the follower rejects the next message.
	n.nextIndex[follower] = last + 1
}

// onAppendEntries has the five steps of Figure 2.
func (n *Node) onAppendEntries(leader consensus.ID, m appendEntries) {
	// 1. Reject a deposed leader.
	if !n.follow(leader, m.Term) {
		return
	}
	// 2. Require the preceding entry. Two logs that share an entry are equal up to that entry.
	if !n.hasEntry(m.PrevLogIndex, m.PrevLogTerm) {
		n.sendAfterSync(leader, appendEntriesReply{Term: n.currentTerm, RetryIndex: n.retryIndex(m.PrevLogIndex)})
		return
	}
	// 3, 4. Replace the log from the first entry that conflicts or is missing. A late message has no such entry,
	// and must not remove the entries that the member has acknowledged since.
	for i, entry := range m.Entries {
		if index := m.PrevLogIndex + 1 + uint64(i); !n.hasEntry(index, entry.Term) {
			n.storeEntries(index, m.Entries[i:])
			break
		}
	}
	// 5. Commit no further than this message reaches. Later entries may still differ from the leader's.
	lastNew := m.PrevLogIndex + uint64(len(m.Entries))
	n.commit(min(m.LeaderCommit, lastNew))
	n.acknowledge(leader, lastNew)
}

// follow accepts the leader of the current term, and reports true. An earlier leader is sent the current term.
func (n *Node) follow(leader consensus.ID, term uint64) bool {
	if term < n.currentTerm {
		n.sendAfterSync(leader, appendEntriesReply{Term: n.currentTerm})
		return false
	}
	n.role = consensus.Follower
	n.resetElectionTimer()
	return true
}

func (n *Node) acknowledge(leader consensus.ID, index uint64) {
	n.sendAfterSync(leader, appendEntriesReply{Term: n.currentTerm, Success: true, MatchIndex: index})
}

// retryIndex lets the leader skip all missing entries, or a whole conflicting term, in one round trip (end of §5.3).
func (n *Node) retryIndex(rejected uint64) uint64 {
	if rejected > n.lastIndex() {
		return n.lastIndex() + 1
	}
	index := rejected
	for index > n.commitIndex+1 && n.entry(index-1).Term == n.entry(rejected).Term {
		index--
	}
	return index
}

func (n *Node) onAppendEntriesReply(from consensus.ID, m appendEntriesReply) {
	if n.role != consensus.Leader || m.Term != n.currentTerm {
		return
	}
	if m.Success {
		n.matchIndex[from] = max(n.matchIndex[from], m.MatchIndex)
		n.advanceCommitIndex()
	} else {
		n.nextIndex[from] = min(n.nextIndex[from], m.RetryIndex)
	}
	// Replies arrive in any order, but an acknowledged entry never has to be sent again.
	n.nextIndex[from] = max(n.nextIndex[from], n.matchIndex[from]+1)
	if from != n.config.ID && n.nextIndex[from] <= n.lastIndex() {
		n.sendEntries(from)
	}
}

// advanceCommitIndex commits the last entry that a quorum stores, if that entry is of the current term. An entry of
// an earlier term can be overwritten even though a majority stores it (§5.4.2, Figure 8).
func (n *Node) advanceCommitIndex() {
	index := n.reachedByQuorum(n.matchIndex)
	if index > n.commitIndex && n.entry(index).Term == n.currentTerm {
		n.commit(index)
	}
}

// reachedByQuorum returns the highest value that at least ReplicationQuorum members have reached.
func (n *Node) reachedByQuorum(progress map[consensus.ID]uint64) uint64 {
	values := make([]uint64, len(n.config.Members))
	for i, id := range n.config.Members {
		values[i] = progress[id]
	}
	slices.Sort(values)
	return values[len(values)-n.ReplicationQuorum]
}

// The log

func (n *Node) entry(index uint64) consensus.Entry { return n.log[index-n.base] }
func (n *Node) lastIndex() uint64                  { return n.base + uint64(len(n.log)) - 1 }
func (n *Node) lastTerm() uint64                   { return n.entry(n.lastIndex()).Term }

// hasEntry reports whether the member has an entry of its leader's log. A discarded entry was committed, so that
// entry equals the leader's.
func (n *Node) hasEntry(index, term uint64) bool {
	return index < n.base || index <= n.lastIndex() && n.entry(index).Term == term
}

// Persistence: "updated on stable storage before responding to RPCs"

// voteRecord replaces the term and the vote.
type voteRecord struct {
	Term     uint64
	VotedFor consensus.ID
}

// entriesRecord replaces the log from Index on.
type entriesRecord struct {
	Index   uint64
	Entries []consensus.Entry
}

func (n *Node) storeVote(term uint64, votedFor consensus.ID) {
	n.currentTerm, n.votedFor = term, votedFor
	n.written = n.host.Write(voteRecord{term, votedFor})
}

func (n *Node) storeEntries(index uint64, entries []consensus.Entry) {
	n.log = append(n.log[:index-n.base], entries...)
	n.written = n.host.Write(entriesRecord{index, entries})
}

// replay repeats the changes that reached the disk before a crash.
func (n *Node) replay(records []any) {
	for _, record := range records {
		switch r := record.(type) {
		case voteRecord:
			n.currentTerm, n.votedFor = r.Term, r.VotedFor
		case entriesRecord:
			n.log = append(n.log[:r.Index-n.base], r.Entries...)
		}
	}
}

type heldMessage struct {
	write   uint64 // the write that must be durable first
	to      consensus.ID
	message any
}

// sendAfterSync sends a message once all writes so far are durable, so that no crash can undo a vote or an
// acknowledgement. The reply to a duplicate request waits too: the original's write may still be in progress.
func (n *Node) sendAfterSync(to consensus.ID, message any) {
	if n.synced == n.written {
		n.host.Send(to, message)
	} else {
		n.held = append(n.held, heldMessage{n.written, to, message})
	}
}

// Synced sends the messages that have waited for this write or an earlier write.
func (n *Node) Synced(write uint64) {
	n.synced = write
	for len(n.held) > 0 && n.held[0].write <= write {
		n.host.Send(n.held[0].to, n.held[0].message)
		n.held = n.held[1:]
	}
}

// View shows the state to the simulator, which checks the properties of Figure 3 after every step.
func (n *Node) View() consensus.View {
	return consensus.View{
		Role: n.role, Term: n.currentTerm, Vote: n.votedFor, Commit: n.commitIndex,
		SnapshotIndex: n.base, LastIndex: n.lastIndex(), Entry: n.entry,
	}
}
