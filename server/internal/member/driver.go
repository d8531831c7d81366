package member

import (
	"context"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/internal/lowload"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/metrics"
	"github.com/holdfast-db/holdfast/server/internal/settings"
	"github.com/holdfast-db/holdfast/server/replica"
	"github.com/holdfast-db/holdfast/transport/tcp"
)

// driver runs a Replica. It has a goroutine and a mailbox for each of the three actors, a ticker, and workers
// for background jobs. It connects the actors' output to the disk, the network and the clock.
type driver struct {
	replica   *replica.Replica
	mailboxes [3]*mailbox // indexed by replica.ActorID
	turns     [3]turn
	lowLoad   *lowload.Meter
	network   *tcp.Transport
	peers     addressBook
	origin    stateOrigin
	guard     *fileGuard
	closeOnce sync.Once // guards network.Close
	log       *slog.Logger
	metrics   *metrics.Metrics

	// noRoomForSnapshot is the index of the last incoming snapshot that didn't fit on the disk.
	noRoomForSnapshot atomic.Uint64

	// afterFlush publishes the state that an actor's Flush changed. It is called in that actor's turn.
	afterFlush    func(id replica.ActorID, ticked bool, out *replica.Output)
	onResponses   atomic.Pointer[func()] // set by Member.OnAnswers; may be nil
	pendingActors atomic.Uint32          // set of actors with direct requests queued for Member.Begun

	listeners []net.Listener

	began   time.Time     // the origin of all actors' tick counts
	stop    chan struct{} // closed to stop the actors after their current turn
	actors  sync.WaitGroup
	workers sync.WaitGroup            // background jobs and snapshot transfers
	halted  atomic.Pointer[time.Time] // when halt was called, or nil
	// appliedIndex is the index up to which timeApply has counted entries.
	appliedIndex    uint64
	slowApplyLogged time.Time
	failOnce        sync.Once
	failed          chan struct{} // closed once err is set
	err             error
}

func newDriver(r *replica.Replica, log *slog.Logger, m *metrics.Metrics) *driver {
	d := &driver{replica: r, lowLoad: &lowload.Process, log: log, metrics: m, began: time.Now(), stop: make(chan struct{}), failed: make(chan struct{})}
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
	}
	d.actors.Go(d.tick)
}

// halt stops the actors, and waits for them and their jobs. Queued events are lost, as in a crash. The
// exception is the log actor's job completions, which are still delivered because the WAL can't be closed
// without them.
func (d *driver) halt() {
	now := time.Now()
	d.halted.Store(&now)
	close(d.stop)
	for _, m := range d.mailboxes {
		m.close()
	}
	d.actors.Wait()
	for i := range d.turns { // a peer connection could still run a turn inline
		d.turns[i].mu.Lock()
		d.turns[i].stopped = true
		d.turns[i].mu.Unlock()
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

// run is the main loop of an actor's goroutine. It runs a turn whenever the mailbox is signaled.
func (d *driver) run(id replica.ActorID) {
	for {
		select {
		case <-d.mailboxes[id].wake:
		case <-d.stop:
			return
		}
		d.turns[id].mu.Lock()
		next := d.step(id, true)
		d.turns[id].mu.Unlock()
		d.runOrWake(next)
	}
}

// step runs one turn of an actor: it drains the mailbox, reports the elapsed ticks, steps through the events,
// flushes, and carries out the output. The caller must hold the turn's lock; owner is true on the actor's own
// goroutine. After unlocking, the caller must pass the returned actors to runOrWake.
//
// The clock is read after the mailbox is drained, so the actor's tick count is less than one tick behind the
// arrival time of any event that it processes.
func (d *driver) step(id replica.ActorID, owner bool) (next actorSet) {
	actor, t := d.replica.Actor(id), &d.turns[id]
	if t.stopped {
		return 0
	}
	events, requests, ok := d.mailboxes[id].take(owner)
	if !ok {
		return 0 // left to the actor's own goroutine, which was signalled
	}
	began := time.Now()
	if id == replica.ToCore {
		d.lowLoad.Events(len(events) + len(requests))
	}
	passed := int(began.Sub(d.began)/(settings.TickMS*time.Millisecond)) - t.ticksReported
	if passed <= 0 && len(events) == 0 && len(requests) == 0 {
		return 0 // another goroutine has already drained the mailbox
	}
	out := &t.out
	if passed > 0 {
		t.ticksReported += passed
		if tick := (replica.TickEvent{To: id, Ticks: passed}); id == replica.ToLog {
			d.stepWAL(tick, out) // a tick may write a mark batch to the WAL
		} else {
			actor.Step(tick, out)
		}
	}
	for _, ev := range events {
		if replica.PersistOf(ev) == nil {
			actor.Step(ev, out)
			continue
		}
		d.stepWAL(ev, out)
	}
	if len(requests) > 0 {
		actor.Step(replica.SubmitEvent{Requests: requests}, out)
	}
	actor.Flush(out)
	if id == replica.ToApply {
		d.timeApply(began)
	}
	d.afterFlush(id, passed > 0, out)
	if out.Fatal != nil {
		t.stopped = true
		if !d.survivesFailure(id) {
			d.fail(out.Fatal)
		}
		return 0
	}
	next = d.carryOut(id, out)
	if id == replica.ToCore && passed > 0 {
		d.expirePeers()
	}
	return next
}

// stepWAL steps the log actor, and records the batches and syncs that the event caused. A write of
// only the commit index causes neither.
func (d *driver) stepWAL(ev replica.Event, out *replica.Output) {
	log := d.replica.Log
	before, began := log.Stats(), time.Now()
	log.Step(ev, out)
	took, after := time.Since(began), log.Stats()
	d.metrics.Written(after.Batches-before.Batches, after.Syncs-before.Syncs, took)
}

// timeApply records the duration of the apply actor's turn, if the turn applied any entries.
func (d *driver) timeApply(began time.Time) {
	index := d.replica.Apply.State().AppliedIndex()
	if index == d.appliedIndex {
		return
	}
	entries := index - d.appliedIndex
	d.appliedIndex = index
	// Log at most once a second, because replaying the WAL at startup produces many slow batches.
	if took := time.Since(began); d.metrics.Applied(took) && time.Since(d.slowApplyLogged) >= time.Second {
		d.slowApplyLogged = time.Now()
		d.log.Warn("apply request took too long", "took", took.String(), "expected-duration", d.metrics.SlowApply.String(),
			"entries", entries, "index", index)
	}
}

// carryOut performs an actor's output and resets it. Frames are sent first, so that followers can
// start their writes, then responses to clients.
func (d *driver) carryOut(id replica.ActorID, out *replica.Output) (next actorSet) {
	send, answer := d.network.Send, d.network.Answer
	if len(out.Frames) > 0 && d.lowLoad.Now() {
		send, answer = d.network.SendNow, d.network.AnswerNow
	}
	for _, f := range out.Frames {
		if f.Answers {
			answer(f.To, f.Frame)
		} else {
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

// post queues an event in its actor's mailbox, and wakes the actor.
func (d *driver) post(ev replica.Event) { d.mailboxes[replica.ActorOf(ev)].put(ev) }

// tick wakes every actor once per tick. Each actor's turn then reads the clock.
func (d *driver) tick() {
	ticker := time.NewTicker(settings.TickMS * time.Millisecond)
	defer ticker.Stop()
	for {
		select {
		case <-d.stop:
			return
		case <-ticker.C:
			d.runOrWake(1 << replica.ToCore)
			d.mailboxes[replica.ToLog].signal()
			d.mailboxes[replica.ToApply].signal()
		}
	}
}

// fail records the first fatal error, and closes d.failed.
func (d *driver) fail(err error) {
	d.failOnce.Do(func() {
		d.err = err
		close(d.failed)
	})
}

// infoEvents are logged at info level, for operators; all others at debug level.
var infoEvents = []raft.EventKind{
	raft.EventBecameLeader, raft.EventLeaderLost, raft.EventTruncated, raft.EventConfigCommitted,
	raft.EventConfigRolledBack, raft.EventSnapshotNeeded, raft.EventSnapshotInstalled,
	raft.EventTransferStarted, raft.EventTransferAborted, raft.EventMemberDropped, raft.EventConflict,
}

// logRaftEvent counts and logs a Raft event.
func (d *driver) logRaftEvent(ev raft.Event) {
	d.metrics.RaftEvent(ev)
	level := slog.LevelDebug
	if slices.Contains(infoEvents, ev.Kind) {
		level = slog.LevelInfo
	}
	ctx := context.Background()
	if !d.log.Enabled(ctx, level) {
		return
	}
	attrs := []slog.Attr{slog.Uint64("term", uint64(ev.Term))}
	if ev.Reason != raft.ReasonNone {
		attrs = append(attrs, slog.String("reason", ev.Reason.String()))
	}
	if ev.Peer != 0 {
		attrs = append(attrs, slog.String("peer", ev.Peer.String()))
	}
	if ev.Index != 0 {
		attrs = append(attrs, slog.Uint64("index", uint64(ev.Index)))
	}
	d.log.LogAttrs(ctx, level, "raft: "+ev.Kind.String(), attrs...)
}
