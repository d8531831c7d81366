package admission

import (
	"fmt"
	"time"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
)

// The voters of the tests' cluster.
const (
	leader raft.NodeID = iota + 1
	follower
	third
)

// newController returns the Controller of one voter, with the server's default times. Its clock advances in ticks.
func newController(self raft.NodeID) *Controller {
	c := New(Config{
		BytesMax: 32 << 20, Origin: state.RequestID{Member: uint64(self)},
		TickLength: 10 * time.Millisecond, ElectionTicks: 100, RequestTimeoutTicks: 700,
	})
	c.cfg.Clock = func() time.Duration { return time.Duration(c.now) * c.cfg.TickLength }
	c.LeaderChanged(leader)
	c.Reconfigured(&raft.Configuration{Members: []raft.Member{{ID: leader, Voter: true}, {ID: follower, Voter: true}, {ID: third, Voter: true}}}, 2)
	return c
}

type client struct {
	name string
	flow Flow
	err  error
}

type request struct {
	client  *client
	command []byte
	write   Write
}

func (r *request) Command() []byte { return r.command }
func (r *request) Canceled() error { return r.client.err }

// member stands for a follower's core. Each admitted write gets its own entry, whose index is the write's sequence number.
type member struct {
	*Controller
	clients                  map[string]*client
	losing                   bool // admitted writes don't reach the log
	last, committed, applied raft.Index
	unapplied                []*Write
	asked                    Estimates
	lines                    []string // the Controller's answers
}

func newMember() *member {
	return &member{Controller: newController(follower), clients: map[string]*client{}}
}

func (m *member) submit(name string, body state.Body) *Write {
	if m.clients[name] == nil {
		m.clients[name] = &client{name: name}
	}
	r := &request{client: m.clients[name], command: state.AppendBody(nil, body)}
	r.write = Write{Request: r, Bytes: len(r.command), Deadline: m.now + m.cfg.RequestTimeoutTicks}
	m.Submit(&r.client.flow, &r.write)
	m.flush()
	return &r.write
}

func (m *member) flush() {
	m.Committed(m.committed)
	pause := m.TakeTurns()
	for _, d := range m.Decisions() {
		r := d.Request.(*request)
		if d.Err != nil {
			m.print("%s fails: %v", r.client.name, d.Err)
			continue
		}
		m.print("%s enters the %s lane", r.client.name, map[*lane]string{&m.main: "main", &m.modest: "modest"}[r.write.lane])
		m.forward(r)
	}
	if pause > 0 {
		m.print("pause for %v", pause.Round(time.Millisecond))
	}
	if asked := m.AskForEstimates(); asked != nil {
		m.asked = asked
		m.print("ask for estimates")
	}
	m.Backlog(m.committed, m.applied)
}

func (m *member) forward(r *request) {
	m.last++
	id := m.cfg.Origin
	id.Seq = uint64(m.last)
	m.Sending(&r.write, id.Seq)
	m.Sent()
	if m.losing {
		return
	}
	data := state.AppendBatch(nil, []state.Encoded{{ID: id, Body: r.command}})
	m.Received([]raft.Entry{{Type: raft.EntryCommand, Index: m.last, Data: data}}, m.committed)
	m.unapplied = append(m.unapplied, &r.write)
}

func (m *member) commit() {
	m.committed = m.last
	m.flush()
	m.Delivered()
}

// apply completes the committed writes, each at its estimated cost.
func (m *member) apply() {
	m.applied = m.committed
	m.Applied(Progress{Applied: m.applied, PendingFrom: uint64(m.applied + 1)})
	for len(m.unapplied) > int(m.last-m.committed) {
		w := m.unapplied[0]
		m.unapplied = m.unapplied[1:]
		w.Cost = w.estimate
		m.Completed(w)
	}
	m.flush()
}

func (m *member) estimate(cost time.Duration) {
	asked := m.asked
	m.asked = nil
	asked.Compute(func([]byte) time.Duration { return cost })
	m.Estimated(asked)
	m.flush()
}

// tick delivers one tick, after a notice from the lagging peer unless that is 0.
func (m *member) tick(lagging raft.NodeID) {
	if lagging != 0 {
		m.PeerLags(lagging)
	}
	m.SetTick(m.now + 1)
	m.Tick(1, 0)
	m.TickLag()
	m.flush()
}

func (m *member) print(format string, args ...any) {
	m.lines = append(m.lines, fmt.Sprintf("tick %d: %s", m.now, fmt.Sprintf(format, args...)))
}
