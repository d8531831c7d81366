package replica

import (
	"github.com/holdfast-db/holdfast/member/batching"
	"github.com/holdfast-db/holdfast/member/internal/admission"
	"github.com/holdfast-db/holdfast/member/internal/expiry"
	"github.com/holdfast-db/holdfast/member/internal/snapshotpolicy"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
)

// Core is the actor that runs Raft. It routes events between Raft, the other two actors, and the parts that hold the
// member's policies. It also holds client requests until they are proposed or forwarded, and confirms linearizable reads.
//
// Core works in batches. Step only queues requests, and Flush converts the queues into a few entries, at
// most one read round and at most one WAL write. While that write is being synced, further Steps
// accumulate the next batch. The batching policy may delay an entry or a write (policy.go).
type Core struct {
	cfg   Config
	node  *raft.Node
	now   uint64 // ticks since start; see advance
	clock *clock

	// The parts. Each owns its state, and decides from the events and measurements that the core passes on.
	admission *admission.Controller  // when a write may be proposed (admit.go)
	gate      *batching.Gate         // how long writes wait to share an entry or a sync (policy.go)
	snapshots *snapshotpolicy.Policy // when a snapshot is taken, and which files stay (snapshots.go)
	revoking  expiry.Revocations     // whether the log has overtaken a lease's expiry
	measured  snapshotpolicy.Member  // the result of measure, which would otherwise be allocated
	savingFor snapshotpolicy.Reason  // why the newest snapshot job began

	// The requests on their way to the log or to the leader.
	writes        writeQueue
	reads         readQueue
	leaseRequests leaseRequestQueue
	transfers     []*Request // leadership transfers in progress
	callers       callers
	// origin is the template for the IDs of this member's requests: its member ID, incarnation and boot number.
	// origin.Seq is the last sequence number assigned (request_ids.go).
	origin state.RequestID
	// pendingFrom is the lowest sequence number that a pending request from this member's clients may have.
	pendingFrom uint64

	// The log actor (core_log.go) and the apply actor (core_apply.go).
	log logState
	// applyCredit is the number of bytes of entries that may still be sent to the apply actor.
	applyCredit int
	applied     raft.Index
	delivered   raft.Index  // the last entry that was sent to the apply actor
	watched     bool        // see AppliedEvent.Watched
	sole        soleEntries // the entries whose buffers the store may keep (share.go)

	// unconfirmed lists the snapshot files that may belong to another history (abandoned_snapshots.go).
	unconfirmed []raft.SnapshotMeta

	// Raft's state at the last call of noticeChange.
	role     raft.Role
	leader   raft.NodeID
	term     raft.Term
	configAt raft.EntryID
	joining  []raft.NodeID // learners to promote to voters once they have caught up
	format   raft.Format   // of the active configuration

	// The member's standing in the cluster.
	space         clusterSpace
	handOver      handOver
	diverged      divergence
	verdict       *verdict // shared with the apply actor: whether the state differs from the majority's
	firstWait     firstWait
	removal       removal
	receivedFrame bool // a peer has sent a frame to this process
	marks         savedMarks
	fencing       bool // this member is exiting because its disk must not be used again (see fenceAndExit)
}

// Step handles one event: it passes the event to Raft or to a part, or queues work for Flush.
func (c *Core) Step(ev Event, out *Output) {
	switch ev := ev.(type) {
	// From clients, timers and the driver.
	case SubmitEvent:
		for _, r := range ev.Requests {
			c.submit(r)
		}
	case TickEvent:
		c.tick(ev.passed(), out)
	case gatheredEvent:
		c.gate.TimerEnded(ev.Timer)
	case pacedEvent:
		c.admission.PauseEnded()
	case JobDoneEvent:
		ev.Job.Finish(ev.Err, out)
	case DiskSpaceEvent:
		out.order(c.snapshots.DiskSpace(ev.Bytes))
	case DivergedEvent:
		c.onDiverged(ev)

	// From peers and their connections.
	case FrameEvent:
		c.receiveFrame(ev, out)
	case PeerConnectedEvent:
		c.peerConnected(ev, out)
	case PeerReportEvent:
		c.node.Report(ev.Report)
	case PeerClosedEvent:
		c.node.PeerClosed(ev.Peer)
		c.removal.unreachable(ev.Peer)
	case PeerUnreachableEvent:
		c.node.PeerUnreachable(ev.Peer)
		c.removal.unreachable(ev.Peer)
	case PeerRefusedEvent:
		c.removal.refusedBy(ev)
	case OtherDiskEvent:
		if ev.By == 0 || c.bootstrapping() {
			c.exitOtherDisk(out)
		}
	case SnapshotArrivedEvent:
		c.snapshotArrived(ev)
	case SnapshotSentEvent:
		c.snapshotSent(ev, out)
	case LowSpaceEvent:
		out.order(c.snapshots.NoSpaceToReceive(c.measure(), ev.MissingBytes))

	// From the log actor.
	case PersistedEvent:
		c.writeDone(ev, out)
	case LoadedEvent:
		c.loaded(ev, out)
	case compactedEvent:
		c.compacted(ev, out)
	case damagedEvent:
		c.snapshots.Damaged(ev.Snapshot, ev.To)
	case marksTakenEvent:
		c.marks.inFlight = false
	case diskLowEvent:
		c.reserveChanged(ev.Low)
	case stuckEvent:
		c.log.stuck = true
		c.setLow(true)
	case walFullEvent:
		out.order(c.snapshots.WALFull(c.measure(), ev.Use, ev.Refusing))
	case reclaimedEvent:
		c.reclaimed(ev, out)
	case promisedEvent:
		c.node.VotePersisted(ev.Hard)

	// From the apply actor.
	case AppliedEvent:
		c.noteApplied(ev, out)
	case retryEvent:
		c.retry(ev)
	case overtakenEvent:
		c.renumber(ev.Latest, out)
	case askAgainEvent:
		c.retryLease(ev)
	case estimateEvent:
		c.admission.Estimated(ev.Estimates)
		c.takeDecisions()
	case repeatedEvent:
		c.duplicateChecked(ev)
	case proposeEvent:
		c.queueInternal(ev)
	default:
		panic("replica: unexpected event for the core actor")
	}
}

// Flush processes everything queued since the last Flush as one batch.
func (c *Core) Flush(out *Output) {
	c.noticeChange(out)
	c.announceRenewals(out)
	c.flushAdmission(out)
	c.flushWrites(out)
	c.flushReads(out)
	c.flushSnapshots(out)
	c.takeOutput(out)
	// The role or leader may have changed during the calls above, for example if this member is the only voter and
	// has just persisted its vote. If so, flush the requests that were waiting for a leader.
	if c.noticeChange(out) {
		c.flushWrites(out)
		c.flushReads(out)
		c.takeOutput(out)
	}
	c.admission.Backlog(c.node.Commit(), c.applied)
	c.flushRefusals(out) // takeOutput may have added refusals
	c.flushPromise(out)
	c.flushMarks(out)
	c.flushPolicyError(out)
	// Tell Raft whether this member needs to learn of commits promptly. It does if clients watch or read here, or if
	// one of its own writes is pending. Otherwise the leader may delay commit index updates to save messages.
	c.node.SetLazyCommit(!c.watched && c.pendingFrom > c.origin.Seq)
	c.clock.endBatch()
}

// raftTicksMax is the maximum number of ticks that Raft receives for one TickEvent (see Core.tick).
const raftTicksMax = 4

// tick advances the clock by the given number of ticks. Request deadlines and retries follow the clock, but Raft
// receives at most raftTicksMax ticks. A member that has stalled missed the leader's heartbeats only because it
// wasn't running, and should process its queued messages before it campaigns. Elections can therefore start late, but
// never early.
//
// Requests whose deadline passed during the stall time out only at the next tick, so that responses
// that are already queued are processed first.
func (c *Core) tick(passed uint64, out *Output) {
	c.advance(1)
	c.campaignIfAlone()
	for range min(passed, raftTicksMax) {
		c.node.Tick()
	}

	// Retry the waiting requests, or end their waits.
	c.gate.Tick()
	c.writes.resend()
	c.writes.expire(c)
	c.tickAdmission(passed, out)
	c.expireReconfigure()
	c.promoteJoined()
	c.reads.expire(c)
	c.leaseRequests.expire(c)
	c.checkTransfers()

	// React to hung and full disks.
	c.checkStall()
	c.checkClusterSpace()
	c.failStrandedReads(out)
	c.checkDisk(out)
	c.feedStarved()

	// Exit if this member must leave the cluster.
	c.checkDiverged(out)
	c.checkRemoval(out)

	c.advance(passed - 1)
	// A stall doesn't count as time in which no peer could be reached (Config.RemovalTicks).
	c.removal.counted += passed - 1
}

// noticeChange detects changes of the role, leader, term and configuration since its last call, and
// notifies the apply actor and the driver. It reports whether the role, leader or term changed.
func (c *Core) noticeChange(out *Output) bool {
	role, leader, term := c.node.Role(), c.node.Leader(), c.node.Term()
	changed := role != c.role || leader != c.leader || term != c.term
	if changed {
		led := c.role == raft.Leader
		c.revoking = expiry.Revocations{}
		if role == raft.Leader && (!led || term != c.term) {
			out.Events = append(out.Events, leadEvent{Term: term})
			c.gate.Lead(uint64(term))
			c.callers = callers{view: c.callers.view, from: c.node.Checkpoint().End.Index}
		} else if led && role != raft.Leader {
			out.Events = append(out.Events, leadEvent{})
		}
		if leader != c.leader || term != c.term {
			c.firstWait.over = c.firstWait.over || leader != 0
			c.resendPending(leader, out)
			c.admission.LeaderChanged(leader)
		}
		c.role, c.leader, c.term = role, leader, term
		c.checkTransfers()
	}
	if at := c.node.ConfigAt(); at != c.configAt {
		c.configAt = at
		config := c.node.Status().Config.Config
		out.Peers = &config
		c.joining = joiningOf(&config)
		c.format = FormatOf(&config)
		others, _ := c.voters()
		c.snapshots.SetReplicated(len(others) > 0)
		c.admission.Reconfigured(&config, len(others))
	}
	return changed
}

// takeOutput dispatches Raft's output: messages to the network, writes and reads to the log actor, and committed
// entries to the apply actor. Output stays in Raft while its recipient is at its limit, which is one WAL write in
// flight or Config.ApplyBytesMax unapplied bytes.
func (c *Core) takeOutput(out *Output) {
	for {
		credit := raft.Credit{Persist: c.writeCredit(out), ApplyBytes: c.applyChunk()}
		if !c.node.HasReady(credit) {
			return
		}
		o := c.node.Output(credit)
		c.confirmSnapshots(out)
		c.send(o.Send, out)
		c.node.Reuse(o.Send)
		if o.Restore != nil {
			c.restore(*o.Restore, out)
		}
		if len(o.Apply) > 0 {
			c.deliver(o.Apply, out)
		}
		for _, l := range o.Load {
			out.Events = append(out.Events, loadEvent{Request: l})
		}
		for _, r := range o.Reads {
			c.readReady(r, out)
		}
		for _, to := range o.SendSnapshot {
			c.sendSnapshot(to, out)
		}
		if o.Persist != nil {
			c.startWrite(o.Persist, out)
		}
		if o.Fenced != nil {
			c.fenced(o.Fenced, out)
		}
		out.Trace = append(out.Trace, o.Events...)
	}
}
