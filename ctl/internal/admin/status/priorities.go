package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// This file describes the effect of --leader-priority. raft/ext_priority.go has the rules.

// returnTimeouts is the shortest wait, in election timeouts, before leadership moves to a voter with a higher priority.
const returnTimeouts = 30

func (r *Row) votes() bool {
	return !r.outsider && r.Role != "learner" && !r.Member.GetIsLearner()
}

// usesPriorities reports whether any member is known to have a priority other than the default.
func usesPriorities(rows []Row) bool {
	return slices.ContainsFunc(rows, func(r Row) bool { return !r.outsider && r.LeaderPriority != nil && *r.LeaderPriority != 0 })
}

// labelsWhere returns the sorted labels of the rows that match, separated by commas.
func labelsWhere(rows []Row, matches func(*Row) bool) string {
	var labels []string
	for i := range rows {
		if matches(&rows[i]) {
			labels = append(labels, rows[i].Label())
		}
	}
	slices.Sort(labels)
	return strings.Join(labels, ", ")
}

// prioritiesLine lists the members by priority, the highest first. It returns "" unless the cluster uses priorities.
func prioritiesLine(rows []Row) string {
	if !usesPriorities(rows) {
		return ""
	}
	known := map[int]bool{}
	for _, r := range rows {
		if !r.outsider && r.LeaderPriority != nil {
			known[*r.LeaderPriority] = true
		}
	}
	var groups []string
	for _, priority := range slices.Backward(slices.Sorted(maps.Keys(known))) {
		names := labelsWhere(rows, func(r *Row) bool { return !r.outsider && r.hasPriority(priority) })
		groups = append(groups, fmt.Sprintf("%d at %s", priority, names))
	}
	if names := labelsWhere(rows, func(r *Row) bool { return !r.outsider && r.LeaderPriority == nil }); names != "" {
		groups = append(groups, "not reported by "+names)
	}
	return "leader priorities: " + strings.Join(groups, "; ")
}

func (r *Row) hasPriority(priority int) bool {
	return r.LeaderPriority != nil && *r.LeaderPriority == priority
}

// leadershipOutlook says whether the new leader will keep the leadership that it took from the former leader. The
// result is "" if no member reports a priority.
func leadershipOutlook(rows []Row, former, leader *Row) string {
	if !slices.ContainsFunc(rows, func(r Row) bool { return r.LeaderPriority != nil }) {
		return ""
	}
	if leader.LeaderPriority == nil {
		return fmt.Sprintf("Leadership will move on if another voter has a higher --leader-priority; %s doesn't report its priority.", leader.Label())
	}
	highest := *leader.LeaderPriority
	for _, r := range rows {
		if r.votes() && r.LeaderPriority != nil {
			highest = max(highest, *r.LeaderPriority)
		}
	}
	if highest > *leader.LeaderPriority {
		return returnOutlook(rows, former, leader, highest)
	}
	if unknown := labelsWhere(rows, func(r *Row) bool { return r.votes() && r.LeaderPriority == nil }); unknown != "" {
		return "Leadership will stay there, unless a voter that reports no --leader-priority (" + unknown + ") has a higher priority."
	}
	return "Leadership will not return: no voter has a higher --leader-priority."
}

// returnOutlook describes the move to the voters with the highest priority.
func returnOutlook(rows []Row, former, leader *Row, highest int) string {
	verb := "move on"
	if former.hasPriority(highest) {
		verb = "return"
	}
	preferred := labelsWhere(rows, func(r *Row) bool { return r.votes() && r.hasPriority(highest) })
	ms, _ := strconv.Atoi(leader.setting(electionFlag))
	wait := returnTimeouts * cmp.Or(time.Duration(ms)*time.Millisecond, time.Second)
	return fmt.Sprintf("Leadership will %s to a healthy voter with a higher --leader-priority (%d at %s; %d at %s), in %v or later; "+
		"repeated moves lengthen that wait. To prevent the move, restart %[5]s with the highest priority.",
		verb, highest, preferred, *leader.LeaderPriority, leader.Label(), wait)
}
