package status

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/health/reason"
)

// pauseShownFor is the age up to which status mentions a pause.
const pauseShownFor = 24 * time.Hour

// eventsOf returns a line for the last change of leader, and for each member that was paused recently.
func eventsOf(rows []Row) (lines []string) {
	if line := leaderChangeLine(rows); line != "" {
		lines = append(lines, line)
	}
	for _, r := range rows {
		if p := r.Pause; p != nil && p.AgeSeconds < pauseShownFor.Seconds() {
			lines = append(lines, fmt.Sprintf("%s was paused for %.1fs, %s (%s since its start): check its machine for CPU limits, swapping or a suspended VM",
				r.Label(), p.Seconds, ago(p.AgeSeconds), cli.Plural(p.Count, "pause")))
		}
	}
	return lines
}

func ago(seconds float64) string { return (time.Duration(seconds) * time.Second).String() + " ago" }

// leaderCauses explains the causes that don't explain themselves.
var leaderCauses = map[reason.LeaderCause]string{
	reason.LeaderTimeout:    " (the followers heard nothing from the former leader)",
	reason.LeaderExit:       " (the former leader's process crashed or was killed)",
	reason.LeaderTransfer:   " (a client asked, as move-leader does)",
	reason.LeaderLostQuorum: " (the former leader heard from no majority)",
	reason.LeaderPause:      " (the former leader's process didn't run)",
	reason.LeaderPriority:   " (the new leader has a higher --leader-priority)",
}

// leaderChangeLine describes the change to the newest term, or returns "" if no member has seen that change.
func leaderChangeLine(rows []Row) string {
	witnesses := slices.DeleteFunc(slices.Clone(rows), func(r Row) bool { return r.LeaderChange == nil || r.outsider })
	if len(witnesses) == 0 {
		return ""
	}
	best := slices.MaxFunc(witnesses, func(a, b Row) int {
		x, y := a.LeaderChange, b.LeaderChange
		return cmp.Or(cmp.Compare(x.Term, y.Term), cmp.Compare(x.FromTerm, y.FromTerm), cmp.Compare(a.insight(), b.insight()))
	})
	change := *best.LeaderChange
	if change.From == "" {
		return ""
	}
	for _, r := range witnesses { // a paused or isolated member learns of the change late
		if r.LeaderChange.Term == change.Term {
			change.AgeSeconds = max(change.AgeSeconds, r.LeaderChange.AgeSeconds)
		}
	}
	explanation := leaderCauses[change.Cause]
	if change.Cause == reason.LeaderTransfer && best.ID != change.From {
		explanation = " (the former leader no longer reports why, as after a graceful stop; its log has the reason)"
	}
	name := func(id string) string {
		if i := slices.IndexFunc(rows, func(r Row) bool { return r.ID == id }); i >= 0 {
			return rows[i].Label()
		}
		return cli.Visible(id)
	}
	return fmt.Sprintf("last change of leader: %s, from %s to %s in term %d; reason: %s%s",
		ago(change.AgeSeconds), name(change.From), name(change.To), change.Term, cli.Visible(string(change.Cause)), explanation)
}

// insight ranks the members' reports of one change. The former leader knows most, and its successor knows why it campaigned.
func (r *Row) insight() int {
	switch change := r.LeaderChange; {
	case change.Cause == reason.LeaderUnknown:
		return 0
	case r.ID == change.From:
		return 3
	case r.ID == change.To:
		return 2
	}
	return 1
}
