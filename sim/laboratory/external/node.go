package external

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/laboratory/remote"
	"github.com/holdfast-db/holdfast/sim/laboratory/runlimit"
)

// nodeBytesMax bounds the output of one node, because the simulator keeps messages, records and traces in memory.
// A budget replaces this bound, because a budget measures the memory itself.
const nodeBytesMax = 256 << 20

// node passes the calls of a consensus.Node to a program, and the effects of each reply to the host.
type node struct {
	program *Program
	ctx     context.Context

	id      consensus.ID
	host    consensus.Host
	remote  remote.Host
	session *session
	shown   shownState
	bytes   int
}

func (n *node) Start(host consensus.Host, c consensus.Config, records []any) {
	n.id, n.host, n.remote = c.ID, host, host.(remote.Host)
	n.session = sessionOf(n.ctx, n.program, n.remote.Scope())
	n.session.discard(n.id)
	n.session.nodes = append(n.session.nodes, n.id)
	params := c.Params
	if params == nil {
		params = map[string]int{}
	}
	texts := make([]string, len(records))
	for i, record := range records {
		texts[i] = record.(remote.Value).JSON
	}
	s := n.begin("start")
	s.raw("config", encode(map[string]any{
		"id": c.ID, "members": c.Members, "tick_us": c.Tick / time.Microsecond, "params": params, "pre_vote": c.PreVote, "check_quorum": c.CheckQuorum,
		"election_ticks": c.ElectionTicks, "election_spread_ticks": c.ElectionSpreadTicks, "heartbeat_ticks": c.HeartbeatTicks,
	}))
	s.raw("records", "["+strings.Join(texts, ",")+"]")
	n.finish()
}

func (n *node) Tick() {
	n.begin("tick")
	n.finish()
}

func (n *node) Receive(from consensus.ID, message any) {
	s := n.begin("receive")
	s.number("from", uint64(from))
	s.raw("message", message.(remote.Value).JSON)
	n.finish()
}

func (n *node) Propose(command consensus.Command) bool {
	n.begin("propose").text("command", string(command))
	return n.finish()
}

func (n *node) Synced(write uint64) {
	n.begin("synced").number("write", write)
	n.finish()
}

// begin begins a call with its random number. A program scales that fraction, and so depends mostly on the highest
// bits, which a search keeps constant (see world.Dice).
func (n *node) begin(call string) *session {
	const scale = 1e15
	s := n.session
	s.begin(n.id, call)
	s.raw("random", "0."+strconv.FormatUint(scale+n.host.Rand().Uint64N(scale), 10)[1:])
	return s
}

// finish performs a call. A reply has no effect unless all of it is valid.
func (n *node) finish() (accepted bool) {
	var valid *reply
	s := n.session
	stderr := s.finish(func(line []byte, r *reply) error {
		if transcript := n.remote.Scope().Transcript; transcript != nil {
			text, _, _ := canonical(line) // the line has been parsed
			transcript(s.LastInput(), text)
		}
		if n.bytes += len(line); n.bytes > nodeBytesMax && runlimit.BudgetOf(n.ctx) == nil {
			return fmt.Errorf("the node's output exceeds %d MiB in total; send, write, show and log only what is new", nodeBytesMax>>20)
		}
		valid = r
		return r.applyView(s.call, n.program.hello.has("view"), &n.shown)
	})
	n.bytes += len(stderr)
	for _, line := range lines(stderr) {
		n.host.Logf("%s", line)
	}
	if s.fault != nil {
		n.remote.Fail(s.fault)
		return false
	}
	for i := range valid.Effects {
		valid.Effects[i].perform(n.host)
	}
	return valid.Accepted != nil && *valid.Accepted
}

// Dump implements [remote.Node].
func (n *node) Dump() string { return n.dump("dump") }

// Variables implements [remote.Node]. The call repeats the previous number, so that a trace changes no other input.
func (n *node) Variables() string {
	for _, call := range []string{"variables", "dump"} {
		if n.program.hello.has(call) {
			n.session.seq--
			return n.dump(call)
		}
	}
	return ""
}

func (n *node) dump(call string) (dump string) {
	s := n.session
	if !n.program.hello.has(call) {
		return ""
	}
	s.begin(n.id, call)
	s.finish(func(_ []byte, r *reply) error {
		if !isNull(r.Dump) {
			dump = string(r.Dump)
		}
		return nil
	})
	if s.fault != nil {
		n.remote.Fail(s.fault)
	}
	return dump
}

// The optional methods of a consensus.Node.
type (
	viewer      struct{ n *node }
	campaigner  struct{ n *node }
	snapshotter struct{ n *node }
	reader      struct{ n *node }
)

func (v viewer) View() consensus.View { return v.n.shown.View }

func (c campaigner) Campaign() {
	c.n.begin("campaign")
	c.n.finish()
}

func (s snapshotter) Snapshot(index uint64, state []byte) {
	call := s.n.begin("snapshot")
	call.number("index", index)
	call.text("state", string(state))
	s.n.finish()
}

func (r reader) Read(id uint64) bool {
	r.n.begin("read").number("id", id)
	return r.n.finish()
}

func (h *hello) has(feature string) bool { return slices.Contains(h.Features, feature) }
