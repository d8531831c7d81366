package driver

import (
	"context"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/lowload"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/metrics"
	"github.com/holdfast-db/holdfast/transport/tcp"
)

// driver runs a Replica, which consists of three actors: the core (Raft), the log actor (the WAL) and the apply
// actor (the state machine). The driver has a goroutine, an event queue (mailbox) and a timer for each actor, and
// workers for background jobs. It connects the actors to the disk, the network and the clock.
type driver struct {
	replica   *replica.Replica
	mailboxes [3]*mailbox // indexed by replica.ActorID
	runners   [3]runner
	lowLoad   *lowload.Meter
	network   *tcp.Transport
	peers     addressBook
	origin    stateOrigin
	guard     *fileGuard
	closeOnce sync.Once // guards network.Close
	log       *slog.Logger
	metrics   *metrics.Metrics

	// trusted is canceled, with the cause replica.ErrDiverged, when the member's state is found to be wrong.
	trusted  context.Context
	distrust context.CancelCauseFunc

	walWrites, applySteps longSteps
	leaders               leaderChanges
	pauses                pauses

	// noSpaceForSnapshot is the index of the last incoming snapshot that didn't fit on the disk.
	noSpaceForSnapshot atomic.Uint64
	// receivedBytes counts the bytes written for snapshots from the leader.
	receivedBytes atomic.Uint64
	refusedOffers refusedOffers

	// afterFlush is called after actor id has processed a batch of events, while the actor is still locked. It
	// copies the state that other goroutines need. ticked is true if the batch included a clock tick.
	afterFlush  func(id replica.ActorID, ticked bool, out *replica.Output)
	onResponses atomic.Pointer[func()] // set by Member.OnResponses; may be nil
	// pendingActors is the actorSet of actors that have queued requests and that Member.Flush must run or wake.
	pendingActors atomic.Uint32

	listeners []net.Listener

	began   time.Time     // the time from which the actors' ticks are counted
	stop    chan struct{} // closed to stop the actors after their current batch of events
	actors  sync.WaitGroup
	workers sync.WaitGroup            // background jobs and snapshot transfers
	halted  atomic.Pointer[time.Time] // when halt was called, or nil
	// appliedIndex is the state machine's applied index at the last call of timeApply.
	appliedIndex    uint64
	slowApplyLogged time.Time
	failOnce        sync.Once
	failed          chan struct{} // closed once err is set
	err             error
}

func newDriver(r *replica.Replica, log *slog.Logger, m *metrics.Metrics) *driver {
	d := &driver{replica: r, lowLoad: &lowload.Process, log: log, metrics: m, began: time.Now(), stop: make(chan struct{}), failed: make(chan struct{})}
	d.trusted, d.distrust = context.WithCancelCause(context.Background())
	for i := range d.mailboxes {
		d.mailboxes[i] = newMailbox()
	}
	return d
}

// start starts the actors' goroutines and the listeners. d.network must be set.
func (d *driver) start() {
	d.setPeers(d.replica.Core.Status().Config.Config) // later changes arrive in Output.Peers
	for _, l := range d.listeners {
		_ = d.network.Serve(l) // fails only after Disconnect, and then closes l
	}
	for _, id := range []replica.ActorID{replica.ToCore, replica.ToLog, replica.ToApply} {
		d.actors.Go(func() { d.run(id) })
		d.startClock(id)
	}
}

// halt stops the actors, and waits for their goroutines and background jobs. Queued events are lost, as in a
// crash. The exception is events that report a finished background job of the log actor: halt still delivers
// those, because the WAL can't be closed without them.
func (d *driver) halt() {
	now := time.Now()
	d.halted.Store(&now)
	close(d.stop)
	for _, m := range d.mailboxes {
		m.close()
	}
	d.actors.Wait()
	// The actors' goroutines have exited, but a timer or a goroutine that reads from a peer could still run an actor
	// inline. Mark each actor as stopped to prevent that.
	for i := range d.runners {
		d.runners[i].mu.Lock()
		d.runners[i].stopped = true
		if timer := d.runners[i].clock.timer; timer != nil {
			timer.Stop()
		}
		d.runners[i].mu.Unlock()
	}
	d.workers.Wait()
	events, _, _ := d.mailboxes[replica.ToLog].take(true)
	var out replica.Output
	for _, ev := range events {
		if _, done := ev.(replica.JobDoneEvent); done {
			d.replica.Log.Step(ev, &out)
		}
	}
	if out.Fatal != nil {
		d.fail(out.Fatal)
	}
}

// run is the main loop of actor id's goroutine. Each time the actor's mailbox is signaled, run lets the actor
// process the queued events.
func (d *driver) run(id replica.ActorID) {
	for {
		select {
		case <-d.mailboxes[id].wake:
		case <-d.stop:
			return
		}
		d.runners[id].mu.Lock()
		next := d.step(id, true)
		d.runners[id].mu.Unlock()
		d.runOrWake(next)
	}
}

// step lets actor id process one batch of events. It empties the actor's mailbox, reports
// the clock ticks since the last step, passes in the events, calls Flush, and carries out the actor's output. The
// caller must hold d.runners[id].mu. owner is true if the caller is the actor's own goroutine. The result is the set
// of actors that now have events waiting, which the caller must pass to runOrWake after unlocking.
//
// The clock is read after the mailbox is drained, so before the actor processes an event, it has received every tick
// that preceded the event's arrival.
func (d *driver) step(id replica.ActorID, owner bool) (next actorSet) {
	r := &d.runners[id]
	if r.stopped {
		return 0
	}
	events, requests, ok := d.mailboxes[id].take(owner)
	if !ok {
		return 0 // an event needs the actor's own goroutine, which was already signaled
	}
	began := time.Now()
	if id == replica.ToCore {
		d.lowLoad.Events(len(events) + len(requests))
	}
	passed := r.clock.passed(began.Sub(d.began))
	if passed <= 0 && len(events) == 0 && len(requests) == 0 {
		return 0 // another goroutine has already drained the mailbox
	}
	out := &r.out
	if passed > 0 {
		d.deliverTicks(id, passed, out)
	}
	d.process(id, events, requests, out)
	d.afterFlush(id, passed > 0, out)
	if out.Fatal != nil {
		r.stopped = true
		if !d.survivesFailure(id) {
			d.fail(out.Fatal)
		}
		return 0
	}
	next = d.carryOut(id, out)
	d.scheduleTick(id, passed > 0)
	if id == replica.ToCore && passed > 0 {
		d.expirePeers()
	}
	return next
}

// process passes a batch of events and requests to actor id, and flushes the actor.
func (d *driver) process(id replica.ActorID, events []replica.Event, requests []*replica.Request, out *replica.Output) {
	actor := d.replica.Actor(id)
	if id == replica.ToApply {
		d.applySteps.begin()
	}
	for _, ev := range events {
		if replica.PersistOf(ev) != nil {
			d.stepWAL(ev, out)
			continue
		}
		if message := replica.MessageOf(ev); message != nil {
			d.leaders.received(message)
		}
		actor.Step(ev, out)
	}
	if len(requests) > 0 {
		actor.Step(replica.SubmitEvent{Requests: requests}, out)
	}
	actor.Flush(out)
	if id == replica.ToApply {
		d.timeApply(d.applySteps.end())
	}
}

// stepWAL passes ev to the log actor, which writes the WAL, and records in the metrics how many WAL batches and
// syncs the event caused and how long it took. An event that only updates the commit index causes no batch or
// sync.
func (d *driver) stepWAL(ev replica.Event, out *replica.Output) {
	log := d.replica.Log
	before := log.Stats()
	d.walWrites.begin()
	log.Step(ev, out)
	took, after := d.walWrites.end(), log.Stats()
	d.metrics.Written(after.Batches-before.Batches, after.Syncs-before.Syncs, took)
}

// timeApply records in the metrics how long the apply actor has worked, and logs a warning if
// the work was slow. It does nothing if no entries were applied since the last call.
func (d *driver) timeApply(took time.Duration) {
	index := d.replica.Apply.State().AppliedIndex()
	if index == d.appliedIndex {
		return
	}
	entries := index - d.appliedIndex
	d.appliedIndex = index
	// Log at most once a second, because replaying the WAL at startup produces many slow batches.
	if d.metrics.Applied(took) && time.Since(d.slowApplyLogged) >= time.Second {
		d.slowApplyLogged = time.Now()
		d.log.Warn("apply request took too long", "took", took.String(), "expected-duration", d.metrics.SlowApply.String(),
			"entries", entries, "index", index)
	}
}

// carryOut performs the actions in out, the output of actor id, and resets out. Messages to peers are sent first, so
// that followers can start their disk writes early; responses to clients come next. carryOut returns the actors that
// still need to be run or woken. The caller must pass them to runOrWake.
func (d *driver) carryOut(id replica.ActorID, out *replica.Output) (next actorSet) {
	send, answer := d.network.Send, d.network.Answer
	if len(out.Frames) > 0 && d.lowLoad.Now() {
		send, answer = d.network.SendNow, d.network.AnswerNow
	}
	for _, f := range out.Frames {
		switch {
		case f.Rest != nil:
			d.network.SendParts(f.To, f.Frame, f.Rest)
		case f.Answers:
			answer(f.To, f.Frame)
		default:
			send(f.To, f.Frame)
		}
	}
	d.notifyResponses()
	next = d.deliver(id, out.Events)
	for _, job := range out.Jobs {
		d.workers.Go(func() { d.runJob(job) })
	}
	for _, t := range out.Timers {
		time.AfterFunc(time.Duration(t.Micros)*time.Microsecond, func() { d.post(t.Event) })
	}
	for _, order := range out.Snapshots {
		d.workers.Go(func() { d.sendSnapshot(order) })
	}
	if out.Peers != nil {
		d.setPeers(*out.Peers)
	}
	for _, ev := range out.Trace {
		d.logRaftEvent(ev)
	}
	out.Reset()
	return next
}

// post queues an event for the actor to which it is addressed, and wakes that actor's goroutine.
func (d *driver) post(ev replica.Event) { d.mailboxes[replica.ActorOf(ev)].put(ev) }

// fail records the first fatal error, and closes d.failed.
func (d *driver) fail(err error) {
	d.failOnce.Do(func() {
		d.err = err
		close(d.failed)
	})
}

// infoEvents lists the Raft events that matter to operators, which are logged at info level. All other Raft events
// are logged at debug level.
var infoEvents = []raft.EventKind{
	raft.EventBecameLeader, raft.EventLeaderLost, raft.EventTruncated, raft.EventConfigCommitted,
	raft.EventConfigRolledBack, raft.EventSnapshotNeeded, raft.EventSnapshotInstalled,
	raft.EventTransferStarted, raft.EventTransferAborted, raft.EventMemberDropped, raft.EventConflict,
}

// logRaftEvent counts and logs a Raft event.
func (d *driver) logRaftEvent(ev raft.Event) {
	d.metrics.RaftEvent(ev)
	level := slog.LevelDebug
	repeatedOffer := ev.Kind == raft.EventSnapshotNeeded && d.refusedOffers.has(ev.Peer)
	if slices.Contains(infoEvents, ev.Kind) && !repeatedOffer {
		level = slog.LevelInfo
	}
	ctx := context.Background()
	if !d.log.Enabled(ctx, level) {
		return
	}
	attrs := []slog.Attr{slog.Uint64("term", uint64(ev.Term))}
	if ev.Reason != raft.ReasonNone {
		attrs = append(attrs, slog.String("reason", ev.Reason.String()))
	} else if ev.Kind == raft.EventLeaderLost {
		attrs = append(attrs, slog.String("reason", string(d.leaders.cause)))
	}
	if ev.Peer != 0 {
		attrs = append(attrs, slog.String("peer", ev.Peer.String()))
	}
	if ev.Index != 0 {
		attrs = append(attrs, slog.Uint64("index", uint64(ev.Index)))
	}
	d.log.LogAttrs(ctx, level, raftEventMessage(ev), attrs...)
}

// raftEventMessage returns the log message for a Raft event. Raft reports a transfer as aborted whenever the leader
// steps down, which also happens in every successful transfer.
func raftEventMessage(ev raft.Event) string {
	if ev.Kind == raft.EventTransferAborted && ev.Reason == raft.ReasonLeaderChanged {
		return "raft: transfer ended"
	}
	return "raft: " + ev.Kind.String()
}
