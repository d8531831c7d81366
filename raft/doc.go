// Package raft implements the Raft consensus algorithm as a deterministic state
// machine, with pre-vote, joint consensus, learners, leadership transfer,
// pipelined replication and ReadIndex reads.
//
// A [Node] has no goroutine, clock, disk or network. The caller, called the
// driver, feeds it inputs (a tick, a message, a proposal, a completed write) and
// then calls [Node.Output] for the resulting work: state to persist, messages to
// send, entries to apply and older entries to load. The same inputs and random
// seed produce the same outputs, so the server and the simulator run the same code
// and every simulated failure can be replayed. [DefaultConfig] returns a working
// configuration, and docs/reference/library.md lists the duties of a driver.
//
// The sections from "Leader election" to "Differences from the paper" describe the
// algorithm of the Raft paper and thesis. The sections titled "Extension" describe
// Holdfast's own additions.
//
// # Reading the code beside the paper
//
// To skip the extensions, skip the files, calls and embedded structs whose names begin
// with ext, and the fields and constants after the comment "Extensions:". Where the code
// uses the result of such a call, read the result as false, ReasonNone or nil, or as the
// argument of the same type: n.extVetoesVote(m, why) is why. Two more things never
// change a server's decisions. Node.event only reports to the driver, and the flags
// in Node.omitted are false outside the simulator.
//
// The state of the paper's Figure 2 has these names:
//
//	currentTerm, votedFor   Node.term, Node.vote
//	log[], commitIndex      Node.log, Node.log.commit
//	lastApplied             Node.applier.applied
//	nextIndex, matchIndex   progress.next, progress.match
//
// Start with types.go, message.go and api.go (vocabulary), then node.go and dispatch.go
// (message dispatch). An election runs through election.go and vote.go. A commit runs
// through replicate.go, append.go, progress.go, commit.go and quorum.go. Both wait for
// the disk in persist.go. invariants.go states what holds between any two calls.
// testdata/scripts/election.txt and replicate.txt show the messages of an election
// and of a write; docs/lab/tour.md follows both through the code.
//
// # A minimal driver
//
// Most methods of [Node] serve extensions or diagnostics. After [New], a driver for a
// cluster with fixed membership needs only these:
//
//	Tick       at a fixed interval
//	Receive    for each message from a peer
//	Propose    on the leader, for new commands
//	HasReady   after any input, to check for work
//	Output     to fetch that work
//	Persisted  when Output.Persist is durable and its After messages are sent
//	Applied    when the state machine has applied Output.Apply
//	Loaded     with the entries that Output.Load requested
//
// Linearizable reads add [Node.ReadIndex]. Snapshots add [Node.ConfigurationAt],
// [Node.Compact] and [Node.SnapshotSent]. Membership changes add [Node.ProposeConfig].
// example_test.go has such a driver. One setting of an extension is required even
// there: Config.Incarnation, a number other than 0 that identifies the member's disk.
//
// # Guarantees
//
// The safety properties of the Raft paper's Figure 3:
//
//   - Election Safety: at most one leader is elected in a term.
//   - Leader Append-Only: a leader never overwrites or deletes entries in its log.
//   - Log Matching: two logs that contain the same [EntryID] are identical up to it.
//   - Leader Completeness: a committed entry is in the log of every later leader.
//   - State Machine Safety: no two members apply different entries at one index.
//
// In addition:
//
//   - A committed entry is durable on a quorum.
//   - Reads are linearizable: a read's index is at least the commit index at the
//     time the read began, even if messages are delayed or duplicated.
//   - With the extensions, a member that has lost its disk neither votes nor counts
//     toward a quorum under its old identity.
//   - A majority whose members all reach each other in both directions elects a
//     leader, usually within a few election timeouts, even while other links are
//     asymmetric or lossy. This needs PreVote and CheckQuorum, which are the default.
//
// A majority that is connected only through one member is not enough. If that
// member's log is behind the others' logs, the others refuse it their votes
// (§5.4.1) and cannot reach a quorum themselves, so there is no leader until a link
// returns. docs/lab/experiments.md shows this "constrained election". Package transport/tcp
// avoids it by relaying connections through that member.
//
// The package assumes that a disk retains acknowledged writes, and that messages
// may be lost, delayed, duplicated and reordered, but not forged. Liveness also
// requires clocks that advance at similar rates; safety does not.
//
// # Example
//
// Member n1 leads term 2 in a cluster of three. A client's command becomes entry
// 5@2, that is, index 5 in term 2:
//
//	n1  Propose("put k v")               → EntryID 5@2
//	n1  Output: Send    n1@2 → n2 AppendEntries prev=4@2 [5@2] commit=4
//	                    n1@2 → n3 AppendEntries prev=4@2 [5@2] commit=4
//	            Persist write 9: [5@2]               in parallel with replication
//	n2  Receive → Output: Persist write 7: [5@2]
//	                      After   n2@2 → n1 AppendEntriesReply match=5
//	n2  Persisted(7)                                 the driver has sent the reply
//	n1  Receive(reply)                               durable on n2 only
//	n1  Persisted(9)                                 durable on two of three
//	n1  Output: Apply [5@2]; Send AppendEntries prev=5@2 [] commit=5 to n2 and n3
//
// testdata/scripts has a scripted test with such a trace for each protocol rule;
// script_test.go defines the script commands.
//
// # Leader election (election.go, vote.go)
//
// A follower that hears from no leader for a randomized election timeout starts a
// pre-vote (thesis §9.6). A pre-vote changes no term, so a partitioned member
// cannot disrupt the leader when it reconnects. With a majority of pre-votes the
// member becomes a candidate, increments its term and requests votes. A member
// votes once per term, and only for a log at least as up to date as its own
// (§5.4.1). Term and vote are durable before a vote is requested, granted or
// counted, including the candidate's own vote.
//
// A voter with a live leader rejects pre-votes and votes without raising its term
// (thesis §4.2.3), except during a leadership transfer. In turn, a leader that
// does not hear from a quorum for an election timeout steps down (CheckQuorum,
// thesis §6.2); otherwise its heartbeats could block elections indefinitely
// (openraft #2080). A sender with a stale term is told the current term rather
// than ignored (etcd #8243, #8501).
//
// # Log replication (replicate.go, append.go, progress.go, commit.go)
//
// The leader tracks each follower in one of three states: Probe (searching for the
// last matching entry), Replicate (pipelining, with flow control by messages and
// bytes in flight) and SnapshotTransfer. A follower that rejects AppendEntries
// returns a hint: its last entry whose term is at most that of the rejected
// entry. The leader applies the same rule to the hint, so each probe skips a whole
// term in either log. replicate_figure_7.txt repairs the six divergent logs of the
// paper's Figure 7 this way.
//
// An entry is committed when it is durable on a quorum and belongs to the leader's
// current term (§5.4.2). The leader's own copy counts only once it is durable.
// Each leader first appends a no-op entry, which commits the entries of earlier
// terms.
//
// # Persistence (persist.go)
//
// The driver keeps one write in flight. Whatever arrives meanwhile forms the next
// write, which is group commit without a timer. The driver acknowledges a write by
// its sequence number, not by a log index:
//
//	write 3: [2@1 3@1]  in flight
//	a new leader replaces 2@1 and 3@1 with 2@2 in memory
//	Persisted(3)        → nothing above index 1 is durable
//	write 4: truncate at 2, then [2@2]
//	Persisted(4)        → 2@2 is durable
//
// An acknowledgement of "index 2" would have marked 2@2 durable too early. A change
// of only the commit index is written at most once per heartbeat interval and
// needs no sync (Persist.MustSync is false), because a member can relearn it from
// the leader.
//
// A committed entry may be applied before it is durable locally, since a quorum
// has it. A snapshot must therefore not extend past Status.Persisted; otherwise
// [Node.Compact] panics.
//
// # The log in memory (entry_log.go, terms.go, tail.go, memory.go)
//
// A Node keeps the term of every entry, but the data of only a bounded tail.
// Entries that are not yet both committed and durable are never evicted. When a
// lagging follower or the state machine needs older entries, Output.Load requests
// them from the driver, which responds with [Node.Loaded]. A follower that needs
// compacted entries gets a snapshot.
//
// # Linearizable reads (read.go, heartbeat.go)
//
// Reads use ReadIndex (thesis §6.4) and append no entry. The leader records its
// commit index, confirms its leadership with a round of heartbeats, and returns
// the index. Pending reads share a round. Rounds are numbered within a term, and a
// heartbeat response confirms only its own round and earlier ones. The leader asks
// only a quorum of responsive members, and asks all members if those are late. It
// serves no read until it has committed an entry in its term.
//
// Followers and learners forward reads to the leader; a voter's request counts as
// that voter's confirmation. A leader change fails all pending reads, and each
// retry has a new ID, so a delayed response cannot match it (etcd #20418).
//
// # Membership changes (configuration.go, membership.go)
//
// A change of voters uses joint consensus (§6): the old and the new configuration
// must each reach a majority. Once the joint configuration is committed, whichever
// member is leader appends the final configuration. A change that leaves the voters
// unchanged, such as a new learner, takes a single entry. Only one change may be in
// progress, and none may start before the leader has committed an entry in its
// term (the bug that Ongaro reported in 2015; see config_bug_2015.txt).
//
// A configuration takes effect when it is appended, and is rolled back if its
// entry is truncated. A member therefore never acts on a configuration older than
// one that it knows to be committed (compare etcd #7280).
//
// # Differences from the paper
//
// From the thesis, the package adopts PreVote (§9.6), CheckQuorum (§6.2), the refusal of
// votes while a leader is live (§4.2.3), leadership transfer (§3.10), ReadIndex (§6.4),
// pipelining (§10.2.2) and the leader's parallel disk write (§10.2.1). Apart from these
// and the extensions below, it differs from the paper as follows.
//
// Elections:
//
//   - A candidate or pre-candidate becomes a follower as soon as so many voters have
//     refused that it cannot win. Its election timer keeps running. In the paper, the
//     member remains a candidate until the timer expires.
//   - A member that knows the leader of its term refuses other candidates of that term,
//     even if it has not voted.
//   - A candidate counts its own vote only once the vote is durable.
//
// Replication:
//
//   - Heartbeats are separate messages, not empty AppendEntries. They carry the
//     read round, their responses do not wait for entries to be synced, and their
//     commit index is capped at the follower's match index. A follower uses that
//     index only if its log ends in the leader's term.
//   - Messages are one-way, not RPCs, so an acknowledgement names its match index and a
//     rejection names the rejected entry. Responses that depend on a write are returned
//     with it (Persist.After), and the driver sends them when the write is durable.
//   - A rejection's hint is the follower's last entry that may match, not the first
//     index of the conflicting term (§5.3).
//   - The commit index is persisted, lazily. In the paper it restarts at 0.
//   - A follower drops AppendEntries, and a leader refuses proposals, while too much
//     data waits for the disk or for a quorum (memory.go).
//   - The driver transfers snapshot files. The Node sees only their metadata:
//     Output.SendSnapshot before the transfer, InstallSnapshot after it.
//
// Reads:
//
//   - A read round goes to a quorum only, and the response to a later heartbeat may
//     confirm an earlier round.
//   - A follower's ReadIndex request counts as its confirmation of the leader.
//
// Membership:
//
//   - Learners may remain learners indefinitely, and a learner is promoted only if it
//     has 90% of the leader's log. A change that leaves the voters unchanged needs no
//     joint configuration.
//   - A leader starts no change before it has committed an entry in its term.
//   - A removed member keeps receiving the log until it knows that its removal is
//     committed, or for two election timeouts. Otherwise it could never learn that
//     it was removed.
//   - A leader that removes itself tells the most up-to-date voter to campaign
//     immediately; in thesis §4.2.2 the cluster waits for an election timeout.
//   - A member whose removal is appended but not committed may campaign (thesis
//     §4.2.2). Some changes in a two-voter cluster cannot complete otherwise.
//
// # Extensions (extensions.go, ext_state.go, ext_message.go)
//
// The paper's files reach the extensions only through the hooks in extensions.go.
// ext_state.go has the extensions' state, and ext_message.go their additions to messages.
//
// # Extension: faster failover (ext_succession.go, ext_suspicion.go)
//
// [Node.PeerClosed] skips the election timeout when the leader's process is known
// to have exited. The voters then campaign in turn, the first
// immediately. A voter that rejected a pre-vote before it noticed the exit grants
// the pre-vote afterwards. A voter whose log is ahead of the candidate's campaigns
// without waiting for its turn.
//
// With Config.SuspectTicks, followers act in the same way if the leader is silent for
// much longer than it has recently been. PreVote requires a quorum of such followers,
// so a leader that a quorum hears stays.
//
// After startup, [Node.ShortenFirstWait] shortens the first election timeout.
//
// # Extension: priorities (ext_priority.go)
//
// Successors are ordered by Config.Priority, and then a much longer election timeout
// comes last. The order decides the turns after a leader's exit, the first timeouts
// after a leader's silence, and the target of a transfer that names none. A leader
// transfers leadership to a voter with a higher priority once that voter has been
// healthy for a while. The wait doubles if that voter keeps losing leadership, because
// some faults show only while a member leads. The same wait protects a transfer that an
// operator or a sick disk has caused, so no message says why a transfer happened.
//
// No vote depends on the order, because the least preferred member may have the only log
// that can win. Priorities are not in the configuration, because a priority describes a
// machine, as its timeouts do.
//
// # Extension: slow, hung and full disks (ext_slow_disk.go, ext_stalled_disk.go, ext_full_disk_vote.go, ext_disk_space.go, ext_skip.go, ext_catch_up.go)
//
// A disk sync may take longer than the election timeout. A member that is still
// persisting its term or vote neither campaigns nor grants pre-votes, and a vote
// that arrives after the candidate's timeout still counts.
//
// While a write hangs ([Node.SetStalled]), a follower sends the leader unsynced
// responses. They count toward no quorum, but keep entries and read indexes coming, so
// that the follower can serve its clients from memory.
//
// While a full disk blocks the log, the driver can persist the term and vote
// separately ([Node.PendingVote]), so that the member can still vote. Followers report a
// nearly full disk to the leader, which lets the driver transfer leadership to a
// member with free space. The leader tells such a follower whether a quorum has space.
//
// A member whose disk has no room for the entries that it has applied can store a snapshot
// in their place: its own ([Node.SkipTo]), or the leader's ([Node.OfferSnapshot]). A follower
// can tell whether commits proceed without its disk ([Node.CatchingUp]).
//
// # Extension: fewer messages and waits (ext_lazy_commit.go, ext_read_pipeline.go, ext_confirmation.go, ext_idle.go)
//
// A follower without waiting clients can ask to learn the commit index with the next
// entries or tick, which saves messages ([Node.SetLazyCommit]). [Node.IdleTicks] lets
// an idle driver sleep.
//
// While read rounds take two ticks or more, the leader starts up to one per tick, without
// waiting for the rounds in flight. Any request of a follower that carries a
// [Confirmation] confirms the leader, as a ReadIndex request does.
//
// # Extension: detecting wiped disks (ext_incarnation.go)
//
// An incarnation is a random number that identifies a member's disk, chosen at the
// first start. The leader binds each member to its incarnation in a configuration
// entry; until then, the first incarnation seen counts. Votes, acknowledgements
// and read confirmations from any other incarnation are ignored, and its requests
// are rejected. There are two exceptions, both because the sender may have a newer
// configuration than the receiver: messages that only a leader sends, and vote
// requests from a candidate whose log is ahead. To rebind a voter, demote it to
// learner, bind the new incarnation, and promote it. The leader refuses that promotion
// until the learner has the entry that binds the new incarnation.
//
// # Extension: detecting rolled-back disks (ext_rollback.go)
//
// An incarnation reveals a wiped disk, but not a disk restored from an older copy.
// Messages therefore carry the sender's [Epoch]: a boot counter, a nonce for that
// boot, and the durable term and last index found at boot. Each member persists a
// [HighWaterMark] for every peer: the peer's latest Epoch and the highest term and index
// that the peer has acknowledged or, as leader, reported durable.
//
// A later Epoch that starts below the mark, or two epochs with the same boot counter,
// prove a rollback. From then on no vote or acknowledgement of that incarnation
// counts, including earlier acknowledgements. A Disown message informs the member,
// which halts and asks its driver to shut it down. A message from an earlier Epoch
// is also dropped and gets a Disown, but it proves nothing, because it may merely be
// delayed. A member announces its Epoch to all peers on its first tick.
//
// Only a leader learns a follower's position. A follower's rollback can therefore
// stay undetected while that leader is unreachable, and a single rolled-back disk
// can then complete a quorum that lacks a committed entry.
//
// The driver persists a mark's index once per second, and a new Epoch, a new term or a
// detected rollback immediately. The Node uses a mark without waiting for that write.
//
// # Extension: divergent histories (ext_lineage.go, ext_stamp.go, ext_peer_reports.go, ext_conflict.go)
//
// Members that have lost data can form a quorum and resume from an earlier state,
// reusing terms and indexes. Four rules limit the damage:
//
//   - With Config.Lineages, only all voters together elect the first leader. That
//     leader's first entry records the [Lineage] and every voter's incarnation, and
//     no command is accepted before the lineage is committed. Config.FoundingVotes
//     lowers the number of those voters.
//   - A member votes only for a log that contains every entry that a reachable
//     peer knows to be committed, and ignores a leader whose term is older than
//     such an entry. After startup it waits briefly for its peers' reports.
//   - Messages from another committed [Lineage], the ID of a cluster's history,
//     are dropped.
//   - A follower halts, with its log unchanged, if the leader's entries or snapshot
//     contradict its committed entries or its stamps. A stamp is a random value in
//     a term's no-op entry.
//
// docs/reference/recovery-rules.md lists the cases that no member can detect.
//
// # Not implemented
//
//   - Lease reads. Every linearizable read costs a round trip.
//   - Proposal forwarding. A follower rejects proposals; the driver forwards them.
//   - Snapshots from members other than the current leader. A snapshot that arrives
//     after a term change is dropped, and the new leader sends its own.
//   - Automatic promotion of learners.
//   - Repair of a corrupt log. The driver must not start a Node on a log with gaps.
//   - Witness members that vote without storing data.
//
// # Sources
//
//   - D. Ongaro, J. Ousterhout: In Search of an Understandable Consensus Algorithm
//     (extended version), 2014. Cited by section, as in §5.4.2.
//   - D. Ongaro: Consensus: Bridging Theory and Practice, 2014. Cited as "thesis".
//   - D. Ongaro: bug in single-server membership changes, raft-dev, July 2015.
//   - I. Moraru, D. Andersen, M. Kaminsky: There Is More Consensus in Egalitarian
//     Parliaments, 2013, whose "thrifty" mode contacts only a quorum.
//   - LogCabin's RaftConsensusInvariants.cc, for checking invariants at each step.
package raft
