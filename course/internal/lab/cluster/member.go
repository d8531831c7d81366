package cluster

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/laboratory/remote"
	"github.com/holdfast-db/holdfast/sim/laboratory/value"
)

const (
	tick = 10 * millisecond
	// electionWithin is the time after which a missing leader is Raft's failure.
	electionWithin = time.Minute
	// epoch is the members' time at the beginning of a run, in ms. It is as large as a real clock's value.
	epoch = 1_700_000_000_000
	// effectsMax bounds the messages and writes of Raft between two ticks.
	effectsMax = 200_000
)

// peerTravel is the time of a message between members, and syncTime is the time of a write.
var peerTravel, syncTime = span{200 * time.Microsecond, millisecond}, 500 * time.Microsecond

// node is a Raft that has passed all stages of the lab "raft".
type node interface {
	consensus.Node
	consensus.Viewer
	consensus.Snapshotter
	consensus.Reader
}

// member is a disk, a clock and at most one process.
type member struct {
	w        *world
	id       int
	ahead    time.Duration // the error of the clock
	records  []any
	process  *process // nil while the member is down
	isolated bool     // from the other members, but not from the clients
	arrival  []time.Duration
	refusing map[refusal]bool
}

// process is one life of a member, and the Host of its Raft.
type process struct {
	*member
	node    node
	view    consensus.View
	machine *machine
	written uint64
	// snapshotAt is the index of the last snapshot.
	snapshotAt uint64
	queries    map[uint64]*request
	// pending has the work for the state machine that Raft has asked for during the current call.
	pending []func()
}

// raftClock ticks all members. It stops while the cluster has a leader and nothing to do, so that hours cost little.
type raftClock struct {
	ticking     bool
	awakeUntil  time.Duration
	effects     int
	raftCalls   int
	queries     uint64
	leaderSince time.Duration
	scope       remote.Scope
}

func (w *world) startMembers() {
	for i := range w.size {
		ahead := pick(w.dice, 0, clockSpread, w.within(span{0, clockSpread}))
		w.members = append(w.members, &member{w: w, id: i + 1, ahead: ahead, arrival: make([]time.Duration, w.size), refusing: map[refusal]bool{}})
	}
	for _, m := range w.members {
		m.start()
	}
}

// leader returns the leader with the highest term that is not isolated, or nil.
func (w *world) leader() (leader *member) {
	for _, m := range w.members {
		if p := m.process; p != nil && !m.isolated && p.view.Role == consensus.Leader && (leader == nil || p.view.Term > leader.process.view.Term) {
			leader = m
		}
	}
	return leader
}

func (w *world) awaitLeader() {
	if !w.runUntil(electionWithin, func() bool { return w.leader() != nil }) {
		w.failRaft("elected no leader within %v", electionWithin)
	}
	w.wait(100 * millisecond)
}

func (w *world) failRaft(format string, args ...any) {
	w.fail(&failure{verdict: crashed, rule: ruleRaft, reason: "Raft " + fmt.Sprintf(format, args...) + `; pass the lab "raft" first, or omit --raft`})
}

// wake keeps the members ticking for a time.
func (w *world) wake(d time.Duration) {
	w.awakeUntil = max(w.awakeUntil, w.now+d)
	if !w.ticking {
		w.ticking = true
		w.after(tick, w.tickAll)
	}
}

func (w *world) tickAll() {
	w.effects = 0
	running := 0
	for _, m := range w.members {
		if p := m.process; p != nil {
			running++
			p.call("Tick", p.node.Tick)
		}
	}
	w.ticking = w.now < w.awakeUntil || w.leader() == nil && running > w.size/2
	if w.ticking {
		w.after(tick, w.tickAll)
	}
}

func (m *member) start() {
	w := m.w
	p := &process{member: m, queries: map[uint64]*request{}}
	m.process = p
	p.machine = w.newMachine(m.id, fmt.Sprintf("n%d's machine", m.id))
	p.machine.member = m.id
	config := consensus.Config{ID: consensus.ID(m.id), Tick: tick, ElectionTicks: 10, ElectionSpreadTicks: 10, HeartbeatTicks: 3}
	for i := range w.size {
		config.Members = append(config.Members, consensus.ID(i+1))
	}
	var records []any
	for _, record := range m.records {
		records = append(records, p.copyOf(record))
	}
	p.call("Start", func() {
		var complete bool
		p.node, complete = w.raft.New().(node)
		if !complete {
			w.failRaft("lacks View, Snapshot or Read")
		}
		p.node.Start(p, config, records)
	})
	w.wake(second)
}

// call calls Raft, and then lets the state machine do the work that Raft has asked for.
func (p *process) call(method string, run func()) {
	w, led := p.w, p.view.Role == consensus.Leader
	w.raftCalls++
	w.calling = call{method: method, owner: raftNames[p.id]}
	run()
	w.calling.method = "View"
	p.view = p.node.View()
	w.camera.look(p.member)
	w.calling = call{}
	if !led && p.view.Role == consensus.Leader {
		w.leaderSince = w.now
		w.note(step{member: p.id, background: true}, "becomes the leader; its clock is %d ms ahead", p.ahead.Milliseconds())
		w.wake(100 * millisecond)
	}
	if len(p.pending) == 0 {
		return
	}
	pending := p.pending
	p.pending = nil
	for _, work := range pending {
		work()
	}
	w.camera.look(p.member)
	p.compact()
}

var raftNames = []string{1: "n1's Raft", "n2's Raft", "n3's Raft", "n4's Raft", "n5's Raft"}

// offer passes a client's request to Raft.
func (m *member) offer(r *request) {
	w, p := m.w, m.process
	if p == nil {
		return
	}
	w.wake(100 * millisecond)
	accepted := false
	if r.query {
		w.queries++
		id := w.queries
		p.queries[id] = r
		p.call("Read", func() { accepted = p.node.Read(id) })
	} else {
		command := w.stamp(p, r)
		p.call("Propose", func() { accepted = p.node.Propose(command) })
	}
	if !accepted {
		m.refuse(r)
		return
	}
	w.note(step{member: m.id, op: r.op, minor: true}, "accepts %s from %s", r, r.client.name)
	w.maybeStrike()
}

// copyOf also counts an effect of Raft.
func (p *process) copyOf(v any) any {
	p.w.effects++
	if p.w.effects > effectsMax {
		p.w.failRaft("made more than %d messages and writes within %v", effectsMax, tick)
	}
	c, err := value.Copy(v)
	if err != nil {
		p.w.failRaft("passed a %T that can't be copied, because %v", v, err)
	}
	return c
}

// Send delivers the messages of each link in order.
func (p *process) Send(to consensus.ID, message any) {
	w := p.w
	if to < 1 || int(to) > w.size {
		w.failRaft("sent a message to member %d of %d", to, w.size)
	}
	receiver := w.members[to-1]
	target := receiver.process
	if target == nil || receiver != p.member && (p.isolated || receiver.isolated) {
		w.camera.frame(p.id, receiver.id, message, -1)
		return
	}
	message = p.copyOf(message)
	p.arrival[to-1] = max(p.arrival[to-1], w.now+w.within(peerTravel))
	w.camera.frame(p.id, receiver.id, message, p.arrival[to-1])
	w.after(p.arrival[to-1]-w.now, func() {
		if receiver.process == target {
			target.call("Receive", func() { target.node.Receive(consensus.ID(p.id), message) })
		}
	})
}

func (p *process) Write(record any) uint64   { return p.write(record, false) }
func (p *process) Replace(record any) uint64 { return p.write(record, true) }

func (p *process) write(record any, replaces bool) uint64 {
	record = p.copyOf(record)
	p.written++
	number := p.written
	p.w.after(syncTime, func() {
		if p.process != p {
			return
		}
		if replaces {
			p.records = nil
		}
		p.records = append(p.records, record)
		p.call("Synced", func() { p.node.Synced(number) })
	})
	return number
}

func (p *process) Apply(index uint64, command consensus.Command) {
	p.pending = append(p.pending, func() { p.apply(index, command) })
}

func (p *process) Restore(index uint64, state []byte) {
	name := string(state)
	p.pending = append(p.pending, func() { p.restore(index, name) })
}

func (p *process) ServeRead(id uint64) {
	if r := p.queries[id]; r != nil {
		delete(p.queries, id)
		p.pending = append(p.pending, func() { p.w.respond(p.member, r, p.w.query(p.machine, r)) })
	}
}

func (p *process) Rand() *rand.Rand    { return p.w.Rand }
func (p *process) Logf(string, ...any) {}

// Scope and Fail serve a Raft in another language.
func (p *process) Scope() *remote.Scope { return &p.w.scope }

func (p *process) Fail(f *remote.Fault) { panic(&programError{crashed, f.Text}) }
