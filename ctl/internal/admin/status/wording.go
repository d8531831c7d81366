package status

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/health/reason"
)

// A problem is printed as its condition, its cause and the next step. A row's state is one word for scripts, so the
// condition repeats the state in the terms of etcd's tools and manual. A reason's entry takes precedence.
var (
	conditionByState = map[string]string{
		"away":       "is unreachable",
		"new":        "has not started",
		"unlisted":   "is not in the member list",
		"waiting":    "is not serving clients",
		"joining":    "is not voting yet",
		"leaderless": "has no leader",
		"stalled":    "is unhealthy",
		"behind":     "is lagging",
		"full":       "is out of space",
		"damaged":    "has corrupt data",
		"split":      "is in a split brain",
		"swapped":    "is using another member's data directory",
	}
	conditionByReason = map[reason.Code]string{
		reason.MemoryFull:     "is out of memory",
		reason.DiskStalled:    "has a hung disk",
		reason.DataDirRemoved: "has no data directory",
	}
)

func (p *SharedProblem) headline() string {
	who := strings.Join(p.Labels, ", ")
	switch {
	case errors.As(p.Problem, &conn.AnswerError{}):
		return who + " can't be queried"
	case p.Reason == reason.ConnectionLimit:
		return "new clients wait at " + who
	case p.State == "alarm":
		return "alarm at " + who
	}
	verb, rest, _ := strings.Cut(cmp.Or(conditionByReason[p.Reason], conditionByState[p.State]), " ")
	if len(p.Labels) > 1 {
		verb = map[string]string{"is": "are", "has": "have"}[verb]
	}
	return who + " " + verb + " " + rest
}

// cause returns the note, without the words that repeat the headline.
func (p *SharedProblem) cause() string {
	if !strings.HasSuffix(p.headline(), " no leader") {
		return cli.Visible(p.Note)
	}
	if p.Note == noLeader.Text || strings.HasSuffix(p.Note, "etcdserver: no leader") {
		return "no leader has a quorum that includes this member"
	}
	return cli.Visible(strings.TrimPrefix(p.Note, "no leader: "))
}

// namePeers replaces the IDs in a member's list of its peers, "(ID: error; ID: error)", with the names of the table.
func namePeers(note string, rows []Row) string {
	for _, peer := range rows {
		if peer.ID != "" && peer.Name != "" {
			note = strings.NewReplacer("("+peer.ID+": ", "("+peer.Name+": ", "; "+peer.ID+": ", "; "+peer.Name+": ").Replace(note)
		}
	}
	return note
}

// addCommands adds a command to each problem whose first step has none. doctor shares the steps, but must not
// recommend itself.
func addCommands(rows []Row) {
	for i := range rows {
		r := &rows[i]
		steps := strings.Split(r.Next, "\n")
		if r.State != "ok" && !strings.Contains(steps[0], "holdfast") {
			r.Next = strings.Join(slices.Insert(steps, 1, r.firstCommand()), "\n")
		}
	}
}

// firstCommand returns a step that changes nothing, and that works in the member's state.
func (r *Row) firstCommand() string {
	switch {
	case r.State == "unlisted":
		return "to see the members' client URLs: holdfast member list"
	case errors.As(r.Problem, &conn.AnswerError{}) && r.Member == nil:
		return "to see the flags for certificates and logins: holdfast status --help"
	case strings.HasPrefix(r.Next, "wait:"), r.Reason == reason.CatchingUp:
		return "to follow the member's progress: holdfast status --watch"
	}
	return "to check the member's settings, disk and links, on its machine: holdfast doctor --config-file FILE"
}
