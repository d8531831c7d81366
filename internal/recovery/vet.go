package recovery

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
	"github.com/holdfast-db/holdfast/transport"
)

// contact is a peer's last Hello.
type contact struct {
	hello     transport.Hello
	history   *History
	relation  Relation
	seen, due time.Duration // due: of the next reaction to a stranger
}

// contactURLsMax bounds the requests that one refused Hello can cause.
const contactURLsMax = 4

func (c *contact) urls() []string {
	urls := strings.FieldsFunc(c.hello.URLs, func(r rune) bool { return r == ',' })
	return urls[:min(len(urls), contactURLsMax)]
}

func from(id raft.NodeID) func(contact) bool {
	return func(c contact) bool { return c.hello.From == id }
}

// remember replaces a peer's contact, or adds it. A full list drops its oldest element.
func remember(list []contact, c contact) []contact {
	if i := slices.IndexFunc(list, from(c.hello.From)); i >= 0 {
		c.due = list[i].due
		list[i] = c
		return list
	}
	return append(list[max(0, len(list)-raft.MembersMax+1):], c)
}

// Hello returns this member's Hello, without the fields that the transport fills in.
func (m *Monitor) Hello(self Self) transport.Hello {
	st := &self.Raft
	return transport.Hello{
		Cluster: m.cfg.Cluster, From: st.ID, Incarnation: st.Incarnation, Boot: m.boot, Nonce: m.nonce,
		Term: st.Term, Durable: raft.EntryID{Index: st.Persisted}, Config: st.Config.At.Index, History: HistoryOf(st).Encode(),
	}
}

// Vet decides on a connection with a peer that has passed transport.CheckHello. The driver posts
// the event, if there is one, before any of the peer's frames, and also after a refusal.
func (m *Monitor) Vet(self Self, peer transport.Hello) (*transport.Refusal, replica.Event) {
	history, err := DecodeHistory(peer.History)
	if err != nil {
		return &transport.Refusal{Code: transport.RefusedVersion, Reason: err.Error()}, nil
	}
	c, report := m.meet(&self, peer, history)
	refusal := refuse(&self.Raft, &c)
	if c.relation == Same && self.Removed(peer.From) {
		refusal = &transport.Refusal{Code: transport.RefusedRemoved, Reason: "member " + peer.From.String() + " was removed from the cluster"}
	}
	if refusal == nil {
		m.accepted = remember(m.accepted, c)
	}
	return refusal, replica.PeerReportEvent{Report: report}
}

// meet compares a peer's history with this member's, and returns what raft may learn from it.
func (m *Monitor) meet(self *Self, peer transport.Hello, history *History) (contact, raft.PeerReport) {
	own := HistoryOf(&self.Raft)
	c := contact{hello: peer, history: history, relation: Relate(own, history), seen: self.Now}
	report := raft.PeerReport{ID: peer.From, ReadsLineage: history != nil}
	if c.relation != Same {
		m.strangers = remember(m.strangers, c)
		return c, report
	}
	m.strangers = slices.DeleteFunc(m.strangers, from(peer.From))
	// Same is no proof of a common past: the peer may be a removed or joining member of another history.
	if _, listed := self.Raft.Config.Config.Find(peer.From); history != nil && (listed && own.newcomer() || commonPast(own, history)) {
		report.Commit, report.RevisionFloor = history.Commit, history.RevisionFloor
		report.Resumed, m.metOwnHistory = history.resumedSince(own), true
		m.reverted.committed = laterEnd(m.reverted.committed, history.Commit)
	}
	return c, report
}

// OtherCluster notes a dialler that transport.CheckHello has refused for its cluster ID, or because
// it expects another member at this address. Only the dialler's roster can tell more.
func (m *Monitor) OtherCluster(self Self, peer transport.Hello) {
	m.strangers = remember(m.strangers, contact{hello: peer, relation: Foreign, seen: self.Now})
}

// refuse returns why there can be no link with a peer, or nil. History comes first: a verdict
// about a disk or a removal means nothing to a member of another history.
func refuse(st *raft.Status, c *contact) *transport.Refusal {
	peer := &c.hello
	switch {
	case c.history == nil && st.Committed.Config.Lineage != raft.Lineage{}:
		return &transport.Refusal{Code: transport.RefusedVersion, Reason: needsUpgrade(peer.From)}
	case c.relation == Conflict:
		return &transport.Refusal{Code: transport.RefusedConflict, Reason: fmt.Sprintf("members %v and %v have committed different entries", st.ID, peer.From)}
	case c.relation == Foreign:
		return &transport.Refusal{Code: transport.RefusedLineage, Reason: fmt.Sprintf(
			"members %v and %v hold data of different lineages (%x and %x)", st.ID, peer.From, st.Config.Config.Lineage.ID, c.history.Lineage)}
	case st.Config.At.Index > st.Commit || peer.Config > st.Config.At.Index:
		return nil // the binding here may be rolled back, or the peer may have rejoined since
	}
	if bound, _ := st.Config.Config.Find(peer.From); bound.Incarnation != 0 && bound.Incarnation != peer.Incarnation {
		return &transport.Refusal{Code: transport.RefusedIncarnation, Reason: fmt.Sprintf(
			"member %v is registered with a different disk; this disk may lack the member's votes and acknowledged entries", peer.From)}
	}
	return nil
}

func refusalCode(r Relation) transport.RefusalCode {
	if r == Conflict {
		return transport.RefusedConflict
	}
	return transport.RefusedLineage
}

// vetAgain returns the accepted peers that would be refused by now. Their Hellos may be
// outdated, so the next handshake decides.
func (m *Monitor) vetAgain(self *Self) (refused []raft.NodeID) {
	own := HistoryOf(&self.Raft)
	m.accepted = slices.DeleteFunc(m.accepted, func(c contact) bool {
		if c.relation = Relate(own, c.history); refuse(&self.Raft, &c) == nil {
			return false
		}
		refused = append(refused, c.hello.From)
		return true
	})
	return refused
}

// Trusts reports whether a peer is known to share this member's history. Only then does a
// different state hash mean a faulty machine, which a majority may outvote.
func (m *Monitor) Trusts(id raft.NodeID) bool {
	return slices.ContainsFunc(m.accepted, from(id)) && !slices.ContainsFunc(m.strangers, from(id)) && m.refusals.of(id) == nil
}
