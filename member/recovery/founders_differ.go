package recovery

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// The cluster ID derives from --initial-cluster and --initial-cluster-token, so a typing error in either setting looks
// like another cluster. A handshake shows only the ID. A founder therefore fetches the peer's member list, which shows
// the setting: the URLs come from the list, and each member ID from its URLs and the token.

const (
	// surveyPause is the interval between two requests for the member list of a peer with another cluster ID.
	surveyPause = time.Second
	// shownBytesMax limits the text that a message takes from a peer's member list.
	shownBytesMax = 400
)

// dissenter is a peer that has another cluster ID than this founder.
type dissenter struct {
	urls    []string
	hasData bool
	members []ListedMember // nil until the peer has responded to a survey
}

// survey is a peer's response to a request in Actions.Survey.
type survey struct {
	url string
	Roster
}

// unfounded reports whether a member is a founder that has received no entry.
func unfounded(st *raft.Status) bool { return st.Last == 0 && !unconfigured(st) }

// hasData reports whether the sender of r has any part of a cluster's log. etcd sends no history.
func (r *Roster) hasData() bool {
	return r.History == nil || r.History.Commit.Index > 0 || r.History.Lineage != 0 || r.History.Restored
}

// dissenters returns the peers with another cluster ID that refuse or dial this member, if this member is unfounded.
func (m *Monitor) dissenters(st *raft.Status) (list []dissenter) {
	if !unfounded(st) {
		return nil
	}
	for _, c := range m.foreignPeers {
		if c.hello.Cluster != m.cfg.Cluster && len(c.urls()) > 0 {
			list = append(list, dissenter{urls: c.urls(), hasData: c.hello.Durable.Index > 0})
		}
	}
	for _, id := range m.refusals.from(transport.RefusedCluster) {
		peer, _ := st.Config.Config.Find(id)
		urls := strings.Split(peer.Address, ",")
		if peer.Address != "" && !slices.ContainsFunc(list, func(d dissenter) bool { return overlap(d.urls, urls) }) {
			list = append(list, dissenter{urls: urls})
		}
	}
	for _, s := range m.surveys {
		if i := slices.IndexFunc(list, func(d dissenter) bool { return slices.Contains(d.urls, s.url) }); i >= 0 {
			list[i].members, list[i].hasData = s.Members, s.hasData()
		}
	}
	slices.SortFunc(list, func(a, b dissenter) int { return slices.Compare(a.urls, b.urls) })
	return list
}

// surveyDissenters periodically adds the URLs of all dissenters to a.Survey, and forgets the surveys of other peers.
func (m *Monitor) surveyDissenters(self *Self, a *Actions) {
	var urls []string
	for _, d := range m.dissenters(&self.Raft) {
		urls = append(urls, d.urls...)
	}
	m.surveys = slices.DeleteFunc(m.surveys, func(s survey) bool { return !slices.Contains(urls, s.url) })
	if len(urls) > 0 && self.Now >= m.surveyDue {
		a.Survey, m.surveyDue = urls, self.Now+surveyPause
	}
}

// Surveyed records the response from url, one of the URLs in Actions.Survey.
func (m *Monitor) Surveyed(url string, r Response) {
	if r.Err == nil {
		m.surveys = slices.DeleteFunc(m.surveys, func(s survey) bool { return s.url == url })
		m.surveys = append(m.surveys, survey{url, r.Roster})
	}
}

// AwaitsFounders reports whether this member is a founder without entries, and no peer's data is known to be in the
// way of the founding. No advice for such a member may assume that a cluster exists.
func (m *Monitor) AwaitsFounders(self Self) bool {
	st := &self.Raft
	return unfounded(st) && !m.peerWaited && (len(m.dissenters(st)) == 0 || m.describeDissent(st) != "")
}

// describeDissent names each setting that differs between this founder and a peer, and that peer. It returns "" if no
// setting is known to differ.
func (m *Monitor) describeDissent(st *raft.Status) string {
	var differences, withData []string
	for _, d := range m.dissenters(st) {
		name := m.set.describePeer(d.urls)
		found := d.differences(st.Config.Config.Members, name)
		differences = append(differences, found...)
		if d.hasData && len(found) > 0 {
			withData = append(withData, name)
		}
	}
	text := strings.Join(differences, "; ")
	if len(withData) > 0 {
		text += fmt.Sprintf(". There is data on %s, so new settings have no effect there. If that is the intended cluster, correct this member's settings, "+
			"or mount its volume if it had data. If that cluster was started by mistake, stop it, and run `holdfast recover --set-aside DIR` "+
			"on its members", strings.Join(withData, " and "))
	}
	return text
}

// differences compares the dissenter's settings with this founder's member list. A peer with data can have another
// cluster ID although no setting differs, as after a restore.
func (d *dissenter) differences(own []raft.Member, name string) (found []string) {
	var ours, theirs []string
	sharesID := false
	for _, m := range own {
		ours = append(ours, m.Address)
		sharesID = sharesID || slices.ContainsFunc(d.members, func(l ListedMember) bool { return l.ID == uint64(m.ID) })
	}
	for _, l := range d.members {
		theirs = append(theirs, strings.Join(l.PeerURLs, ","))
	}
	var parts []string
	if extra := without(theirs, ours); extra != "" {
		parts = append(parts, fmt.Sprintf("adds %.*s", shownBytesMax, extra))
	}
	if missing := without(ours, theirs); missing != "" && len(theirs) > 0 {
		parts = append(parts, "lacks "+missing)
	}
	if len(parts) > 0 {
		found = append(found, fmt.Sprintf("--initial-cluster differs on %s, whose list %s", name, strings.Join(parts, ", and ")))
	}
	if overlap(ours, theirs) && !sharesID {
		found = append(found, "--initial-cluster-token differs on "+name)
	}
	if len(found) == 0 && !d.hasData {
		found = append(found, "--initial-cluster or --initial-cluster-token differs on "+name)
	}
	return found
}

// without returns the elements of a that b lacks, as a sorted text.
func without(a, b []string) string {
	rest := slices.DeleteFunc(slices.Clone(a), func(s string) bool { return slices.Contains(b, s) })
	slices.Sort(rest)
	return strings.Join(rest, " and ")
}

// describePeer formats a peer as --initial-cluster lists it, or else by its URLs.
func (set *Settings) describePeer(urls []string) string {
	for _, name := range set.listedNames() {
		if overlap(set.Listed[name], urls) {
			return name + "=" + strings.Join(set.Listed[name], ",")
		}
	}
	return "the member at " + strings.Join(urls, ",")
}

// explainNoQuorum returns why an empty member with the state "existing" finds no quorum. Only a peer that has data, or
// that waits to rejoin, shows that a cluster has existed.
func (s *starter) explainNoQuorum() reason.Condition {
	var founders []string
	text := s.cfg.LogDir + " is empty, and the cluster has no quorum to admit this member. If the member had data, mount its volume; otherwise start the other members"
	for i, r := range s.host.Survey(s.set.Others) {
		switch {
		case errors.Is(r.Err, ErrHasData), errors.Is(r.Err, ErrNoQuorum), r.Err == nil && r.hasData():
			return reason.Condition{Code: reason.Rejoining, Text: text + ". If a majority has lost its data, see holdfast recover --help"}
		case r.Err == nil && len(r.Members) > 0:
			founders = append(founders, s.set.describePeer(s.set.Others[i:i+1]))
		}
	}
	if len(founders) == 0 {
		return reason.Condition{Code: reason.AwaitingLeader, Text: text}
	}
	text = fmt.Sprintf("--initial-cluster-state differs on %s: it is existing there, but new on %s, and none of these members has data. "+
		"For a new cluster, restart %[1]s with --initial-cluster-state=new; if the members had data, mount their volumes",
		s.set.Name, strings.Join(slices.Compact(founders), " and "))
	s.host.Explain(text) // the founders log the text
	return reason.Condition{Code: reason.FoundersDiffer, Text: text}
}
