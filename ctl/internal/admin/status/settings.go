package status

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-db/holdfast/internal/cli"
)

const (
	quotaFlag     = "quota-backend-bytes"
	heartbeatFlag = "heartbeat-interval"
	electionFlag  = "election-timeout"

	dependsOnMember = "a request can succeed at one member and fail at another"
	dependsOnLeader = "only the leader's value applies, so the behavior changes with the leader"
)

// sharedFlags are the flags that members should agree on, with the effect of a difference. Members report the values
// (see Settings.Shared in server/settings). Heartbeat intervals matter only in a timingConflict.
var sharedFlags = []struct{ name, effect string }{
	{quotaFlag, "a write through the member with the smallest quota can raise NOSPACE for the whole cluster"},
	{electionFlag, "members with a longer timeout notice a silent leader later, and grant longer minimum TTLs"},
	{"max-request-bytes", dependsOnMember},
	{"max-txn-ops", dependsOnMember},
	{"hardened", dependsOnMember},
	{"client-cert-auth", dependsOnMember},
	{"grpc-keepalive-min-time", "a client's pings can be too frequent for some members, which then disconnect the client"},
	{"auth-token", "members reject the tokens of another type"},
	{"auto-compaction-retention", dependsOnLeader},
	{"feature-gates=LeaseCheckpoint", dependsOnLeader},
	{"feature-gates=CompactHashCheck", dependsOnLeader},
	{"peer-relay", "a relay needs the flag on all three members"},
	{"unsafe-no-fsync", "a member without fsync can lose acknowledged writes when its power fails"},
}

// setting returns the value of a shared flag, or "" if the member doesn't report it.
func (r *Row) setting(flag string) string {
	switch value := r.settings[flag]; {
	case r.outsider:
		return ""
	case flag == quotaFlag && value == "0":
		return "no quota"
	case flag == quotaFlag && value == "" && r.quota > 0: // etcd has the quota in the Status RPC
		return fmt.Sprint(r.quota)
	default:
		return cli.Visible(value)
	}
}

// SettingsNotes returns a note for each difference that matters. A difference is no problem, because each rolling change
// of a setting passes through one.
func SettingsNotes(rows []Row) (notes []Finding) {
	if conflict := timingConflict(rows); conflict != "" {
		notes = append(notes, Finding{Headline: "the members' timeouts conflict", Cause: conflict, Next: timingAdvice})
	}
	for _, flag := range sharedFlags {
		if values := valuesOf(flag.name, rows); len(values) > 1 {
			notes = append(notes, Finding{
				Headline: fmt.Sprintf("--%s differs", flag.name), Cause: strings.Join(values, "; "),
				Next: "give all members the same value, unless the difference is intended: " + flag.effect,
			})
		}
	}
	return notes
}

// valuesOf returns a text such as "1000 at n1, n2" for each value of a flag.
func valuesOf(flag string, rows []Row) (texts []string) {
	members := map[string][]string{}
	for i := range rows {
		if value := rows[i].setting(flag); value != "" {
			members[value] = append(members[value], rows[i].Label())
		}
	}
	for value, labels := range members {
		slices.Sort(labels)
		texts = append(texts, value+" at "+strings.Join(labels, ", "))
	}
	slices.Sort(texts)
	return texts
}

// electionHeartbeats is the shortest election timeout in heartbeat intervals. A member enforces it only for its own flags.
const electionHeartbeats = 5

const timingAdvice = "give every member an --election-timeout of at least five times the longest --heartbeat-interval"

// timingConflict describes the longest heartbeat interval and the shortest election timeout, if that timeout is too short
// for that interval. Otherwise it returns "".
func timingConflict(rows []Row) string {
	var slowest, hastiest string
	var heartbeat, election int
	for i := range rows {
		r := &rows[i]
		if ms, err := strconv.Atoi(r.setting(heartbeatFlag)); err == nil && ms > heartbeat {
			slowest, heartbeat = r.Label(), ms
		}
		if ms, err := strconv.Atoi(r.setting(electionFlag)); err == nil && (election == 0 || ms < election) {
			hastiest, election = r.Label(), ms
		}
	}
	if election == 0 || election >= electionHeartbeats*heartbeat {
		return ""
	}
	return fmt.Sprintf("as the leader, %s sends a heartbeat every %d ms, but %s gives up on a leader after %d ms", slowest, heartbeat, hastiest, election)
}
