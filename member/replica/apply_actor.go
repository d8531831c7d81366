package replica

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/member/internal/admission"
	"github.com/holdfast-db/holdfast/member/internal/expiry"
	"github.com/holdfast-db/holdfast/member/internal/snapshotpolicy"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
)

// Apply is the actor that owns the state machine. It applies committed commands, replies to this
// member's clients, delivers watch events and provides views for reads. It never blocks on a client.
type Apply struct {
	cfg      Config
	state    *state.State
	hub      *mvcc.Hub
	sinks    map[mvcc.StreamID]func([]mvcc.WatchResponse)
	sessions watchSessions
	verdict  *verdict
	// origin holds the member ID, incarnation and boot number that appear in the ID of every request submitted to
	// this process.
	origin state.RequestID
	// renumbering is true between an overtakenEvent and the core's renumberedEvent.
	renumbering bool
	// restoredBelow is the first sequence number that was registered after the last installation of a snapshot.
	restoredBelow uint64

	now uint64 // ticks since the start, on this actor's clock (see fromCore)
	// readUntil is the tick until which the last serializable read counts as recent. Until then, this actor sets
	// AppliedEvent.Watched.
	readUntil uint64

	pending   pending
	lastRetry uint64       // the Number of the last retryEvent sent
	ready     []readyEvent // confirmed reads, in order, waiting for their index to be applied
	lessor    *expiry.Lessor
	estimator state.Estimator
	// leadTerm is the term in which this member is the leader, as last reported by the core, or 0 if it isn't the
	// leader. Tracking of lease deadlines starts once an entry of that term is applied (see checkLead).
	leadTerm raft.Term
	config   raft.ConfigAt // from the last applied configuration entry
	// stamps holds the random IDs of terms ([raft.Stamp]) found in the applied entries. Snapshots store them.
	stamps raft.Stamps
	hashes []StateHash

	// unreported is the size of the entries applied since the last AppliedEvent was sent to the core.
	unreported int
	reported   AppliedEvent
	// committedAt is that of the applyEvent that is being applied.
	committedAt int64
	// cost and completed are for the next AppliedEvent.
	cost       admission.Work
	completed  []*Request
	answered   uint64 // number of confirmed reads and lease requests that have completed or timed out
	continuing bool   // a continueEvent is queued
	compacting bool
	schedule   snapshotpolicy.Config
	snapshotAt int64 // the store's Written counter when the last snapshot began
	workAt     int64 // the state's Work counter at that time
	bulkAt     int64 // the result of netBulk at that time
	replay     replay
	open       func(raft.EntryID) (*state.State, raft.SnapshotMeta, error)
	snapshot   func(*state.State, raft.SnapshotMeta) Job

	// These fields limit memory use; see memory.go.
	slicedAt int64            // the store's Written counter (bytes written so far) at the last compaction step
	owed     int64            // the keys that the next compaction step visits on behalf of the commands since the last step
	signals  *snapshotSignals // shared with the latest snapshot job
	// discarded is true if the state was freed to make space for a peer's snapshot, and loading that snapshot failed.
	// The actor then has no state and ignores all events.
	discarded bool
}

// Step handles one event.
func (a *Apply) Step(ev Event, out *Output) {
	if a.discarded {
		return
	}
	a.resignLeases()
	switch ev := ev.(type) {
	case TickEvent:
		a.tick(ev.passed(), out)
	case applyEvent:
		a.apply(ev, out)
	case registerEvent:
		for _, r := range ev.Requests {
			r.deadline = a.fromCore(r.deadline, ev.Now)
			a.pending.add(r)
		}
	case refusedEvent:
		a.refused(ev, out)
	case renumberedEvent:
		a.renumbered(ev.Origin, out)
	case resendEvent:
		a.resend(ev, out)
	case readyEvent:
		for _, r := range ev.Requests {
			r.deadline = a.fromCore(r.deadline, ev.Now)
		}
		a.renewEarly(&ev, out)
		a.ready = append(a.ready, ev)
	case renewingEvent:
		a.noteRenewals(ev)
	case estimateEvent:
		a.estimate(ev, out)
	case strandedEvent:
		a.expireReady(math.MaxUint64, ErrDiskStalled)
	case leadEvent:
		a.leadTerm = ev.Term
		a.lessor.Follow()
		a.checkLead()
	case restoreEvent:
		a.restore(ev, out)
	case repeatedEvent:
		ev.Answered, ev.Repeated = true, a.state.Applied(ev.Request.id)
		out.Events = append(out.Events, ev)
	case snapshotEvent:
		a.beginSnapshot(out)
		a.signals.late.Store(ev.Urgent)
	case continueEvent:
		a.continuing = false
	case ReadLocalEvent:
		a.readLocal(ev.Request)
	case InspectEvent:
		ev.Inspect(a.state, a.snapshotMeta())
	case JobDoneEvent:
		ev.Job.Finish(ev.Err, out)
	default:
		a.watchEvent(ev)
	}
}

// fromCore converts a tick, such as a deadline, from the core's clock to this actor's clock. The now argument is the
// core's time when it sent the event that carried the tick. The clocks can differ because each actor processes its
// TickEvents independently. The time that the event spent in the queue is ignored.
func (a *Apply) fromCore(tick, now uint64) uint64 {
	if tick >= now {
		return a.now + (tick - now)
	}
	return a.now - min(a.now, now-tick)
}

// Flush publishes the effects of the Steps since the last Flush, and does one step of background work.
func (a *Apply) Flush(out *Output) {
	if a.discarded {
		return
	}
	a.resignLeases()
	a.checkOvertaken(out)
	a.serveReady(out)
	a.expireLeases(out)
	a.hub.Publish(a.emit)
	a.workSlice(out)
	a.report(out)
}

// workSlice does a bounded amount of background work: it compacts MVCC history and sends past events to lagging
// watchers. If work remains, workSlice queues a continueEvent for this actor, so that another Flush follows even if
// no other event arrives.
func (a *Apply) workSlice(out *Output) {
	if a.continuing {
		return
	}
	if a.compacting {
		a.compacting = !a.state.CompactStep(a.compactionBudget())
	}
	if behind := a.hub.Step(a.cfg.WatchStepEvents, a.emit); a.compacting || behind {
		a.continuing = true
		out.Events = append(out.Events, continueEvent{})
	}
}

// report sends the core an AppliedEvent with the applied index and the number of bytes applied, if anything has
// changed since the last report. Reads are cheap and frequent, so completed reads alone trigger a report only after
// many have accumulated.
func (a *Apply) report(out *Output) {
	ev := AppliedEvent{Index: raft.Index(a.state.AppliedIndex()), Bytes: a.unreported, PendingFrom: a.pendingFrom(),
		Answered: a.reported.Answered, Watched: len(a.sinks) > 0 || a.now < a.readUntil, ManyChanges: a.manyChanges(),
		changes: a.changes(), work: a.state.Work() - a.workAt, bulk: a.netBulk() - a.bulkAt,
		stateBytes: a.state.Bytes(), auth: a.state.Auth()}
	if ev.Bytes == 0 && len(a.completed) == 0 && ev == a.reported && a.answered-ev.Answered <= uint64(a.cfg.PendingMax/4) {
		return
	}
	ev.Answered = a.answered
	a.unreported = 0
	a.reported = ev
	a.reported.Bytes = 0
	if completed := a.completed; len(completed) > 0 {
		ev.completed, a.completed = &completed, nil
	}
	ev.cost = a.cost
	ev.cost.Longest = a.state.TakeHighestCost()
	a.cost = admission.Work{}
	out.Events = append(out.Events, ev)
}

// changes returns the bytes written to the store since the last snapshot began. Bytes are counted as for the storage
// quota, so a transaction that changes many keys counts in full even if its log entry is small.
func (a *Apply) changes() int64 { return a.state.Store().Written() - a.snapshotAt }

// netBulk returns the size of all bulk values written, minus all bytes that compactions have discarded. The growth of
// the result over a period is a lower bound on the bulk values of that period that the store still has.
func (a *Apply) netBulk() int64 {
	s := a.state.Store()
	return s.BulkWritten() - (s.Written() - s.Bytes())
}

// beginInterval restarts the counts that make the next snapshot due.
func (a *Apply) beginInterval() {
	a.snapshotAt, a.workAt, a.bulkAt = a.state.Store().Written(), a.state.Work(), a.netBulk()
}

// manyChanges reports whether there have been enough changes since the last snapshot to justify another.
func (a *Apply) manyChanges() bool {
	return a.changes() >= a.schedule.IntervalMin(a.state.Store().Bytes())
}

func (a *Apply) pendingFrom() uint64 { return a.pending.low }

// apply applies committed entries in order. An error is fatal to the member.
func (a *Apply) apply(ev applyEvent, out *Output) {
	changes := a.state.Store().Changes()
	_, costBefore := a.state.Cost()
	a.committedAt = ev.CommittedAt
	for i := range ev.Entries {
		e := &ev.Entries[i]
		a.noteReplay(e.Index)
		if slices.Contains(ev.Shared, e.Index) {
			a.state.Store().ShareValues(len(e.Data))
		}
		err := a.applyEntry(e)
		a.state.Store().ShareValues(0)
		if err != nil {
			out.Fatal = err
			return
		}
	}
	_, costAfter := a.state.Cost()
	a.unreported += ev.Bytes
	a.cost.All += costAfter - costBefore
	a.owe(ev.Bytes, a.state.Store().Changes()-changes)
	a.signalLate()
	a.compacting = true // checking is cheap when there is nothing to compact
}

// applyEntry applies one committed entry, which holds a configuration or a batch of commands. It also records the
// entry's stamp (the random ID of a term) if there is one, and the state hash if one is due.
func (a *Apply) applyEntry(e *raft.Entry) (err error) {
	if e.Type == raft.EntryConfig {
		err = a.applyConfig(e)
	} else {
		err = a.state.Apply(uint64(e.Index), uint64(e.Term), commandsOf(e), a.reply)
	}
	a.stamps = a.stamps.With(e)
	a.checkLead()
	if err == nil {
		a.noteHash(e)
	}
	return err
}

// applyConfig updates the state machine's member table from a committed configuration entry.
func (a *Apply) applyConfig(e *raft.Entry) error {
	config, err := raft.DecodeConfiguration(e.Data)
	if err != nil {
		return fmt.Errorf("replica: configuration in entry %v: %w", e.ID(), err)
	}
	a.config = raft.ConfigAt{At: e.ID(), Config: config}
	return a.state.ApplyConfig(uint64(e.Index), uint64(e.Term), membershipAt(e.Index, config), a.reply)
}

// membership converts a Raft configuration to the state machine's representation.
func membership(config raft.Configuration) state.Membership {
	m := state.Membership{Context: config.Context, Final: !config.Joint()}
	for _, row := range config.Members {
		m.Members = append(m.Members, state.ConfigMember{
			ID:          uint64(row.ID),
			Incarnation: uint64(row.Incarnation),
			PeerURLs:    splitURLs(row.Address),
			Learner:     row.Learner() && !row.Joining,
		})
	}
	return m
}

func splitURLs(address string) []string {
	if address == "" {
		return nil
	}
	return strings.Split(address, ",")
}

// awaited reports whether a request may have been submitted to this process. Another process can have the same boot
// number, but its sequence numbers match no pending request.
func (a *Apply) awaited(id state.RequestID) bool { return sameProcess(id, a.origin) }

func sameProcess(a, b state.RequestID) bool {
	return a.Member == b.Member && a.Incarnation == b.Incarnation && a.Boot == b.Boot
}

// readLocal serves a serializable read.
func (a *Apply) readLocal(r *Request) {
	if a.verdict.diverged.Load() {
		r.Done(Reply{Err: ErrDiverged})
		return
	}
	a.readUntil = a.now + uint64(10*a.cfg.ElectionTicks)
	r.Done(Reply{View: a.state.View(), Term: raft.Term(a.state.AppliedTerm())})
}

// reply delivers the result of an applied command to the waiting client, if there is one.
func (a *Apply) reply(id state.RequestID, r *state.Result) {
	if !a.awaited(id) {
		return
	}
	if r.Err == state.ErrDuplicate {
		return // the command is in the log twice; the client got its reply from the first occurrence
	}
	if r.Err == state.ErrAmbiguous {
		if _, overtaken := a.overtakenBy(); overtaken {
			return // the request stays pending, and gets a new ID
		}
	}
	cost, _ := a.state.Cost()
	a.cost.Own += cost
	a.cost.OwnLongest = max(a.cost.OwnLongest, cost)
	if req := a.pending.take(id.Seq); req != nil {
		req.turn.Cost = cost
		if req.Timing != nil {
			req.Timing.Agreed.Store(a.committedAt)
			req.Timing.Cost.Store(int64(req.turn.Cost))
		}
		a.complete(req, Reply{Result: r, Term: raft.Term(a.state.AppliedTerm())})
	}
}

// complete replies to a request that has been taken from a.pending, and notes the request for the core.
func (a *Apply) complete(r *Request, reply Reply) {
	a.completed = append(a.completed, r)
	r.Done(a.verdict.screen(reply))
}

// refused reacts to the leader's refusal to propose a pending request. If ev.Err is set, the request fails with that
// error, or with an unknown outcome if the leader may yet accept another copy. Otherwise the request is resent.
func (a *Apply) refused(ev refusedEvent, out *Output) {
	if ev.Err != nil {
		if r := a.pending.take(ev.Seq); r != nil {
			if r.duplicated {
				ev.Err = a.timeoutOf(r)
			}
			a.complete(r, Reply{Err: ev.Err, Term: raft.Term(a.state.AppliedTerm())})
		}
		return
	}
	a.sendAgain(ev.Seq, ev.Later, out)
}

// resend resends the pending requests. It skips a request whose previous resend had not reached the core when the
// core sent ev, because that resend already goes to the new leader or connection. A burst of reconnections therefore
// queues each request once.
func (a *Apply) resend(ev resendEvent, out *Output) {
	for seq := a.pending.low; seq < a.pending.high; seq++ {
		if r := a.pending.peek(seq); r != nil && r.lastResend <= ev.LastRetry {
			r.duplicated = true
			r.lastResend = a.lastRetry + 1 // the Number of the next retryEvent
			a.sendAgain(seq, false, out)
		}
	}
}

// sendAgain asks the core to send the pending request with sequence number seq to the leader again. The core waits
// for the next tick if the later flag is set, or if the request was already resent in this tick. Resending is safe:
// if the command reaches the log twice, the state machine executes only the first occurrence.
//
// A canceled write ends instead. Its client may have written the key again through another member, and a late copy would
// overwrite that value.
func (a *Apply) sendAgain(seq uint64, later bool, out *Output) {
	r := a.pending.peek(seq)
	// Skip Reconfigure requests, which are never forwarded. A refusal that matches one is stale: it was meant for an
	// earlier request whose sequence number has been reused (see Core.releaseIDs).
	if r == nil || r.Kind == Reconfigure {
		return
	}
	if r.canceled() != nil {
		a.complete(a.pending.take(seq), Reply{Err: a.timeoutOf(r)})
		return
	}
	again := &Request{Kind: r.Kind, Body: r.Body, Caller: r.Caller, id: r.id, term: r.term, duplicated: r.duplicated}
	left := max(r.deadline, a.now) - a.now
	a.lastRetry++
	out.Events = append(out.Events, retryEvent{Number: a.lastRetry, Request: again, Left: left, Later: later || r.resentAt == a.now+1})
	r.resentAt = a.now + 1
}

// serveReady completes the confirmed reads and lease requests whose read index has been applied. All these reads see
// the same view of the state.
func (a *Apply) serveReady(out *Output) {
	n := 0
	for n < len(a.ready) && uint64(a.ready[n].Index) <= a.state.AppliedIndex() {
		a.serveRound(&a.ready[n], out)
		n++
	}
	if n > 0 {
		a.ready = slices.Delete(a.ready, 0, n) // also drops the references to completed requests, which hold views
	}
}

func (a *Apply) serveRound(round *readyEvent, out *Output) {
	a.answered += uint64(len(round.Requests))
	replies := followerReplies{}
	for _, r := range round.Requests {
		reply := Reply{Term: round.Term}
		switch r.Kind {
		case Read:
			reply.View = a.state.View()
		case KeepAlive:
			a.lessor.RenewalServed(r.Lease, r)
			reply = a.keepAlive(r.Lease, round)
		case TimeToLive:
			reply = a.timeToLive(r.Lease, round)
		}
		switch {
		case r.forwardedBy != 0:
			replies.add(r, reply)
		case reply.Err == ErrLeaderChanged:
			out.Events = append(out.Events, askAgainEvent{Request: r, Left: max(r.deadline, a.now) - a.now})
		default:
			r.Done(a.verdict.screen(reply))
		}
	}
	replies.send(out)
}

// tick advances the clock by the given number of ticks, times out requests, and runs the periodic work for leases and
// watches. Requests whose deadline passed during a long stall time out only at the next tick, so that results that
// are already queued are delivered first. Leases get a longer grace period (package expiry).
func (a *Apply) tick(passed uint64, out *Output) {
	before := a.now
	a.now++
	for _, r := range a.pending.expired(a.now) {
		a.complete(r, Reply{Err: a.timeoutOf(r)})
	}
	a.expireReady(a.now, ErrTimeoutApplied)
	a.now = before + passed
	a.lessor.Tick(passed)
	a.checkpointLeases(out)
	a.tickWatch(before)
}

// timeoutOf returns the timeout error that etcd would return. If the term has changed since the request
// arrived, the likely cause is a leader failure.
func (a *Apply) timeoutOf(r *Request) error {
	if uint64(r.term) != a.state.AppliedTerm() {
		return ErrTimeoutLeaderFailed
	}
	return ErrTimeout
}

// expireReady fails the reads that wait for their index and whose deadline is at most now.
func (a *Apply) expireReady(now uint64, err error) {
	for i := range a.ready {
		keep := a.ready[i].Requests[:0]
		for _, r := range a.ready[i].Requests {
			switch {
			case r.deadline > now:
				keep = append(keep, r)
			case r.forwardedBy == 0:
				r.Done(Reply{Err: err})
			}
		}
		a.answered += uint64(len(a.ready[i].Requests) - len(keep))
		a.ready[i].Requests = keep
	}
}

// restore replaces the state with the contents of an installed snapshot.
func (a *Apply) restore(ev restoreEvent, out *Output) {
	a.discardState()
	s, meta, err := a.open(ev.Meta.Last)
	if err != nil {
		out.Fatal = fmt.Errorf("replica: installed snapshot %v: %w", ev.Meta.Last, err)
		return
	}
	a.state, a.config, a.hashes = s, meta.Config, nil
	a.restoredBelow = a.pending.high
	a.beginInterval()
	a.stamps, a.slicedAt, a.discarded = meta.Stamps, a.snapshotAt, false
	a.hub.Reset(s.Store())
	if a.cfg.AuthChanged != nil {
		a.cfg.AuthChanged(s.Auth())
	}
	a.recheckAll()
	a.compacting = true
	a.checkLead()
}

// beginSnapshot starts a job that writes the currently applied state to a snapshot file.
func (a *Apply) beginSnapshot(out *Output) {
	a.beginInterval()
	out.Jobs = append(out.Jobs, a.snapshot(a.state, a.snapshotMeta()))
}

func (a *Apply) snapshotMeta() raft.SnapshotMeta {
	return raft.SnapshotMeta{
		Last:   raft.EntryID{Term: raft.Term(a.state.AppliedTerm()), Index: raft.Index(a.state.AppliedIndex())},
		Config: a.config, Stamps: a.stamps,
	}
}

// State returns the state machine, for inspection between events. Only the apply actor's goroutine may use it.
func (a *Apply) State() *state.State { return a.state }
