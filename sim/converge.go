package sim

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/raft"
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
	if w.plan.Load.Users && !w.runUntil(w.now+w.plan.Converge, w.everyTenMillis(func() bool { return !w.oracle.model.auth.now().Enabled() })) {
		w.fail(Stuck, "V1 a leader takes writes", 0, "auth is not turned off: %s", w.clusterStatus())
	}
	if p == PhaseConverge && w.plan.Load.Clients > 0 && w.plan.Seed%3 != 0 {
		w.calmDisk()
	}
	w.load.quiet()
	end := w.now + w.plan.Converge
	if !w.runUntil(end, w.everyTenMillis(w.converged)) {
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
	if w.leader() == nil || len(w.oracle.model.leases) > 0 || slices.ContainsFunc(w.nodes, (*Node).goesOn) {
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
		w.oracle.config.Joint(), len(w.oracle.model.leases), w.load.idle())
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
			w.unsafe("M1 equal index, equal state", uint8(n.id), "at the end n%d has state hash %016x, n%d has %016x", first.id, want, n.id, got)
		}
	}
	w.checkRefusals()
	w.checkBounded()
	w.checkIdle()
}
