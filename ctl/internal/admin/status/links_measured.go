package status

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/health/reason"
)

// measure merges the measurement of one end into the link.
func (l *link) measure(from, to *Row) {
	i := slices.IndexFunc(from.measurements, func(m reason.Measurement) bool { return m.Peer == to.ID })
	if i < 0 {
		return
	}
	m := from.measurements[i]
	l.measured = true
	if trip := time.Duration(m.RoundTripSeconds * float64(time.Second)); trip > 0 {
		l.roundTrip = min(trip, cmp.Or(l.roundTrip, trip))
	}
	if m.KeepsResetting && !l.resets.KeepsResetting || m.KeepsResetting == l.resets.KeepsResetting && m.Resets > l.resets.Resets {
		l.resets = m
	}
}

// Measurements describes the round trip and the resets, or returns "" if neither end reports them.
func (l *link) Measurements() string {
	switch {
	case !l.measured:
		return ""
	case l.roundTrip == 0:
		return "round trip unknown, " + l.resetsText()
	}
	return "round trip " + milliseconds(l.roundTrip) + ", " + l.resetsText()
}

func (l *link) resetsText() string {
	if l.resets.Resets == 0 {
		return "no resets"
	}
	return cli.Plural(l.resets.Resets, "reset") + ", the last " + ago(l.resets.ResetAgeSeconds)
}

func milliseconds(d time.Duration) string {
	if d < 10*time.Millisecond {
		return fmt.Sprintf("%.2f ms", d.Seconds()*1000)
	}
	return fmt.Sprintf("%d ms", d.Milliseconds())
}

// resetNotes returns a note for each link that keeps resetting.
func resetNotes(links []link) (notes []Finding) {
	for _, l := range links {
		if l.resets.KeepsResetting {
			notes = append(notes, Finding{
				Headline: fmt.Sprintf("link %s keeps resetting", l.Name()),
				Cause:    fmt.Sprintf("%s (%s)", l.resetsText(), cli.Visible(l.resets.ResetError)),
				Next:     "check the firewalls, NAT gateways and proxies between these members, and whether holdfast status shows a pause of either",
			})
		}
	}
	return notes
}

// distantBy is the least difference in round trips that is worth a change of leader.
const distantBy = 10 * time.Millisecond

// distantLeaderNotes returns a note if a healthy follower reaches a quorum in at most half of the leader's time.
func distantLeaderNotes(rows []Row, links []link) []Finding {
	var leader, nearest *Row
	var leaderTrip, nearestTrip time.Duration
	for i := range rows {
		r := &rows[i]
		switch trip := quorumRoundTrip(r, links, Voters(rows, false)); {
		case trip == 0 || r.State != "ok":
		case r.Role == "leader":
			leader, leaderTrip = r, trip
		case r.Role == "follower" && (nearest == nil || trip < nearestTrip):
			nearest, nearestTrip = r, trip
		}
	}
	if leader == nil || nearest == nil || leaderTrip < max(2*nearestTrip, nearestTrip+distantBy) {
		return nil
	}
	return []Finding{{
		Headline: fmt.Sprintf("the leader %s is distant", leader.Label()),
		Cause: fmt.Sprintf("each write waits for its round trip to a quorum, which takes %s; that of %s takes %s",
			milliseconds(leaderTrip), nearest.Label(), milliseconds(nearestTrip)),
		Next: fmt.Sprintf("unless %s is meant to lead: holdfast move-leader %s, and give the near members a higher --leader-priority",
			leader.Label(), cli.Quoted(nearest.Label())),
	}}
}

// quorumRoundTrip returns the time in which a member reaches enough other voters for a quorum. It returns 0 if that time is
// unknown, as it is if a working link to a voter has no measurement.
func quorumRoundTrip(r *Row, links []link, voterCount int) time.Duration {
	var trips []time.Duration
	for _, l := range links {
		if l.a != r && l.b != r || l.kind == "down" || Voters([]Row{*l.a, *l.b}, false) < 2 {
			continue
		}
		if l.roundTrip == 0 {
			return 0
		}
		trips = append(trips, l.roundTrip)
	}
	needed := voterCount / 2
	if needed == 0 || len(trips) < needed {
		return 0
	}
	slices.Sort(trips)
	return trips[needed-1]
}
