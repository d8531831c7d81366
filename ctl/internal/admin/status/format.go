package status

import (
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
)

// FormatOf returns the cluster's format, or 0 if no member reports it. A member that lags may not know of a raise yet.
func FormatOf(rows []Row) (format raft.Format) {
	for _, r := range rows {
		if !r.outsider {
			format = max(format, r.Format)
		}
	}
	return format
}

// FormatNotes suggests a raise of the format once all members are healthy, and read the newest format.
func FormatNotes(rows []Row) []Finding {
	members := slices.DeleteFunc(slices.Clone(rows), func(r Row) bool { return r.Member == nil })
	unready := func(r Row) bool { return r.State != "ok" || r.FormatMax < replica.FormatMax }
	if len(members) == 0 || slices.ContainsFunc(members, unready) || FormatOf(rows) >= replica.FormatMax {
		return nil
	}
	return []Finding{{
		Headline: "the format can be raised",
		Cause:    fmt.Sprintf("all members read format %d, which records the time and the author of each change", replica.FormatMax),
		Next:     "once you no longer need a rollback to release 0.11, run holdfast format raise",
	}}
}

// RaiseObstacle returns why the member prevents a raise to a format, with the next step. It returns "" if only the leader
// can tell, because this machine doesn't reach the member, or reaches it through a proxy.
func (r *Row) RaiseObstacle(format raft.Format) string {
	switch {
	case r.State == "split":
		return r.Label() + " doesn't form one cluster with the other endpoints: holdfast status shows the next step"
	case r.Member == nil:
		return ""
	case r.FormatMax != 0 && r.FormatMax < format:
		return fmt.Sprintf("%s reads only format %d: upgrade that member", r.Label(), r.FormatMax)
	case !Answered(*r) && !r.outOfReach:
		return fmt.Sprintf("%s doesn't respond: start that member with this release, or, if it is lost for good, run holdfast member remove %s", r.Label(), r.ID)
	}
	return ""
}

// judgeFormat is about a member whose release can't read the cluster's format, so that its peers refuse it.
func (r *Row) judgeFormat(format raft.Format) bool {
	if r.outsider || r.FormatMax == 0 || r.FormatMax >= format {
		return false
	}
	r.State, r.Note = "waiting", fmt.Sprintf("the cluster has format %d, but the member's release reads only format %d", format, r.FormatMax)
	r.Next = "install the other members' release on its machine, and restart the member; keep its data"
	return true
}
