package recovery

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
)

// Monitor decides which peers a running member may connect to, and when the member must stop serving. Its
// methods never wait for a peer, and are not safe for concurrent use.
type Monitor struct {
	set          Settings
	cfg          replica.Config
	dirs         string // the command-line arguments that locate this member's data, for messages
	boot, nonce  uint64
	forceIgnored bool

	accepted     []contact // the last accepted handshake of each peer
	displaced    []contact // accepted handshakes that a handshake from another disk of the same peer has followed
	foreignPeers []contact // recently refused peers whose history is Foreign or in Conflict
	refusals     refusals

	silentDue time.Duration   // when askSilent next queries the peers that send no messages
	reports   []replica.Event // information about peers for Raft; the next Tick returns it in Actions.Events

	surveys    []survey      // the member lists of this founder's dissenters
	surveyDue  time.Duration // when surveyDissenters next requests those lists
	peerWaited bool          // a peer has responded that it has data, but can't start
}

// Self is the current state of the running member. The driver passes it to the methods of [Monitor].
type Self struct {
	Now  time.Duration // on a monotonic clock
	Raft raft.Status
	// Serving is true once this process has begun to accept clients.
	Serving bool
	// Closed is true if the peer port admits only trusted processes (see package transport/peering).
	Closed bool
	// Removed reports whether this member has applied the removal of the given peer from the cluster.
	Removed func(raft.NodeID) bool
	Alarms  []state.Alarm
}

// Actions lists the driver's tasks after a Tick.
type Actions struct {
	Events []replica.Event // to be posted to the replica's core actor
	// Relink lists peers whose connections are to be closed and dialled again.
	Relink []raft.NodeID
	// Ask lists peer URLs from which the driver must fetch the member list, by calling Peers.Members. The driver
	// passes each successful result to [Monitor.Confirmed], and each result with the error ErrHasData to
	// [Monitor.PeerWaits].
	Ask []string
	// Survey lists peer URLs that the driver must ask as Peers.Survey does. The driver passes each response to
	// [Monitor.Surveyed].
	Survey []string
	// Exit, if not nil, is the error with which the member must stop.
	Exit error
}

// TickEvery is the interval between calls of Tick.
const TickEvery = 200 * time.Millisecond

const (
	// foreignPeerTTL is how long the Monitor remembers a peer that it has refused for having a different history. A
	// peer that is still running tries to connect again within this time.
	foreignPeerTTL = 5 * time.Second
	// foreignPeerInterval is the minimum interval between calls of handleForeignPeer for the same peer.
	foreignPeerInterval = time.Second
)

// ErrWithdrawn stops a member whose data contradicts that of a quorum. After a restart the member keeps its
// data and reports the condition, but serves no clients.
var ErrWithdrawn = errors.New("this member has stopped serving")

func newMonitor(s *starter) *Monitor {
	r := s.result.Replica
	return &Monitor{
		set: s.set, cfg: s.cfg, dirs: s.dirArguments(), boot: r.Recovered().Boot, nonce: r.Core.Nonce(),
		forceIgnored: s.ignoresForceFlag(),
	}
}

// Tick evaluates the handshakes and refusals since the previous call, and returns the resulting actions. The
// driver calls it every [TickEvery].
func (m *Monitor) Tick(self Self) (a Actions) {
	if leader := self.Raft.Conflict; leader != 0 && self.Serving {
		return Actions{Exit: withdrawn(separationCondition(Conflict, "member "+leader.String(), m.dirs))}
	}
	a.Relink = m.recheckAccepted(&self)
	m.foreignPeers = slices.DeleteFunc(m.foreignPeers, func(c contact) bool { return self.Now-c.seen > foreignPeerTTL })
	for i := range m.foreignPeers {
		if c := &m.foreignPeers[i]; self.Now >= c.due {
			c.due = self.Now + foreignPeerInterval
			m.handleForeignPeer(&self, c, &a)
		}
	}
	m.askSilent(&self, &a)
	m.surveyDissenters(&self, &a)
	m.checkRefusals(&self, &a)
	return a
}

// handleForeignPeer decides what to do about the peer c, whose history differs from this member's. This member may
// have to stop serving if that peer has a quorum (see yieldsTo). In that case the driver is asked to fetch the member
// list from the peer, which succeeds only with a quorum. If the peer is a member of this cluster and has committed
// conflicting entries, the conflict alarm is raised.
func (m *Monitor) handleForeignPeer(self *Self, c *contact, a *Actions) {
	if self.yieldsTo(c.relation) {
		a.Ask = append(a.Ask, c.urls()...)
	}
	if c.relation != Conflict {
		return
	}
	if request := self.conflictAlarm(c.hello.From); request != nil {
		a.Events = append(a.Events, request)
	}
}

// conflictAlarm returns the event that raises the conflict alarm for peer. It returns nil if the alarm is already
// active or the peer isn't a member. It also returns nil while the cluster can't commit the alarm, because it has no
// leader.
func (s *Self) conflictAlarm(peer raft.NodeID) replica.Event {
	alarm := state.Alarm{Member: uint64(peer), Kind: state.AlarmConflict}
	_, listed := s.Raft.Config.Config.Find(peer)
	if !listed || s.Raft.Leader == 0 || slices.Contains(s.Alarms, alarm) {
		return nil
	}
	body := state.AppendBody(nil, &state.AlarmRequest{Activate: true, Member: alarm.Member, Kind: alarm.Kind})
	// The reply is ignored: the request is resubmitted until the alarm is active.
	request := &replica.Request{Kind: replica.Write, Body: body, Done: func(replica.Reply) {}}
	return replica.SubmitEvent{Requests: []*replica.Request{request}}
}

// yieldsTo reports whether this member must stop serving if a peer turns out to have a quorum. r is the relation
// between the two members' histories.
//   - The only voter of a cluster yields to any different history.
//   - A serving member without a leader yields to a conflicting history.
//   - A member of a working quorum of several members never yields.
func (s *Self) yieldsTo(r Relation) bool {
	return r != Same && s.soleVoter() || r == Conflict && s.Serving && s.Raft.Leader == 0
}

func (s *Self) soleVoter() bool {
	return s.Raft.Config.Config.Quorum(func(id raft.NodeID) bool { return id == s.Raft.ID })
}

// Confirmed decides whether this member must stop serving because a cluster with a different history lists it as a
// member. If so, Confirmed returns the error with which this member must exit. r is the member list that the driver
// has fetched from url, one of the URLs in Actions.Ask; a quorum of the peer's cluster has confirmed that list.
//
// For a member that awaits a configuration, the list decides whether the member must rejoin (unconfigured.go).
func (m *Monitor) Confirmed(self Self, url string, r Roster) error {
	if awaitsConfiguration(&self.Raft) {
		return m.checkRecordedDisk(&self.Raft, &r)
	}
	i := slices.IndexFunc(m.foreignPeers, func(c contact) bool { return slices.Contains(c.urls(), url) })
	relation := r.relate(m.cfg.Cluster, HistoryOf(&self.Raft))
	if i < 0 || !self.yieldsTo(relation) {
		return nil
	}
	// The peer's cluster may know this member under another ID: hello.To, the ID that the peer expected when it
	// dialed this address. But the peer may have dialed a mistyped URL, so use hello.To only if the peer lists that
	// ID under this member's name.
	listedAs, expected := uint64(self.Raft.ID), uint64(m.foreignPeers[i].hello.To)
	if slices.ContainsFunc(r.Members, func(l ListedMember) bool { return l.ID == expected && l.Name != "" && l.Name == m.set.Name }) {
		listedAs = expected
	}
	if !r.listsVoter(listedAs) && !r.listsVoter(uint64(self.Raft.ID)) {
		return nil
	}
	if !self.soleVoter() {
		return withdrawn(separationCondition(relation, url, m.dirs))
	}
	note := superseded{Incarnation: self.Raft.Incarnation}
	for _, other := range r.Members {
		if other.ID != expected {
			note.Peers = append(note.Peers, other.PeerURLs...)
		}
	}
	if err := SaveNote(m.cfg.FS, path.Join(m.cfg.Dir, supersededFile), note); err != nil {
		// Don't return ErrWithdrawn, which makes the driver restart the member. The file that prevents serving could
		// not be written, so the restarted member would serve again.
		return fmt.Errorf("%v: cannot record this condition: %w", note.condition(m.cfg.Dir, m.dirs), err)
	}
	return withdrawn(note.condition(m.cfg.Dir, m.dirs))
}

func withdrawn(c reason.Condition) error { return fmt.Errorf("%w: %v", ErrWithdrawn, c) }

// Conditions returns the problems with this member and its peers that an operator needs to know about.
func (m *Monitor) Conditions(self Self) (list []reason.Condition) {
	if owner := m.addressOwner(&self.Raft); owner != 0 {
		list = append(list, swappedDiskCondition(self.Raft.ID, owner))
	}
	dissent := m.describeDissent(&self.Raft)
	if dissent != "" {
		list = append(list, reason.Condition{Code: reason.FoundersDiffer, Text: dissent})
	}
	for _, r := range []Relation{Conflict, Foreign} {
		peers := m.separatedFrom(&self, r)
		switch {
		case peers == "", dissent != "":
		case self.Raft.Leader == 0:
			list = append(list, separationCondition(r, peers, m.dirs))
		case r == Conflict:
			list = append(list, reason.Condition{Code: reason.PeerHistoryConflict, Text: peers +
				" committed entries that this cluster lacks, so acknowledged writes may be missing here; `holdfast salvage` exports that data"})
		default:
			list = append(list, reason.Condition{Code: reason.PeerOtherLineage, Text: "refusing " + peers + ", whose data has a different lineage"})
		}
	}
	if m.forceIgnored {
		list = append(list, reason.Condition{Code: reason.ForceFlagIgnored, Text: forceIgnored})
	}
	return list
}

// addressOwner returns the ID of another member whose peer URL this process advertises, or 0 if there is none. A
// nonzero result means that the members' disks were swapped: this process runs at one member's address with another
// member's data.
func (m *Monitor) addressOwner(st *raft.Status) raft.NodeID {
	if own, _ := st.Config.Config.Find(st.ID); own.Incarnation != st.Incarnation {
		// This member is still joining, and replays old configurations. Those may list a member that had the same
		// address and has since been removed.
		return 0
	}
	for _, other := range st.Config.Config.Members {
		if other.ID != st.ID && overlap(strings.Split(other.Address, ","), m.set.URLs) {
			return other.ID
		}
	}
	return 0
}

// separatedFrom formats a comma-separated list of the peers that can't connect with this member because their
// histories differ as r describes. It includes a peer whichever side refused the connection.
func (m *Monitor) separatedFrom(self *Self, r Relation) string {
	ids := m.refusals.from(refusalCode(r))
	for _, c := range m.foreignPeers {
		// Omit a peer of this cluster whose history is unknown. That peer only expected another member at this address.
		// Omit an empty founder of another cluster too, which has no history, unless this member waits with data.
		someData := c.hello.Durable.Index > 0 || self.Raft.Last > 0 && self.Raft.Leader == 0
		if c.relation == r && (c.history != nil || c.hello.Cluster != m.cfg.Cluster && someData) {
			ids = append(ids, c.hello.From)
		}
	}
	if r == Conflict && self.Raft.Conflict != 0 {
		ids = append(ids, self.Raft.Conflict)
	}
	slices.Sort(ids)
	var names []string
	for _, id := range slices.Compact(ids) {
		names = append(names, "member "+id.String())
	}
	return strings.Join(names, ", ")
}
