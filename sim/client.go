package sim

import (
	"errors"

	"github.com/holdfast-db/holdfast/linearizability"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
)

// errConnectionLost is a client's error when the member's process exits.
var errConnectionLost = errors.New("sim: connection lost")

// workload is all clients and watchers of a run.
type workload struct {
	w       *World
	clients []*client
	streams []*watchStream
	leases  *leaseBook
	ops     []*op
	watches []*linearizability.Watch
	// revisionSeen is the largest revision in any response that a client has received.
	revisionSeen int64
	// answering is the time at which the current step's responses leave the member.
	answering int64
	weights   int
	eager     [2]*client // read back what others have written
	// Until readBackUntil, every write is read back from the member readBackFrom.
	readBackFrom  raft.NodeID
	readBackUntil int64
	locks         lockBook
}

func newWorkload(w *World) *workload {
	l := &workload{w: w, revisionSeen: 1}
	l.leases = newLeaseBook(w)
	for _, weight := range w.plan.Load.Weights {
		l.weights += weight
	}
	return l
}

func (l *workload) start() {
	for i := range l.w.plan.Load.Clients {
		c := &client{w: l.w, id: i + 1, known: map[string]mvcc.KeyValue{}}
		l.clients = append(l.clients, c)
		c.next(nil)
	}
	l.startEager()
	l.startLockers()
	l.startUsers()
	for i := range l.w.plan.Load.Watchers {
		s := newWatchStream(l.w, i)
		if l.w.plan.Load.Users {
			s.user = userName(i)
		}
		l.streams = append(l.streams, s)
		s.reconnect(0)
	}
}

// kind draws the kind of the next operation.
func (l *workload) kind() opKind {
	r := l.w.loadDraw.IntN(l.weights)
	for k, weight := range l.w.plan.Load.Weights {
		if r -= weight; r < 0 {
			return opKind(k)
		}
	}
	panic("sim: weights don't add up")
}

// travel draws the one-way latency between a client and a member, µs.
func (l *workload) travel() int64 {
	if l.w.jitters() { // the same mean, with a LAN's spread
		return 300 + l.w.loadDraw.Around(50)
	}
	return 50 + l.w.loadDraw.Around(300)
}

// anyMember draws a member of the committed configuration. That includes learners, although they serve only
// serializable reads.
func (l *workload) anyMember(d draw) raft.NodeID {
	members := l.w.oracle.config.Members
	for {
		// Few clients have the address of a member that was never started.
		if id := members[d.IntN(len(members))].ID; !l.w.node(id).absent || d.Percent(2) {
			return id
		}
	}
}

// connectionsLost tells the clients of a member that its process has ended.
func (l *workload) connectionsLost(n *Node) {
	for _, c := range l.clients {
		if o := c.busy; o != nil && o.node == n && o.request != nil {
			l.w.at(l.w.loadDraw.Between(100, 5000), eventClient, 0, func() {
				if o.answer == AnswerPending {
					c.finish(o, AnswerAmbiguous, errConnectionLost)
				}
			})
		}
	}
	for _, s := range l.streams {
		if s.node == n {
			s.reconnect(l.w.loadDraw.Between(100, 200*millisecond))
		}
	}
}

// quiet stops the clients from starting new operations.
func (l *workload) quiet() {
	for _, c := range l.clients {
		c.stop = true
	}
}

func (l *workload) idle() bool {
	for _, c := range l.clients {
		if c.busy != nil {
			return false
		}
	}
	return true
}

// resume restarts the clients after quiet.
func (l *workload) resume() {
	for _, c := range l.clients {
		if c.stop {
			c.stop = false
			if c.busy == nil {
				c.next(nil)
			}
		}
	}
}

// client issues one operation at a time, as a thread of an application does.
type client struct {
	w      *World
	id     int
	user   string // "" for an anonymous client
	node   raft.NodeID
	seq    int
	values int
	nested int // counts the nested keys of the transaction being generated
	busy   *op
	stop   bool
	// role, chooses this client's requests instead of the workload, unless it is nil.
	role clientRole
	// measuring: the client belongs to a load or to the probes of a scenario.
	measuring bool
	// known holds the last version that the client read of each key, for transaction comparisons.
	known map[string]mvcc.KeyValue
	// heard is the highest revision received on the current connection, which leads to process heardEpoch of heardNode.
	heard      int64
	heardNode  *Node
	heardEpoch uint64
	// flows holds the client's flow at each process that it has reached.
	flows map[process]*replica.Flow
}

// flowAt returns the client's flow at a member's current process.
func (c *client) flowAt(n *Node) *replica.Flow {
	p := process{n, n.epoch}
	if c.flows == nil {
		c.flows = map[process]*replica.Flow{}
	}
	if c.flows[p] == nil {
		c.flows[p] = &replica.Flow{}
	}
	return c.flows[p]
}

// clientRole replaces a client's random operations with specific behavior.
type clientRole interface {
	// next is called whenever the client becomes idle. ended is the completed operation, or nil at the start.
	next(c *client, ended *op)
}

func (c *client) next(ended *op) {
	if c.stop {
		return
	}
	if c.role != nil {
		c.role.next(c, ended)
		return
	}
	c.w.at(c.w.loadDraw.Around(c.w.plan.Load.ThinkMean), eventClient, 0, c.issue)
}

// issue draws an operation, chooses a member and sends it there.
func (c *client) issue() {
	if c.stop || c.busy != nil {
		return
	}
	o := &op{kind: c.w.load.kind()}
	c.compose(o)
	c.chooseNode()
	c.send(o)
}

// send begins an operation at the chosen member.
func (c *client) send(o *op) {
	w := c.w
	w.load.leases.touch(o.lease)
	c.seq++
	o.client, o.seq, o.call, o.floor = c.id, c.seq, w.now, w.load.revisionSeen
	o.node = w.node(c.node)
	o.epoch = o.node.epoch
	c.busy = o
	w.load.ops = append(w.load.ops, o)
	w.count.add(CountOps)
	w.meter.noteSent(c, o)
	if c.measuring {
		w.addTimeout(c, o)
	} else {
		w.at(w.plan.Load.Timeout, eventClient, 0, func() { c.giveUp(o) })
	}
	if w.phase == PhaseChaos && w.loadDraw.Chance(w.plan.Load.LostPPM) {
		w.count.add("requests lost on the way")
		return
	}
	w.at(w.load.travel()+c.distance(o.node), eventRequest, uint8(c.node), func() { c.reach(o) })
}

func (c *client) chooseNode() {
	d := c.w.loadDraw
	if c.node == 0 || c.w.node(c.node).removed || d.Percent(c.w.plan.Load.SwitchPercent) {
		c.node = c.w.load.anyMember(d)
	}
}

// arrive submits the operation to the member, if the member is running and reachable.
func (c *client) arrive(o *op) {
	n := o.node
	if o.answer != AnswerPending {
		return // the client has timed out and closed the connection
	}
	if !n.up {
		o.arrived = c.w.now
		c.finish(o, AnswerRefused, replica.ErrStopped)
		c.node = 0
		return
	}
	if !n.reachable() {
		return // lost in a partition
	}
	o.epoch, o.arrived = n.epoch, c.w.now
	o.caller = n.caller(c.user)
	r := &replica.Request{Done: func(rep replica.Reply) { c.replied(o, rep) }, Lease: o.lease, Caller: o.caller, Flow: c.flowAt(n)}
	o.request = r
	n.checker.expectAnswer(o)
	switch {
	case o.write():
		r.Kind, r.Body = replica.Write, state.AppendBody(nil, o.body)
	case o.query != nil && (o.query.Serializable || n.skipsReadIndex()):
		o.unconfirmed = !o.query.Serializable
		n.enqueue(replica.ReadLocalEvent{Request: r})
		return
	case o.query != nil:
		r.Kind = replica.Read
	case o.kind == opKeepAlive:
		r.Kind = replica.KeepAlive
	default:
		r.Kind = replica.TimeToLive
	}
	n.enqueue(replica.SubmitEvent{Requests: []*replica.Request{r}})
}

// replied checks a response during the actor's step, whether or not the response will reach the client.
func (c *client) replied(o *op, rep replica.Reply) {
	w, n := c.w, o.node
	if o.kind == opKeepAlive && rep.Err == nil && rep.TTL > 0 && rep.GrantedTTL == 0 {
		c.clearCheckpoint(o, rep)
		return
	}
	if o.serverAnswer != AnswerPending {
		w.unsafe("R10 one answer a request", uint8(n.id), "%s received two responses", o.text())
	}
	o.serverAnswer, o.err = classify(rep.Err), rep.Err
	if o.kind == opKeepAlive && !o.clearing {
		n.checker.checkRenewalRefusal(o)
	}
	n.checker.checkWithheld(o, rep)
	if n.damage.memory == memorySpoilt {
		return // the client has lost its connection (see doSpoil), and no member can avoid wrong responses before its verdict
	}
	if rep.View != nil && o.query != nil {
		c.readLater(o, rep)
		return
	}
	w.checkReply(o, rep)
	c.respond(o, w.load.answering-w.now)
}

// clearCheckpoint commits the removal of a lease's TTL checkpoint before a keep-alive is acknowledged, as the server
// does.
func (c *client) clearCheckpoint(o *op, renewed replica.Reply) {
	n := o.node
	o.clearing = true
	r := &replica.Request{Kind: replica.Write, Flow: c.flowAt(n), Body: state.AppendBody(nil, &state.LeaseCheckpointRequest{
		Checkpoints: []state.LeaseCheckpoint{{ID: o.lease}},
	})}
	r.Done = func(rep replica.Reply) {
		answer := replica.Reply{Err: rep.Err, TTL: renewed.TTL, GrantedTTL: renewed.TTL, Term: renewed.Term}
		if rep.Err == nil {
			answer.Err = rep.Result.Err
		}
		c.replied(o, answer)
	}
	n.later(c.w.reactions.Between(1, 500), eventReply, func() {
		c.w.count.add("checkpoints taken back")
		n.enqueue(replica.SubmitEvent{Requests: []*replica.Request{r}})
	})
}

// readLater evaluates a read against its view, sometimes much later: a view
// must not change under its reader.
func (c *client) readLater(o *op, rep replica.Reply) {
	delay := c.w.load.answering - c.w.now
	if !c.measuring && c.w.loadDraw.Percent(10) {
		delay += c.w.loadDraw.Between(0, 50*millisecond)
	}
	view := rep.View
	applied := c.w.oracle.model.Revision
	o.node.later(delay, eventReply, func() {
		c.w.checkRead(o, view, applied)
		c.respond(o, 0)
	})
}

// respond sends the response to the client after delay µs.
func (c *client) respond(o *op, delay int64) {
	w, n := c.w, o.node
	leave := func() {
		if !n.reachable() || w.phase == PhaseChaos && w.loadDraw.Chance(w.plan.Load.LostPPM) {
			w.count.add("answers lost on the way")
			return
		}
		sent := w.now
		w.at(w.load.travel()+c.distance(n), eventReply, uint8(n.id), func() {
			if o.answer == AnswerPending {
				o.responded = sent
				c.finish(o, o.serverAnswer, o.err)
			}
		})
	}
	n.later(delay, eventReply, func() { n.capacity.Send(o.responseBytes(), leave) })
}

func (c *client) giveUp(o *op) {
	if o.answer == AnswerPending {
		c.w.count.add("client timeouts")
		c.finish(o, AnswerAmbiguous, replica.ErrTimeout)
	}
}

// finish ends an operation for its client.
func (c *client) finish(o *op, a Answer, err error) {
	w := c.w
	o.answer, o.err, o.ret = a, err, w.now
	w.load.leases.touch(o.lease)
	c.busy = nil
	w.meter.noteEnded(c, o)
	w.trace.mark(w.now, eventReply, uint8(o.node.id), uint64(o.client)<<32|uint64(o.seq), uint64(a), uint64(o.revision))
	if w.trace.verbose() {
		w.trace.line(w.now, eventReply, uint8(o.node.id), "%s: %v revision %d %v", o.text(), a, o.revision, err)
	}
	switch a {
	case AnswerOK:
		w.count.add(CountAcked)
		c.checkSession(o)
		c.learn(o)
		w.load.readBack(o)
	case AnswerAmbiguous:
		w.count.add(CountAmbiguous)
		c.node = 0
	default:
		w.count.add("operations refused")
		if w.loadDraw.Percent(50) {
			c.node = 0
		}
	}
	c.next(o)
}

// learn records the revision and the keys of a response.
func (c *client) learn(o *op) {
	c.w.load.revisionSeen = max(c.w.load.revisionSeen, o.revision)
	if o.read != nil {
		for _, kv := range o.read.KVs {
			c.known[string(kv.Key)] = kv
		}
	}
}

func (a Answer) String() string {
	return [...]string{"pending", "ok", "refused", "ambiguous"}[a]
}

// classify maps a reply's error to an outcome, as documented in member/replica/api.go.
func classify(err error) Answer {
	switch {
	case err == nil:
		return AnswerOK
	case errors.Is(err, replica.ErrTimeout), errors.Is(err, replica.ErrTimeoutLeaderFailed),
		errors.Is(err, replica.ErrTimeoutConnLost), errors.Is(err, replica.ErrStopped):
		return AnswerAmbiguous
	default:
		return AnswerRefused
	}
}

// eagerReader reads from any member right after another client's write is acknowledged, when a stale read is most
// likely.
type eagerReader struct{}

// next does nothing: readBack decides when to read.
func (eagerReader) next(*client, *op) {}

func (l *workload) startEager() {
	for i := range l.eager {
		l.eager[i] = &client{w: l.w, id: len(l.clients) + 1, known: map[string]mvcc.KeyValue{}, role: eagerReader{}}
		l.clients = append(l.clients, l.eager[i])
	}
}

// reader returns an idle eager reader, or nil. There are two, because the first may be waiting for a paused leader.
func (l *workload) reader() *client {
	for _, c := range l.eager {
		if !c.stop && c.busy == nil {
			return c
		}
	}
	return nil
}

// readingBack reports whether every write is read back from one member now.
func (l *workload) readingBack() bool { return l.readBackFrom != 0 && l.w.now < l.readBackUntil }

// readBack may follow an acknowledged write with a read, or a revocation with a keep-alive. Half of these requests go
// to a member that considers itself the leader, and may be stale.
func (l *workload) readBack(o *op) {
	d := l.w.loadDraw
	if !o.write() || !l.readingBack() && !d.Percent(l.w.plan.Load.EagerPercent) {
		return
	}
	if grant, ok := o.body.(*state.LeaseGrantRequest); ok {
		if !l.leases.byID[grant.ID].program {
			l.renewLate(o, grant.TTL)
		}
		return
	}
	l.w.at(d.Between(0, 2*millisecond), eventClient, 0, func() {
		c := l.reader()
		if c == nil {
			return
		}
		c.node = l.anyMember(d)
		if d.Percent(50) {
			c.node = l.anyLeader(d, c.node)
		}
		if l.readingBack() {
			c.node = l.readBackFrom
		}
		switch b := o.body.(type) {
		case *mvcc.PutRequest:
			c.send(&op{kind: opGet, query: &mvcc.RangeRequest{Key: b.Key}})
		case *state.LeaseRevokeRequest:
			c.send(&op{kind: opKeepAlive, lease: b.ID})
		default:
			c.send(&op{kind: opGet, query: &mvcc.RangeRequest{Key: c.key()}})
		}
	})
}

// anyLeader draws a member that considers itself the leader, in any term.
func (l *workload) anyLeader(d draw, otherwise raft.NodeID) raft.NodeID {
	var list []raft.NodeID
	for _, m := range l.w.oracle.config.Members {
		if n := l.w.node(m.ID); n.up && n.last.role == raft.Leader {
			list = append(list, m.ID)
		}
	}
	if len(list) == 0 {
		return otherwise
	}
	return list[d.IntN(len(list))]
}

// renewLate sends keep-alives that race with a lease's expiry. Each must either extend the lease or report that the
// lease is gone.
func (l *workload) renewLate(o *op, ttl int64) {
	c, d := l.eager[0], l.w.loadDraw
	for range 3 {
		late := d.Between(0, 12) * l.w.plan.Raft.TickMicros
		l.w.at(ttl*second+late-(l.w.now-o.call), eventClient, 0, func() {
			if c.stop || c.busy != nil {
				return
			}
			c.node = l.anyLeader(d, l.anyMember(d))
			c.send(&op{kind: opKeepAlive, lease: o.lease})
		})
	}
}
