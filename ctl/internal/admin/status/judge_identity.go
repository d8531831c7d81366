package status

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/ctl/internal/advice"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/health/reason"
)

// foreignTo reports whether two endpoints are known to belong to different clusters or lineages.
func (r *Row) foreignTo(other Row) bool {
	return conn.Differ(r.Cluster, other.Cluster) || conn.Differ(r.Lineage, other.Lineage)
}

// separatedFrom is like foreignTo, but false for two members without data, whose settings merely differ.
func (r *Row) separatedFrom(other Row) bool {
	return r.foreignTo(other) && !(r.emptyLog && other.emptyLog)
}

// splitFrom reports whether two endpoints accept writes independently of each other.
func (r *Row) splitFrom(other Row) bool {
	return r.LeaderID != "" && other.LeaderID != "" && r.foreignTo(other) || r.confirmed && other.confirmed && r.LeaderID != other.LeaderID
}

// MayHoldUniqueData reports whether emptying the member's disk could destroy the last copy of a write.
func (r *Row) MayHoldUniqueData() bool {
	return slices.Contains([]reason.Code{reason.SplitBrain, reason.OtherLineage, reason.HistoryConflict, reason.Superseded, reason.SwappedDisk}, r.Reason)
}

// judgeIdentity sets the state of a member whose data doesn't belong with the other members'
// data or with its address, and reports whether it did.
func (r *Row) judgeIdentity(rows []Row) bool {
	stopped := "waiting"
	if Answered(*r) {
		stopped = "leaderless"
	}
	switch foreign := slices.IndexFunc(rows, r.separatedFrom); {
	case slices.ContainsFunc(rows, r.splitFrom):
		r.set("split", reason.Condition{Code: reason.SplitBrain, Text: describeSplit(rows)})
	case r.setIf("swapped", reason.SwappedDisk):
	case r.setIf(stopped, reason.OtherLineage, reason.HistoryConflict, reason.Superseded):
	case r.setIf(stopped, reason.FoundersDiffer):
	case r.Has(reason.AwaitingFounders): // the member has no data that could differ from another member's
		return false
	case foreign >= 0 && r.LeaderID == "":
		other, code := &rows[foreign], reason.OtherLineage
		if conn.Differ(r.Cluster, other.Cluster) {
			code = reason.OtherCluster
		}
		r.set(stopped, reason.Condition{Code: code, Text: fmt.Sprintf("the member has data of %s, but %s has data of %s", r.history(), other.Label(), other.history())})
	default:
		return r.judgeSwapped(rows)
	}
	return true
}

// judgeSwapped finds an endpoint that responds with the ID of a member that advertises another endpoint.
func (r *Row) judgeSwapped(rows []Row) bool {
	for _, owner := range rows {
		if r.Member != nil && owner.Member != nil && owner.Member != r.Member && HexID(owner.Member.ID) == r.ID && advertisedAs(owner.Member, r.Endpoint) == "" {
			r.set("swapped", reason.Condition{Code: reason.SwappedDisk, Text: fmt.Sprintf("the process at %s runs on the data of %s (%s)", r.Endpoint, owner.Label(), r.ID)})
			return true
		}
	}
	return false
}

func (r *Row) history() string {
	return conn.History{Cluster: r.Cluster, Lineage: r.Lineage}.Describe()
}

// describeSplit lists the sides that have a leader.
func describeSplit(rows []Row) string {
	var sides [][]Row
	for _, r := range rows {
		if !slices.ContainsFunc(rows, r.splitFrom) {
			continue
		}
		if i := slices.IndexFunc(sides, func(side []Row) bool { return !slices.ContainsFunc(side, r.splitFrom) }); i >= 0 {
			sides[i] = append(sides[i], r)
		} else {
			sides = append(sides, []Row{r})
		}
	}
	var texts []string
	for _, side := range sides {
		var labels []string
		for _, r := range side {
			labels = append(labels, r.Label())
		}
		texts = append(texts, fmt.Sprintf("%s (%s, revision %d)", strings.Join(labels, ", "), side[0].history(), side[0].Revision))
	}
	return fmt.Sprintf("%d leaders accept writes independently, each with its own quorum: %s", len(sides), strings.Join(texts, "; "))
}

// recoveredRevisionMin is a lower bound of the revision after holdfast restore or recover (server/offline/revision.go).
const recoveredRevisionMin = 1e9

// recovered reports whether the listed cluster is known to continue earlier data. Otherwise its members may have
// created it on empty disks, and a member that has never been part of it may have the only copy of the real cluster.
func recovered(rows []Row) bool {
	return slices.ContainsFunc(rows, func(r Row) bool { return !r.outsider && r.Revision >= recoveredRevisionMin })
}

// startNew is the next step for a listed member that has never started in this cluster. Its disk is unknown. A start is
// safe with any data: the member compares its history with the cluster's, and waits if the two differ.
func (r *Row) startNew(rows []Row, quorum bool) string {
	oldData := advice.MayHaveLastCopy
	if recovered(rows) {
		oldData = "after a restore or recovery, keep its settings; if the member still has the old data, run " + advice.SetAside
	}
	next := "start the member; if it was already started, check its log\n" + oldData +
		"\nif the member was added, use the settings that holdfast member add printed"
	if quorum {
		next += ", or undo the addition: holdfast member remove " + r.ID
	}
	return next
}
