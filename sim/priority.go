package sim

import (
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// priorities holds the --leader-priority of each member, by ID.
type priorities [maxMembers + 1]int32

// drawPriorities gives the members priorities in one seed of eleven. The priorities have their own random stream, and
// a scenario has only the priorities that it states, because saved scenarios take their settings from a seed.
func (p *Plan) drawPriorities(o Options) {
	if o.Seed <= plainSeeds || o.Seed%11 != 8 || o.Program != nil || p.bySite {
		return
	}
	d := newDraw(o.Seed, "priorities")
	for id := 1; id <= prioritiesMax; id++ {
		p.priorities[id] = pick[int32](d, 0, 0, 1, 2, 3)
	}
}

// prioritiesMax is the number of members that can have a priority.
const prioritiesMax = 16

// read parses the arguments of "priority": one number for each member, from member 1 on.
func (p *priorities) read(t *tokens) error {
	for id := 1; id == 1 || !t.Done() && id <= prioritiesMax; id++ {
		priority, err := t.NumberIn(0, 1000, "as a member's priority")
		if err != nil {
			return err
		}
		p[id] = int32(priority)
	}
	return nil
}

// line returns the setting that states the priorities, or "" if all are 0.
func (p *priorities) line() string {
	list := p[1:]
	for len(list) > 0 && list[len(list)-1] == 0 {
		list = list[:len(list)-1]
	}
	if len(list) == 0 {
		return ""
	}
	text := "priority"
	for _, priority := range list {
		text += fmt.Sprint(" ", priority)
	}
	return text
}

const (
	checkPriority = "V11 leadership follows priorities, and doesn't flap"
	countReturns  = "returns of leadership"
	// returnAfter is the shortest wait before a return of leadership, in election timeouts.
	returnAfter = 30
)

// checkReturn checks the start of a transfer for priority (property V11). The target must have a higher priority, and the
// leader must have led for the whole wait. A simulated clock is less than a fifth too fast.
func (ck *nodeChecker) checkReturn(ev *raft.Event) {
	if ev.Kind != raft.EventTransferStarted || ev.Reason != raft.ReasonPriority {
		return
	}
	n, w := ck.n, ck.n.w
	w.count.add(countReturns)
	own, target := w.plan.priorities[n.id], w.plan.priorities[ev.Peer]
	if target <= own {
		w.fail(Stuck, checkPriority, uint8(n.id), "n%d with priority %d hands over to n%d with priority %d", n.id, own, ev.Peer, target)
	}
	wait := returnAfter * int64(w.plan.Raft.ElectionTicks) * n.tickMicros
	if led := w.now - w.elected.since; ev.Term == w.elected.newest && led < wait*4/5 {
		w.fail(Stuck, checkPriority, uint8(n.id), "n%d hands over to n%d only %s after its election", n.id, ev.Peer, micros(led))
	}
}

// runWithoutReturn runs for the span, and returns the highest term and the time at its start. A return of leadership
// begins terms, above all if its target reaches no quorum. The span then begins again after the election, a few times
// at most, because such attempts must become rarer.
func (w *World) runWithoutReturn(span micros) (opened raft.Term, began int64) {
	const repeatsMax = 6
	for repeats := 0; ; repeats++ {
		returns := w.count[countReturns]
		opened, began = w.elected.opened, w.now
		w.runUntil(w.now+int64(span), nil)
		if w.count[countReturns] == returns || repeats == repeatsMax {
			return opened, began
		}
		w.runUntil(w.now+stableSettle*2*int64(w.plan.Raft.ElectionTicks)*w.plan.Raft.TickMicros, nil)
	}
}

// checkPreferredLeads checks that a voter with the highest priority becomes the leader of a calm cluster, and stays the
// leader (property V11). It follows the blackout, after which no member remembers a loss of leadership.
func (w *World) checkPreferredLeads() {
	members := w.survivors()
	if w.plan.priorities.line() == "" || len(members) < len(w.oracle.config.Members) ||
		slices.ContainsFunc(members, func(n *Node) bool { return !w.healthy(n) }) {
		return
	}
	preferredLeads := func() bool {
		leader := w.leader()
		return leader != nil && !slices.ContainsFunc(w.oracle.config.Members, func(m raft.Member) bool {
			return m.Voter && w.plan.priorities[m.ID] > w.plan.priorities[leader.id]
		})
	}
	wait := returnAfter * int64(w.plan.Raft.ElectionTicks) * w.plan.Raft.TickMicros
	if !w.runUntil(w.now+8*wait, w.everyTenMillis(preferredLeads)) { // time for three attempts
		w.fail(Stuck, checkPriority, 0, "no preferred voter leads after %s: %s", micros(8*wait), w.clusterStatus())
	}
	term := w.elected.newest
	w.runUntil(w.now+2*wait, nil)
	if w.elected.newest != term {
		w.fail(Stuck, checkPriority, 0, "the preferred leader of term %d is replaced without a fault: %s", term, w.clusterStatus())
	}
	if !w.runUntil(w.now+w.plan.Converge, w.everyTenMillis(w.converged)) {
		w.fail(Stuck, "V1 the cluster converges", 0, "after the return of leadership: %s", w.clusterStatus())
	}
	w.count.add("preferred leaders in calm")
}
