package recovery

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// contact records a peer's latest Hello (its handshake message), and how the peer's history relates to this member's.
type contact struct {
	hello    transport.Hello
	history  *History
	relation Relation
	// admitted is true if the peer port was closed when the Hello arrived, so that the peer is a trusted process.
	admitted bool
	// seen is when the Hello arrived.
	// due is when Tick next calls handleForeignPeer for this peer. It is used only in Monitor.foreignPeers.
	seen, due time.Duration
}

// contactURLsMax limits how many of the peer URLs in a handshake are used. Each URL may be sent a request, so the
// limit also bounds the requests that one refused peer can cause.
const contactURLsMax = 4

func (c *contact) urls() []string {
	urls := strings.FieldsFunc(c.hello.URLs, func(r rune) bool { return r == ',' })
	return urls[:min(len(urls), contactURLsMax)]
}

// format returns the highest cluster format that the peer reads.
func (c *contact) format() raft.Format { return max(c.hello.Format, replica.FormatFirst) }

func from(id raft.NodeID) func(contact) bool {
	return func(c contact) bool { return c.hello.From == id }
}

// remember returns list with c added, in place of any earlier contact from the same peer. If the list already has
// raft.MembersMax elements, its oldest element is dropped.
func remember(list []contact, c contact) []contact {
	if i := slices.IndexFunc(list, from(c.hello.From)); i >= 0 {
		c.due = list[i].due
		list[i] = c
		return list
	}
	return append(list[max(0, len(list)-raft.MembersMax+1):], c)
}

// Hello returns the handshake message that this member sends to its peers, without the fields that the transport
// fills in.
func (m *Monitor) Hello(self Self) transport.Hello {
	st := &self.Raft
	return transport.Hello{
		Cluster: m.cfg.Cluster, From: st.ID, Incarnation: st.Incarnation, Boot: m.boot, Nonce: m.nonce,
		Term: st.Term, Durable: raft.EntryID{Index: st.Persisted}, Config: st.Config.At.Index, History: HistoryOf(st).Encode(),
		Priority: m.cfg.LeaderPriority, ElectionMicros: uint64(m.cfg.ElectionTicks) * uint64(m.cfg.TickMicros),
		ReadsConfirmations: true, Format: m.cfg.Format,
	}
}

// CheckPeer decides whether to accept a connection with a peer whose handshake has passed transport.CheckHello. It
// returns the reason to refuse the peer, or nil to accept it. If the returned event is not nil, the driver must
// deliver it to the replica before any of the peer's frames, and must do so even if the peer is refused.
func (m *Monitor) CheckPeer(self Self, peer transport.Hello) (*transport.Refusal, replica.Event) {
	if !peer.ReadsConfirmations || peer.ElectionMicros == 0 || peer.History == "" {
		return &transport.Refusal{Code: transport.RefusedVersion, Reason: tooOld(peer.From)}, nil
	}
	history, err := DecodeHistory(peer.History)
	if err != nil {
		return &transport.Refusal{Code: transport.RefusedVersion, Reason: err.Error()}, nil
	}
	c, report := m.compareHistory(&self, peer, history)
	refusal := refuse(&self.Raft, &c)
	if c.relation == Same && self.Removed(peer.From) {
		refusal = &transport.Refusal{Code: transport.RefusedRemoved, Reason: "member " + peer.From.String() + " was removed from the cluster"}
	} else if c.relation == Same && Alone(&self.Raft) {
		refusal = &transport.Refusal{Code: transport.RefusedUnknownPeer, Reason: fmt.Sprintf("member %v has no peers, and doesn't list member %v", self.Raft.ID, peer.From)}
	}
	if refusal == nil {
		m.accept(c)
		report.Priority = peer.Priority
		report.Format = c.format()
		report.ElectionTicks = int(min(peer.ElectionMicros/uint64(m.cfg.TickMicros), math.MaxInt32))
	}
	return refusal, replica.PeerReportEvent{Report: report}
}

// accept records a peer's accepted handshake. A member that has no configuration yet can accept two disks of one peer. The
// connection with the first disk may stay open, so recheckAccepted needs that handshake too.
func (m *Monitor) accept(c contact) {
	if i := slices.IndexFunc(m.accepted, from(c.hello.From)); i >= 0 && m.accepted[i].hello.Incarnation != c.hello.Incarnation {
		m.displaced = remember(m.displaced, m.accepted[i])
	}
	m.accepted = remember(m.accepted, c)
}

// CheckStranger returns the reason why CheckPeer would refuse a peer, or nil. It has no effect, so the peer needn't be trusted.
// The reason discloses no more than the member's Roster, and the removal of the given ID.
func (m *Monitor) CheckStranger(self Self, peer transport.Hello) *transport.Refusal {
	discarded := Monitor{cfg: m.cfg}
	refusal, _ := discarded.CheckPeer(self, peer)
	return refusal
}

// Alone reports whether a member has no peers. Such a member needs no other process, so it accepts no peer connection
// and serves no repair read. A rejoined member that replays the configurations of its earlier disk is not alone.
func Alone(st *raft.Status) bool {
	members := st.Config.Config.Members
	return len(members) == 1 && members[0].ID == st.ID && members[0].Incarnation == st.Incarnation && st.Config.At.Index <= st.Commit
}

// tooOld is the reason to refuse a peer of release 0.10 or older, whose Hello lacks the flag ReadsConfirmations. Such a
// peer rejects frames that this member sends, and lacks rules that this member relies on.
func tooOld(id raft.NodeID) string {
	return fmt.Sprintf("member %v runs Holdfast 0.10 or older, which can't run beside 0.12 or later; "+
		"upgrade all members to 0.11 first, or stop all members and start them with the new release", id)
}

// compareHistory compares a peer's history with this member's, and keeps the peer in m.foreignPeers if and only if
// the histories differ. It returns the result as a contact, together with a report on the peer for Raft. The report
// includes the peer's commit position only if that position is meaningful in this member's log.
func (m *Monitor) compareHistory(self *Self, peer transport.Hello, history *History) (contact, raft.PeerReport) {
	own := HistoryOf(&self.Raft)
	c := contact{hello: peer, history: history, relation: Relate(own, history), admitted: self.Closed, seen: self.Now}
	report := raft.PeerReport{ID: peer.From}
	if c.relation != Same {
		m.foreignPeers = remember(m.foreignPeers, c)
		return c, report
	}
	m.foreignPeers = slices.DeleteFunc(m.foreignPeers, from(peer.From))
	// The relation Same alone doesn't prove that the logs have a common past: the peer may be a removed or joining
	// member of another history. Use the peer's commit position only if a common past is proven, or if this member is
	// new to the cluster and its configuration lists the peer.
	if _, listed := self.Raft.Config.Config.Find(peer.From); listed && own.newcomer() || commonPast(own, history) {
		report.Commit, report.RevisionFloor = history.Commit, history.RevisionFloor
	}
	return c, report
}

// OtherCluster records a peer whose incoming connection transport.CheckHello has refused, either because the peer has
// a different cluster ID or because it expected another member at this address. Tick may then request the peer's
// member list, to learn whether the peer's cluster lists this member. Such a peer has proved no key, so a closed port ignores it.
func (m *Monitor) OtherCluster(self Self, peer transport.Hello) {
	if !self.Closed {
		m.foreignPeers = remember(m.foreignPeers, contact{hello: peer, relation: Foreign, seen: self.Now})
	}
}

// refuse returns the reason to refuse the peer c, or nil to accept it. st is this member's Raft status. The histories
// are compared first, because this member's records of disk IDs (incarnations) and removals don't apply to a peer
// with another history.
func refuse(st *raft.Status, c *contact) *transport.Refusal {
	peer := &c.hello
	switch {
	case c.relation == Conflict:
		return &transport.Refusal{Code: transport.RefusedConflict, Reason: fmt.Sprintf("members %v and %v have committed different entries", st.ID, peer.From)}
	case c.relation == Foreign:
		return &transport.Refusal{Code: transport.RefusedLineage, Reason: fmt.Sprintf(
			"members %v and %v hold data of different lineages (%x and %x)", st.ID, peer.From, st.Config.Config.Lineage.ID, c.history.Lineage)}
	case c.format() < requiredFormat(st):
		return &transport.Refusal{Code: transport.RefusedVersion, Reason: fmt.Sprintf(
			"the cluster has format %d, but the release on member %v reads only format %d; upgrade that member", requiredFormat(st), peer.From, c.format())}
	case st.Config.At.Index > st.Commit || peer.Config > st.Config.At.Index:
		// Skip the check of the peer's disk ID. This member's configuration is uncommitted, or is older than the
		// peer's and may not show that the peer has rejoined with a new disk.
		return nil
	}
	if bound, _ := st.Config.Config.Find(peer.From); bound.Incarnation != 0 && bound.Incarnation != peer.Incarnation {
		return &transport.Refusal{Code: transport.RefusedIncarnation, Reason: fmt.Sprintf(
			"member %v is registered with a different disk; this disk may lack the member's votes and acknowledged entries", peer.From)}
	}
	return nil
}

// requiredFormat returns the format that this member's peers must read. An uncommitted format binds only a leader, whose
// entries already use that format. If a majority has returned to an older release, that leader loses its quorum. It must
// then accept those members, so that their leader can replace the entries.
func requiredFormat(st *raft.Status) raft.Format {
	if st.Role == raft.Leader {
		return st.Config.Config.Format
	}
	return st.Committed.Config.Format
}

func refusalCode(r Relation) transport.RefusalCode {
	if r == Conflict {
		return transport.RefusedConflict
	}
	return transport.RefusedLineage
}

// recheckAccepted returns the peers that this member would now refuse, and forgets their handshakes. The check uses
// each peer's last handshake, which may be outdated. So instead of refusing these peers outright, the driver
// reconnects to them, and the new handshake decides.
func (m *Monitor) recheckAccepted(self *Self) (refused []raft.NodeID) {
	own := HistoryOf(&self.Raft)
	nowRefused := func(c contact) bool {
		c.relation = Relate(own, c.history)
		if refuse(&self.Raft, &c) == nil {
			return false
		}
		refused = append(refused, c.hello.From)
		return true
	}
	m.accepted = slices.DeleteFunc(m.accepted, nowRefused)
	m.displaced = slices.DeleteFunc(m.displaced, nowRefused)
	return refused
}

// Trusts reports whether a peer is known to share this member's history. Compare state hashes only with such peers. A
// peer with another history can have a different hash although neither machine is faulty, so its hash must not help
// to outvote a member.
//
// An accepted handshake alone is no proof: a peer that was empty then may since have joined another history. The
// handshake must show a common past, or a disk that this member's configuration lists.
func (m *Monitor) Trusts(self Self, id raft.NodeID) bool {
	row, _ := self.Raft.Config.Config.Find(id)
	proven := func(c contact) bool {
		return c.hello.From == id && (c.hello.Incarnation == row.Incarnation || commonPast(HistoryOf(&self.Raft), c.history))
	}
	return slices.ContainsFunc(m.accepted, proven) && !slices.ContainsFunc(m.foreignPeers, from(id)) && m.refusals.of(id) == nil
}
