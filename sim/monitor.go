package sim

import (
	"github.com/holdfast-db/holdfast/internal/recovery"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
	"github.com/holdfast-db/holdfast/server/state"
)

// monitor drives the recovery.Monitor of one process, as the server does.
type monitor struct {
	*recovery.Monitor
	// serving: the member has caught up with a quorum since its start.
	serving    bool
	publishing bool
	// connections are those that this process dialled, by peer.
	connections [maxMembers + 1]connection
}

func (n *Node) startMonitor(m *recovery.Monitor) {
	n.monitor = monitor{Monitor: m}
	n.publish()
	n.later(n.w.nodeDraw.between(1, recovery.TickEvery.Microseconds()), eventTimer, n.tickMonitor)
}

// self is the member's state as its monitor sees it.
func (n *Node) self() recovery.Self {
	s := stateOf(n.rep)
	return recovery.Self{
		Now: process{n: n}.Now(), Raft: raftOf(n.rep).Status(), Serving: n.monitor.serving,
		Removed: func(id raft.NodeID) bool { return s.Removed(uint64(id)) }, Alarms: s.Alarms(),
	}
}

func (n *Node) tickMonitor() {
	n.later(recovery.TickEvery.Microseconds(), eventTimer, n.tickMonitor)
	if n.pausedUntil > n.w.now {
		return
	}
	n.publish()
	actions := n.monitor.Tick(n.self())
	for _, ev := range actions.Events {
		n.enqueue(ev)
	}
	for _, id := range actions.Relink {
		n.disconnect(n.w.node(id))
	}
	for _, url := range actions.Ask {
		n.confirm(url)
	}
	if n.diskStopped() || actions.Exit != nil {
		n.monitorExits(actions.Exit)
		return
	}
	n.redial()
}

// confirm gives the monitor a peer's roster after a linearizable read.
func (n *Node) confirm(url string) {
	n.host.Members(url, func(r recovery.Roster, err error) {
		if err != nil {
			return
		}
		if err := n.monitor.Confirmed(n.self(), url, r); err != nil {
			n.monitorExits(err)
		}
	})
}

func (n *Node) monitorExits(err error) {
	if n.diskStopped() {
		n.crashAtDisk("the monitor")
		return
	}
	n.stopAfterError(err)
}

// publish writes the member's client URLs through the log, until that succeeds. From then on
// the cluster knows that the member has had data.
func (n *Node) publish() {
	m := &n.monitor
	switch {
	case m.serving || m.publishing:
	case !n.w.publishes:
		m.serving = raftOf(n.rep).Status().Leader != 0 && n.last.applied == uint64(n.last.commit)
	default:
		m.publishing = true
		name := "n" + n.id.String()
		n.enqueue(replica.SubmitEvent{Requests: []*replica.Request{{
			Kind: replica.Write,
			Body: state.AppendBody(nil, &state.MemberAttributesRequest{Member: uint64(n.id), Name: name, ClientURLs: []string{"http://" + name + ":2379"}}),
			Done: func(r replica.Reply) { m.publishing, m.serving = false, r.Err == nil && r.Result.Err == nil },
		}}})
	}
}

// publishes reports whether the members of a run publish their client URLs. A written
// scenario counts on its log holding only its own writes, so its members publish only if
// that matters: when it wipes a disk.
func publishes(s *Scenario) bool {
	if s == nil || s.Swarm {
		return true
	}
	for i := range s.statements {
		if a, ok := s.statements[i].do.(*actionStep); ok && a.Verb == "wipe" {
			return true
		}
	}
	return false
}
