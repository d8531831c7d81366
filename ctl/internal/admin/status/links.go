package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/ctl/internal/advice"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/health/reason"
)

// linkKinds lists the kinds of links from best to worst.
var linkKinds = []string{"direct", "one-way", "relayed", "down"}

// link is the connection between two members, combined from the reports of both.
type link struct {
	// a and b are the ends. On a one-way link, a can dial b.
	a, b   *Row
	kind   string   // one of linkKinds
	via    string   // the label of the relay
	errors []string // of the dials that fail

	measured  bool          // an end has reported measurements
	roundTrip time.Duration // the shorter of the ends' figures; 0 if unknown
	// resets is the measurement of the end with more resets. One fault usually breaks the connections of both ends.
	resets reason.Measurement
}

// LinksOf returns a link for each pair of rows of which at least one reports the other. If the two
// reports differ, the worse counts.
func LinksOf(rows []Row) (links []link) {
	for i := range rows {
		for j := i + 1; j < len(rows); j++ {
			a, b := &rows[i], &rows[j]
			if a.outsider || b.outsider || a.foreignTo(*b) {
				continue
			}
			if b.Label() < a.Label() {
				a, b = b, a
			}
			var l link
			l.add(a, b, rows)
			l.add(b, a, rows)
			if l.kind != "" {
				links = append(links, l)
			}
		}
	}
	slices.SortFunc(links, func(x, y link) int { return strings.Compare(x.Name(), y.Name()) })
	return links
}

// add merges the report of one end into the link.
func (l *link) add(from, to *Row, rows []Row) {
	i := slices.IndexFunc(from.Links, func(r reason.Link) bool { return r.Peer == to.ID })
	if i < 0 {
		return
	}
	l.measure(from, to)
	reported := from.Links[i]
	if reported.Error != "" {
		l.errors = append(l.errors, fmt.Sprintf("%s can't dial %s: %s", from.Label(), to.Label(), cli.Visible(reported.Error)))
	}
	kind := reported.Path
	switch kind {
	case "outbound":
		kind = "one-way"
	case "inbound":
		kind, from, to = "one-way", to, from
	}
	if slices.Index(linkKinds, kind) <= slices.Index(linkKinds, l.kind) { // also a path of a later version
		return
	}
	l.a, l.b, l.kind, l.via = from, to, kind, cli.Visible(reported.Via)
	if relay := slices.IndexFunc(rows, func(r Row) bool { return r.ID == reported.Via }); relay >= 0 && reported.Via != "" {
		l.via = rows[relay].Label()
	}
}

// Name is "n1 → n2" for a one-way link, and "n1 – n2" for any other.
func (l *link) Name() string {
	if l.kind == "one-way" {
		return l.a.Label() + " → " + l.b.Label()
	}
	return min(l.a.Label(), l.b.Label()) + " – " + max(l.a.Label(), l.b.Label())
}

// state is the kind of the link, with its relay.
func (l *link) state() string {
	if l.kind == "relayed" {
		return "relayed by " + l.via
	}
	return l.kind
}

// linksLine lists all links, or returns "" if all are direct.
func linksLine(links []link) string {
	if !slices.ContainsFunc(links, func(l link) bool { return l.kind != "direct" }) {
		return ""
	}
	var texts []string
	for _, l := range links {
		texts = append(texts, l.Name()+" "+l.state())
	}
	return "links: " + strings.Join(texts, ", ")
}

// LinkFindings returns a warning for each link that isn't direct. A member that doesn't respond is
// a finding of its own, which explains why its links are down.
func LinkFindings(rows []Row) (findings []Finding) {
	for _, l := range LinksOf(rows) {
		if l.kind == "direct" || l.kind == "down" && (!Answered(*l.a) || !Answered(*l.b) || memoryOnly(*l.a) || memoryOnly(*l.b)) {
			continue
		}
		unreachable := "the members can't dial each other"
		next := fmt.Sprintf("check firewalls, DNS and certificates between %s and %s", l.a.Label(), l.b.Label())
		if l.kind == "one-way" {
			unreachable = fmt.Sprintf("%s can't dial %s", l.b.Label(), l.a.Label())
			next = fmt.Sprintf("check firewalls, DNS and certificates from %s to %s", l.b.Label(), l.a.peerAddress()) + "\n" + moveAdvice(l.a, rows)
		}
		findings = append(findings, Finding{
			Headline: fmt.Sprintf("link %s is %s", l.Name(), l.state()), Cause: cmp.Or(strings.Join(l.errors, "; "), unreachable), Next: next,
		})
	}
	return append(findings, unlistedFindings(rows)...)
}

// unlistedFindings warns about members that peers reach only at an address which a restart makes them forget.
func unlistedFindings(rows []Row) (findings []Finding) {
	var reports []reason.Link
	for _, r := range rows {
		reports = append(reports, r.Links...)
	}
	for i := range rows {
		r := &rows[i]
		at := slices.IndexFunc(reports, func(l reason.Link) bool { return l.Peer == r.ID && l.UnlistedURL != "" })
		if at < 0 {
			continue
		}
		url := cli.Visible(reports[at].UnlistedURL)
		next := "start more members; the peer URL can be updated once the cluster has a quorum"
		if hasQuorum(rows) {
			next = fmt.Sprintf("restart %s at its listed URL, or run: holdfast member update %s --peer-urls %s", r.Label(), cli.Quoted(r.Label()), cli.Quoted(url))
		}
		findings = append(findings, Finding{
			Headline: fmt.Sprintf("%s is not at its listed peer URL", r.Label()), Next: next,
			Cause: fmt.Sprintf("peers reach it at %s instead of %s, and may not find it after restarts", url, r.peerAddress()),
		})
	}
	return findings
}

// peerAddress returns the member's listed peer URLs, or a description if the list is unknown.
func (r *Row) peerAddress() string {
	if r.Member == nil {
		return "the peer URLs of " + r.Label()
	}
	return cli.Visible(strings.Join(r.Member.PeerURLs, ","))
}

// moveAdvice is the step for a member whose address may have changed. Updating a member needs a quorum.
func moveAdvice(moved *Row, rows []Row) string {
	if !hasQuorum(rows) {
		return fmt.Sprintf("if %s has a new address: %s", moved.Label(), advice.Vouch)
	}
	return fmt.Sprintf("if %s has a new address: holdfast member update %s --peer-urls URL", moved.Label(), cli.Quoted(moved.Label()))
}
