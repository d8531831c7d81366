package recovery

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/reason"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
	"github.com/holdfast-db/holdfast/server/state"
)

// Monitor decides which peers a running member has links with, and when the member must stop
// serving. No method waits for a peer, and none is safe for concurrent use.
type Monitor struct {
	set          Settings
	cfg          replica.Config
	dirs         string // starter.dirArguments
	boot, nonce  uint64
	forceIgnored bool
	resumed      string // starter.resumed

	accepted  []contact // the last accepted Hello of each peer
	strangers []contact // peers of another history that were refused recently
	refusals  refusals
	// metOwnHistory: a peer has proven a common past with this disk.
	metOwnHistory bool

	reverted revertedPeers

	silentDue time.Duration   // of the next requests to silent peers
	reports   []replica.Event // from their responses, for the next Tick
}

// Self is the running member, as its driver sees it.
type Self struct {
	Now  time.Duration // on a monotonic clock
	Raft raft.Status
	// Serving: clients have been let in since this start.
	Serving bool
	// Removed reports whether the member has applied a peer's removal.
	Removed func(raft.NodeID) bool
	Alarms  []state.Alarm
}

// Actions are what the driver must do after a Tick.
type Actions struct {
	Events []replica.Event // for the core
	// Relink lists peers whose connections are to be closed and dialled again.
	Relink []raft.NodeID
	// Ask lists URLs for Peers.Members. The driver passes each roster to Confirmed, or to
	// PeerWaits after ErrHasData.
	Ask []string
	// Exit, if set, stops the member.
	Exit error
}

// TickEvery is the interval between calls of Tick.
const TickEvery = 200 * time.Millisecond

const (
	// strangerLasts is how long a refused peer is remembered; a running peer redials sooner.
	strangerLasts = 5 * time.Second
	// strangerPause is the interval between reactions to the same refused peer.
	strangerPause = time.Second
)

// ErrWithdrawn stops a member whose data contradicts that of a quorum, or whose peers' disks were
// reverted. After a restart the member keeps its data, reports the condition and serves no clients.
var ErrWithdrawn = errors.New("this member has stopped serving")

func newMonitor(s *starter, forceIgnored bool) *Monitor {
	r := s.result.Replica
	return &Monitor{
		set: s.set, cfg: s.cfg, dirs: s.dirArguments(), boot: r.Recovered().Boot, nonce: r.Core.Nonce(),
		forceIgnored: forceIgnored, resumed: s.resumed, reverted: revertedPeers{committed: s.peersCommitted},
	}
}

// Tick reacts to the contacts since the last call.
func (m *Monitor) Tick(self Self) (a Actions) {
	if leader := self.Raft.Conflict; leader != 0 && self.Serving {
		return Actions{Exit: withdrawn(separated(Conflict, "member "+leader.String(), m.dirs))}
	}
	a.Relink = m.vetAgain(&self)
	m.strangers = slices.DeleteFunc(m.strangers, func(c contact) bool { return self.Now-c.seen > strangerLasts })
	for i := range m.strangers {
		if c := &m.strangers[i]; self.Now >= c.due {
			c.due = self.Now + strangerPause
			m.react(&self, c, &a)
		}
	}
	m.askSilent(&self, &a)
	m.checkRefusals(&self, &a)
	m.holdFounding(&self, &a)
	m.checkReverted(&self, &a)
	return a
}

func (m *Monitor) react(self *Self, c *contact, a *Actions) {
	if self.yieldsTo(c.relation) {
		a.Ask = append(a.Ask, c.urls()...)
	}
	alarm := state.Alarm{Member: uint64(c.hello.From), Kind: state.AlarmConflict}
	_, listed := self.Raft.Config.Config.Find(c.hello.From)
	if c.relation == Conflict && listed && self.Raft.Leader != 0 && self.Raft.Lineage() != 0 && !slices.Contains(self.Alarms, alarm) {
		body := state.AppendBody(nil, &state.AlarmRequest{Activate: true, Member: alarm.Member, Kind: alarm.Kind})
		request := &replica.Request{Kind: replica.Write, Body: body, Done: func(replica.Reply) {}} // repeated until the alarm shows
		a.Events = append(a.Events, replica.SubmitEvent{Requests: []*replica.Request{request}})
	}
}

// yieldsTo reports whether this member must stop serving if such a peer has a quorum. A member
// that is part of a quorum of several disks never yields.
func (s *Self) yieldsTo(r Relation) bool {
	return r != Same && s.soleVoter() || r == Conflict && s.Serving && s.Raft.Leader == 0
}

func (s *Self) soleVoter() bool {
	return s.Raft.Config.Config.Quorum(func(id raft.NodeID) bool { return id == s.Raft.ID })
}

// Confirmed takes the roster that the peer at a URL of Actions.Ask has confirmed with its
// quorum. An error stops the member.
func (m *Monitor) Confirmed(self Self, url string, r Roster) error {
	i := slices.IndexFunc(m.strangers, func(c contact) bool { return slices.Contains(c.urls(), url) })
	relation := r.relate(m.cfg.Cluster, HistoryOf(&self.Raft))
	if i < 0 || !self.yieldsTo(relation) {
		return nil
	}
	// The peer has dialled this address, and expected the member in its Hello. That alone may be a typo.
	listedAs, expected := uint64(self.Raft.ID), uint64(m.strangers[i].hello.To)
	if slices.ContainsFunc(r.Members, func(l ListedMember) bool { return l.ID == expected && l.Name != "" && l.Name == m.set.Name }) {
		listedAs = expected
	}
	if !r.listsVoter(listedAs) && !r.listsVoter(uint64(self.Raft.ID)) {
		return nil
	}
	if !self.soleVoter() {
		return withdrawn(separated(relation, url, m.dirs))
	}
	note := superseded{Incarnation: self.Raft.Incarnation}
	for _, other := range r.Members {
		if other.ID != expected {
			note.Peers = append(note.Peers, other.PeerURLs...)
		}
	}
	if err := SaveNote(m.cfg.FS, path.Join(m.cfg.Dir, supersededFile), note); err != nil {
		return fmt.Errorf("%v: cannot record this condition: %w", note.condition(m.cfg.Dir, m.dirs), err) // a restart would serve again
	}
	return withdrawn(note.condition(m.cfg.Dir, m.dirs))
}

func withdrawn(c reason.Condition) error { return fmt.Errorf("%w: %v", ErrWithdrawn, c) }

// Conditions lists what an operator needs to know about this member and its peers.
func (m *Monitor) Conditions(self Self) (list []reason.Condition) {
	if owner := m.addressOwner(&self.Raft); owner != 0 {
		list = append(list, swapped(self.Raft.ID, owner))
	}
	for _, r := range []Relation{Conflict, Foreign} {
		peers := m.separatedFrom(&self, r)
		switch {
		case peers == "":
		case self.Raft.Leader == 0:
			list = append(list, separated(r, peers, m.dirs))
		case r == Conflict:
			list = append(list, reason.Condition{Code: reason.PeerHistoryConflict, Text: peers +
				" committed entries that this cluster lacks, so acknowledged writes may be missing here; `holdfast salvage` exports that data"})
		default:
			list = append(list, reason.Condition{Code: reason.PeerOtherLineage, Text: "refusing " + peers + ", whose data has a different lineage"})
		}
	}
	if m.resumed != "" {
		list = append(list, reason.Condition{Code: reason.DisksReverted, Text: m.resumed})
	}
	if m.forceIgnored {
		list = append(list, reason.Condition{Code: reason.ForceFlagIgnored, Text: forceIgnored})
	}
	return list
}

// addressOwner returns the other member whose peer URL this process advertises, or 0.
func (m *Monitor) addressOwner(st *raft.Status) raft.NodeID {
	if own, _ := st.Config.Config.Find(st.ID); own.Incarnation != st.Incarnation {
		return 0 // a joining member replays configurations that may list a predecessor at its address
	}
	for _, other := range st.Config.Config.Members {
		if other.ID != st.ID && overlap(strings.Split(other.Address, ","), m.set.URLs) {
			return other.ID
		}
	}
	return 0
}

// separatedFrom names the peers that refuse this member, or that it refuses, for a relation.
func (m *Monitor) separatedFrom(self *Self, r Relation) string {
	ids := m.refusals.from(refusalCode(r))
	for _, c := range m.strangers {
		if c.relation == r && (c.history != nil || c.hello.Cluster != m.cfg.Cluster) { // otherwise the version is the cause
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
