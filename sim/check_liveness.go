package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
)

// converge is V1: once the faults have ended, a majority whose members reach
// each other elects a leader, accepts writes, brings every remaining member to
// the same index, revision and hash, delivers every event to every watcher, and
// ends every lease that is not renewed. The clients go on for a while, then
// stop.
func (w *World) converge(p Phase) {
	w.enter(p)
	began := w.now
	w.load.resume()
	w.runUntil(w.now+second, nil)
	w.awaitWrites(began)
	if w.plan.Load.Clients > 0 {
		if p == PhaseConverge && w.plan.Seed%3 == 0 {
			w.calmTransfer()
		}
		w.runUntil(w.now+w.plan.Converge, w.everyTenMillis(func() bool { return w.count[CountOps] >= opsMin }))
	}
	if w.plan.Load.Users && !w.runUntil(w.now+w.plan.Converge, w.everyTenMillis(func() bool { return !w.oracle.model.Auth.Now().Enabled() })) {
		w.fail(Stuck, "V1 a leader takes writes", 0, "authentication could not be disabled: %s", w.clusterStatus())
	}
	if p == PhaseConverge && w.plan.Load.Clients > 0 && w.plan.Seed%3 != 0 {
		w.calmDisk()
	}
	w.load.quiet()
	end := w.now + w.plan.Converge
	if !w.runUntil(end, w.everyTenMillis(w.converged)) {
		w.endIfQuorumLostEntries()
		w.fail(Stuck, "V1 the cluster converges", 0, "%s after the last fault: %s", micros(w.now-began), w.clusterStatus())
	}
	w.trace.line(w.now, eventPhase, 0, "converged %s after the last fault", micros(w.now-began))
}

// awaitWrites waits until a write of this phase is acknowledged.
func (w *World) awaitWrites(began int64) {
	done := func() bool {
		for i := len(w.load.ops) - 1; i >= 0 && w.load.ops[i].call >= began; i-- {
			if o := w.load.ops[i]; o.write() && o.answer == AnswerOK {
				return true
			}
		}
		return false
	}
	if w.plan.Load.Clients == 0 {
		done = w.probe()
	}
	if !w.runUntil(w.now+w.plan.Converge, w.everyTenMillis(done)) {
		w.endIfQuorumLostEntries()
		w.fail(Stuck, "V1 a leader takes writes", 0, "%s after the last fault: %s", micros(w.now-began), w.clusterStatus())
	}
}

// outForGood reports whether this member won't take part, or not again: it was left
// broken, was stopped by damage, has a disk that only an operator may replace, or
// was never started.
func (n *Node) outForGood() bool {
	return n.broken || n.absent || n.removed || n.predatesForce() || n.forgetful() && n.w.plan.neverRejoin()
}

// beyondBudget reports whether so many disks are damaged that the rest need not
// go on: in the committed configuration, or in one that a member's log holds,
// which may be the promotion of a voter that was under way when its disk was
// damaged.
func (w *World) beyondBudget() bool {
	if !w.plan.BeyondBudget {
		return false
	}
	whole := func(n *Node) bool { return !n.damaged && !n.broken && !n.abandoned }
	if !w.quorum(&w.oracle.config, whole) {
		return true
	}
	return slices.ContainsFunc(w.survivors(), func(n *Node) bool { return !w.quorum(&n.config0, whole) })
}

// runBeyondBudget ends a run whose cluster need not come back: members may
// stop, but their answers must still be right.
func (w *World) runBeyondBudget() {
	w.count.add(CountBeyond)
	w.enter(PhaseConverge)
	w.load.resume()
	w.runUntil(w.now+10*second, nil)
	w.load.quiet()
	w.runUntil(w.now+w.plan.Load.Timeout+second, nil)
	w.checkRefusals()
}

// everyTenMillis keeps an expensive condition from being evaluated after each
// event.
func (w *World) everyTenMillis(ask func() bool) func() bool {
	next := w.now
	return func() bool {
		if w.now < next {
			return false
		}
		next = w.now + 10*millisecond
		for _, s := range w.load.streams {
			s.checkDelivery()
		}
		return ask()
	}
}

// survivors lists the members that must converge: those of the committed
// configuration that were not left broken.
func (w *World) survivors() []*Node {
	var list []*Node
	for _, m := range w.oracle.config.Members {
		if n := w.node(m.ID); !n.outForGood() {
			list = append(list, n)
		}
	}
	return list
}

func (w *World) converged() bool {
	if !w.load.idle() || w.oracle.config.Joint() || slices.ContainsFunc(w.oracle.config.Members, w.joins) {
		return false
	}
	last := uint64(len(w.oracle.log))
	for _, n := range w.survivors() {
		if !n.up || n.last.applied != last || n.last.commit != raft.Index(last) || n.unhealed > 0 {
			return false
		}
	}
	if w.leader() == nil || w.load.leases.pending() || slices.ContainsFunc(w.nodes, (*Node).goesOn) {
		return false
	}
	for _, s := range w.load.streams {
		if !s.caughtUp() {
			return false
		}
	}
	return true
}

// joins reports whether a member that was added as a voter is still to become one.
func (w *World) joins(m raft.Member) bool { return m.Joining && !w.node(m.ID).outForGood() }

// clusterStatus describes all members and lagging watchers, for the report of a
// stuck cluster.
func (w *World) clusterStatus() string {
	var b strings.Builder
	fmt.Fprintf(&b, "committed %d, revision %d, joint %v, %d leases, clients idle %v;", len(w.oracle.log), w.oracle.model.Revision,
		w.oracle.config.Joint(), len(w.oracle.model.Granted), w.load.idle())
	for _, n := range w.nodes {
		if n.removed || n.life == 0 {
			continue
		}
		fmt.Fprintf(&b, " n%d", n.id)
		if n.waiting() {
			fmt.Fprintf(&b, " waits: %v", n.host.Condition)
		} else if !n.up {
			b.WriteString(" down")
		} else {
			s := raftOf(n.rep).Status()
			fmt.Fprintf(&b, " %v term %d leader n%d commit %d applied %d last %d config %v", s.Role, s.Term, s.Leader, s.Commit, n.last.applied, s.Last, s.Config.Config)
		}
		if n.broken {
			b.WriteString(" (left broken)")
		}
		b.WriteByte(';')
	}
	for _, s := range w.load.streams {
		if !s.caughtUp() {
			fmt.Fprintf(&b, " stream %d (on n%v) lags:", s.index, s.where())
			for _, at := range s.watchers {
				fmt.Fprintf(&b, " %s created %v from %d heard %d caught up %v partial %v,", at.text(), at.created, at.from, at.heard, at.caughtUp(), at.partial)
			}
		}
	}
	return b.String()
}

func (s *watchStream) where() raft.NodeID {
	if s.node == nil {
		return 0
	}
	return s.node.id
}

// checkEnd is the full check after the last convergence.
func (w *World) checkEnd() {
	var first *Node
	for _, n := range w.survivors() {
		n.checkModel(stateOf(n.rep).View())
		if first == nil {
			first = n
		}
		if got, want := stateOf(n.rep).Hash(), stateOf(first.rep).Hash(); got != want {
			w.unsafe("M1 equal index, equal state", uint8(n.id), "at the end of the run, n%d has state hash %016x, n%d has %016x", first.id, want, n.id, got)
		}
	}
	w.checkRefusals()
	w.checkBounded()
	w.checkIdle()
}

// refusal is a member's answer that it lacks the entry before those that it was
// sent.
type refusal struct {
	from raft.NodeID
	prev raft.Index
}

// refusals lists those that a core is about to process.
func refusals(batch []replica.Event) (list []refusal) {
	for _, ev := range batch {
		if m := replica.MessageOf(ev); m != nil && m.Type == raft.AppendEntriesReply && m.Reject {
			list = append(list, refusal{m.From, m.RejectedPrev.Index})
		}
	}
	return list
}

// checkSearch is a part of V1: a leader that looks for the place where a log
// still agrees with its own looks further back after each refusal, down to
// where only a snapshot helps. A leader that sends the same question again
// would do so for ever.
func (n *Node) checkSearch(heard []refusal, trace []raft.Event) {
	for i := range trace {
		ev := &trace[i]
		if ev.Kind != raft.EventMatchLost || ev.Reason != raft.ReasonRejected {
			continue
		}
		further := false
		for _, r := range heard {
			further = further || r.from == ev.Peer && ev.Index < r.prev
		}
		if !further {
			n.w.fail(Stuck, "V1 a leader looks further back after a refusal", uint8(n.id),
				"n%d rejected entries (%v), but the leader probes index %d next", ev.Peer, heard, ev.Index)
		}
		n.w.count.add("refusals that led further back")
	}
}

// transferTries is more than one because a slow disk may use up the election
// timeout that a single attempt gets.
const transferTries = 6

// calmTransfer is V1 for operators: with nothing broken, and clients writing
// all the time, leadership can be transferred. A leader that went on accepting
// writes meanwhile would never see its successor caught up (thesis §3.10).
func (w *World) calmTransfer() {
	for range transferTries {
		n := w.leader()
		to := w.successor(n)
		if to == nil {
			return
		}
		if w.transferTo(n, to) {
			w.count.add("transfers in calm")
			return
		}
		w.runUntil(w.now+int64(w.plan.Raft.ElectionTicks)*w.plan.Raft.TickMicros, nil)
	}
	w.fail(Stuck, "V1 a transfer succeeds in calm", 0, "%d attempts failed; %s", transferTries, w.clusterStatus())
}

// successor is another voter that is up and reachable; nil if there is none.
func (w *World) successor(leader *Node) *Node {
	if leader == nil {
		return nil
	}
	for _, n := range w.survivors() {
		m, _ := w.oracle.config.Find(n.id)
		linked := w.net.open(n.id, leader.id) && w.net.open(leader.id, n.id)
		if n != leader && n.up && m.Voter && linked && n.last.commit+10 > leader.last.commit {
			return n
		}
	}
	return nil
}

// transferTo asks for one transfer and waits for its answer.
func (w *World) transferTo(n, to *Node) bool {
	answered, ok := false, false
	r := &replica.Request{Kind: replica.TransferLeader, Member: to.id}
	r.Done = func(rep replica.Reply) {
		answered, ok = true, rep.Err == nil
		w.trace.line(w.now, eventReply, uint8(n.id), "transfer to n%d: %v", to.id, rep.Err)
	}
	n.enqueue(replica.SubmitEvent{Requests: []*replica.Request{r}})
	timeout := 4 * int64(w.plan.Raft.ElectionTicks) * w.plan.Raft.TickMicros
	w.runUntil(w.now+timeout, func() bool { return answered })
	return ok || w.elected.leaders[w.elected.newest] == to.id
}

// calmDisk is V1 for a single bad disk: with nothing else broken, and clients writing
// all the time, the leader's disk fills up, or a sync of it never returns. Writes
// through another member must go on, and leadership must move on by itself.
func (w *World) calmDisk() {
	n := w.leader()
	other := w.successor(n)
	if other == nil || !w.quorum(&w.oracle.config, func(o *Node) bool { return o != n && w.healthy(o) }) {
		return
	}
	if w.plan.Seed%2 == 0 {
		n.disk.full = true
		n.fs.SetSpace(n.fs.Used())
		w.keepWriting(n, other, "V1 writes go on while the leader's disk is full")
		n.disk.full = false
		n.fs.SetSpace(-1)
		return
	}
	n.disk.hang = true
	life := n.life
	w.keepWriting(n, other, "V1 writes go on while the leader's disk hangs")
	if n.life == life { // only an operator can end the process
		n.disk.hang = false
		n.kill()
		w.faults.notifyClosed(n)
		n.start()
	}
}

// healthy reports whether a member is up, and linked to all others.
func (w *World) healthy(n *Node) bool {
	if !n.up || n.outForGood() || n.damaged {
		return false
	}
	for _, m := range w.oracle.config.Members {
		if m.ID != n.id && !(w.net.open(n.id, m.ID) && w.net.open(m.ID, n.id)) {
			return false
		}
	}
	return true
}

// calmPuts fill the reserve of the largest segments, and what may wait in memory.
const calmPuts = 400

// stayFull lets other programs take what the member has set free on a full disk. With
// the room of a log that a snapshot has just cut, it could write on for long.
func (n *Node) stayFull() {
	if n.disk.full {
		n.fs.SetSpace(n.fs.Used())
	}
}

// keepWriting puts through one member until another one than n leads, and then a few
// more times. Between two acknowledged puts there is a new leader's pause before it
// gives up a slow disk, and the patience of a client.
func (w *World) keepWriting(n, through *Node, check string) {
	election := int64(w.plan.Raft.ElectionTicks) * w.plan.Raft.TickMicros
	limit := 15*election + 2*w.plan.Load.Timeout
	more := 5
	for i := 0; i < calmPuts && more > 0; i++ {
		acked := false
		for end := w.now + limit; !acked; {
			o := &op{kind: opPut, given: true, body: &mvcc.PutRequest{Key: []byte("calm"), Value: []byte(micros(w.now).String() + strings.Repeat(" ", 2000))}}
			w.oneShotClient(through).send(o)
			w.runUntil(end, func() bool { return o.answer != AnswerPending })
			if acked = o.answer == AnswerOK; !acked && w.now >= end {
				w.fail(Stuck, check, uint8(n.id), "no put through n%d is acknowledged within %s; %s", through.id, micros(limit), w.clusterStatus())
			}
		}
		w.runUntil(w.now+election/10, nil)
		n.stayFull()
		if w.leader() != n {
			more--
		}
	}
	if more > 0 {
		w.fail(Stuck, check, uint8(n.id), "the member is still the leader after %d puts; %s", calmPuts, w.clusterStatus())
	}
	w.count.add("leaders replaced for their disk in calm")
}

// What V2 allows: the time that a cluster gets to settle on a leader with links
// that never come back, and how many terms may begin after that; times are in the
// longest election timeout that a member can draw.
const (
	stableSettle     = 5
	stableWatch      = 12
	stableChangesMax = 1
)

// stable is V2: under a permanent one-way cut, a bridge or a member that
// receives nothing, a cluster in which some member reaches a quorum both ways
// settles on a leader and stays with it. That needs pre-votes (a member that
// can't win raises no term), leases (a member that hears a leader elects no
// other) and a leader that steps down when it hears no quorum (Cloudflare 2020;
// openraft #2080).
func (w *World) stable() {
	d := newDraw(w.plan.Seed, "stable")
	members := w.oracle.config.Members
	if !w.plan.Stable || len(members) < 3 || w.oracle.config.Joint() {
		return
	}
	w.enter(PhaseStable)
	links, what := drawTopology(d, members)
	open := w.faults.cut(links)
	w.trace.line(w.now, eventFault, 0, "for good: %s", what)
	w.count.add("stable " + what)
	timeout := 2 * int64(w.plan.Raft.ElectionTicks) * w.plan.Raft.TickMicros
	w.runUntil(w.now+stableSettle*timeout, nil)
	if w.electable() && w.faults.settled() {
		w.watchStable(what, micros(stableWatch*timeout))
	}
	open()
}

// watchStable counts the terms that begin from now on, and expects acknowledged
// writes.
func (w *World) watchStable(what string, span micros) {
	before, began := w.elected.opened, w.now
	w.runUntil(w.now+int64(span), nil)
	if n := w.elected.opened - before; n > stableChangesMax {
		w.fail(Stuck, "V2 stable under permanent faults", 0, "%d terms began within %s under %s; %s", n, span, what, w.clusterStatus())
	}
	for i := len(w.load.ops) - 1; i >= 0 && w.load.ops[i].call >= began; i-- {
		if o := w.load.ops[i]; o.write() && o.answer == AnswerOK {
			return
		}
	}
	w.fail(Stuck, "V2 stable under permanent faults", 0, "no write was acknowledged within %s under %s; %s", span, what, w.clusterStatus())
}

// electable reports whether some voter is up that has links both ways to enough
// others whose logs are not ahead of its own: then it, or one like it, must
// become the leader. Links alone are not enough: if a minority is left broken,
// the only member that reaches a quorum may lack the last committed entries,
// and without a leader no member sends them to it.
func (w *World) electable() bool {
	c := &w.oracle.config
	for _, n := range w.live() {
		me, _ := c.Find(n.id)
		would := func(o *Node) bool {
			return o.up && !o.outForGood() && (o == n || w.net.open(n.id, o.id) && w.net.open(o.id, n.id) && !o.ahead(n))
		}
		if me.Voter && !n.outForGood() && w.quorum(c, would) {
			return true
		}
	}
	return false
}

// ahead reports whether a member's log is more up to date than another's (Raft
// §5.4.1), so that it would refuse it its vote.
func (n *Node) ahead(other *Node) bool {
	return later(endOf(raftOf(n.rep)), endOf(raftOf(other.rep)))
}

// drawTopology chooses the links that are gone for good.
func drawTopology(d draw, members []raft.Member) (links [][2]raft.NodeID, what string) {
	id := func(i int) raft.NodeID { return members[i%len(members)].ID }
	at := d.IntN(len(members))
	switch d.IntN(5) {
	case 0:
		return [][2]raft.NodeID{{id(at), id(at + 1)}}, "one way"
	case 1:
		return [][2]raft.NodeID{{id(at), id(at + 1)}, {id(at + 1), id(at)}}, "both ways"
	case 2:
		for i := 1; i < len(members); i++ {
			links = append(links, [2]raft.NodeID{id(at + i), id(at)})
		}
		return links, "deaf"
	case 3:
		for i := 1; i < len(members); i++ {
			links = append(links, [2]raft.NodeID{id(at), id(at + i)})
		}
		return links, "mute"
	}
	for i := 1; i < len(members); i++ {
		for j := 1; j < len(members); j++ {
			if (i <= len(members)/2) != (j <= len(members)/2) {
				links = append(links, [2]raft.NodeID{id(at + i), id(at + j)})
			}
		}
	}
	return links, "bridge"
}

// What V7 allows, in syncs and in election timeouts. A term or a vote takes two syncs and may
// wait for others, so an election and a commit take up to ten; the rest is for split votes.
const (
	slowElectionSyncs, slowElectionTimeouts = 50, 30
	slowWatchSyncs, slowWatchTimeouts       = 20, 15
)

// checkSlowDisks is V7: some or all disks become slow and stay so, with syncs of up to ten
// election timeouts. The cluster loses its leader, or all members restart. Then a leader must be
// elected, commit, and stay.
func (w *World) checkSlowDisks() {
	d := newDraw(w.plan.Seed, "slow disks")
	members := w.survivors()
	if !w.plan.Drawn || w.program != nil || !d.percent(30) || len(members) < len(w.oracle.config.Members) ||
		slices.ContainsFunc(members, func(n *Node) bool { return !w.healthy(n) }) {
		return
	}
	election := int64(w.plan.Raft.ElectionTicks) * w.plan.Raft.TickMicros
	sync, share := election*pick[int64](d, 6, 12, 30, 100)/10, pick(d, 60, 100)
	for _, n := range members {
		if d.percent(share) {
			n.disk.slow = sync
			w.trace.line(w.now, eventFault, uint8(n.id), "for good: syncs take %s", micros(sync))
		}
	}
	down := w.loseLeader(members, d)
	w.awaitSlowCommit(slowElectionSyncs*sync + slowElectionTimeouts*election)
	w.watchSlowLeader(slowWatchSyncs*sync+slowWatchTimeouts*election, max(sync/2, election))
	w.count.add("elections on slow disks")

	for _, n := range members {
		n.disk.slow = 0
	}
	if down != nil {
		down.start()
	}
	if !w.runUntil(w.now+sync+w.plan.Converge, w.everyTenMillis(w.converged)) {
		w.fail(Stuck, "V1 the cluster converges", 0, "after slow disks: %s", w.clusterStatus())
	}
}

// loseLeader kills the leader, which it returns, or restarts all members.
func (w *World) loseLeader(members []*Node, d draw) *Node {
	leader := w.leader()
	if leader != nil && d.percent(60) && w.quorum(&w.oracle.config, func(n *Node) bool { return n != leader }) {
		if leader.kill(); d.percent(50) {
			w.faults.notifyClosed(leader)
		}
		return leader
	}
	for _, n := range members {
		n.kill()
	}
	for _, n := range members {
		n.start()
	}
	return nil
}

// awaitSlowCommit waits until a leader has committed an entry of its own term.
func (w *World) awaitSlowCommit(limit int64) {
	committed := func() bool {
		n := w.leader()
		if n == nil {
			return false
		}
		term, _ := raftOf(n.rep).TermAt(n.last.commit)
		return term == n.last.term
	}
	if !w.runUntil(w.now+limit, w.everyTenMillis(committed)) {
		w.fail(Stuck, "V7 slow disks elect a leader", 0, "no leader commits within %s: %s", micros(limit), w.clusterStatus())
	}
}

// watchSlowLeader sends a put after each pause. Its client may time out, so the log counts, not
// the response. Leadership may move once, from a slow disk to a fast one.
func (w *World) watchSlowLeader(span, pause int64) {
	term, committed := w.elected.newest, len(w.oracle.log)
	var terms []raft.Term
	watchUntil := func(end int64) {
		for ; w.now < end; w.runUntil(w.now+pause, nil) {
			n := w.leader()
			if n == nil {
				continue
			}
			if n.last.term != term && !slices.Contains(terms, n.last.term) {
				terms = append(terms, n.last.term)
			}
			w.oneShotClient(n).send(&op{kind: opPut, given: true, body: &mvcc.PutRequest{Key: []byte("slow"), Value: []byte(micros(w.now).String())}})
		}
	}
	began := w.now
	watchUntil(began + span)
	if len(w.oracle.log) == committed {
		span += w.furtherSyncs(raft.Index(committed + 1))
		watchUntil(began + span)
	}
	if len(terms) > 1 || len(w.oracle.log) == committed {
		w.fail(Stuck, "V7 a leader on slow disks stays and commits", 0, "%d new leaders and %d commits within %s: %s",
			len(terms), len(w.oracle.log)-committed, micros(span), w.clusterStatus())
	}
}

// furtherSyncs returns how much longer a quorum needs to write an entry than with group commit, µs.
// V7's limits count one sync for a write. Under the policy "always" a write takes a sync for each
// of its entries, and Raft acknowledges only whole writes. The result is 0 unless a quorum holds
// the entry or is writing it.
func (w *World) furtherSyncs(i raft.Index) int64 {
	if !w.plan.policy().Sync.OneByOne() {
		return 0
	}
	var writers []*Node
	for _, n := range w.live() {
		if _, ok := n.furtherSyncs(i); ok {
			writers = append(writers, n)
		}
	}
	further := func(n *Node) int64 { µs, _ := n.furtherSyncs(i); return µs }
	slices.SortStableFunc(writers, func(a, b *Node) int { return cmp.Compare(further(a), further(b)) })
	for k, slowest := range writers {
		if w.quorum(&w.oracle.config, func(n *Node) bool { return slices.Contains(writers[:k+1], n) }) {
			return further(slowest)
		}
	}
	return 0
}

// furtherSyncs returns the time for one sync per entry, after the first, of the unfinished write
// that has this entry. ok: there is such a write, or the entry is durable.
func (n *Node) furtherSyncs(i raft.Index) (µs int64, ok bool) {
	for _, p := range n.shadow.inflight {
		if slices.ContainsFunc(p.Entries, func(e raft.Entry) bool { return e.Index == i }) {
			return int64(len(p.Entries)-1) * n.disk.slow, true
		}
	}
	return 0, n.shadow.last() >= i
}
