package status

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server/servertest"
)

func notesText(rows []Row) (text string) {
	judge(rows)
	for _, f := range notesOf(rows) {
		text += f.Headline + ": " + f.Cause + "\n"
	}
	return text
}

// rowsAt returns members at positions on a line, with a round trip of 1 ms per unit of distance. The first member leads.
func rowsAt(positions ...float64) (rows []Row) {
	for i, own := range positions {
		r := rowOfMember(uint64(i+1), fmt.Sprint("n", i+1))
		for j, other := range positions {
			peer := HexID(uint64(j + 1))
			if i != j {
				r.Links = append(r.Links, reason.Link{Peer: peer, Path: "direct"})
				r.measurements = append(r.measurements, reason.Measurement{Peer: peer, RoundTripSeconds: max(own-other, other-own) / 1000})
			}
		}
		rows = append(rows, r)
	}
	rows[0].Role = "leader"
	return rows
}

func TestDistantLeader(t *testing.T) {
	learner, unmeasured := rowsAt(0, 80, 81), rowsAt(0, 1, 80, 81)
	learner[2].Role = "learner"
	unmeasured[0].measurements, unmeasured[1].measurements = nil, nil // two members of an older release
	for name, c := range map[string]struct {
		rows []Row
		want string
	}{
		"alone at a distant site":  {rowsAt(0, 80, 81), "the leader n1 is distant: each write waits for its round trip to a quorum, which takes 80 ms; that of n2 takes 1.00 ms\n"},
		"with a minority of five":  {rowsAt(0, 1, 80, 81, 82), "the leader n1 is distant: each write waits for its round trip to a quorum, which takes 80 ms; that of n4 takes 1.00 ms\n"},
		"a distant follower":       {rowsAt(0, 1, 80), ""},
		"three sites":              {rowsAt(0, 60, 100), ""},
		"one data center":          {rowsAt(0, 3, 3.2), ""},
		"a learner is no quorum":   {learner, ""},
		"a link without a measure": {unmeasured, ""},
		"a sole member":            {rowsAt(0), ""},
	} {
		if got := notesText(c.rows); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestSettingsThatDiffer(t *testing.T) {
	with := func(pairs ...string) func(*Row) {
		return func(r *Row) {
			r.settings = map[string]string{heartbeatFlag: "100", electionFlag: "1000", quotaFlag: "5000"}
			for i := 0; i < len(pairs); i += 2 {
				r.settings[pairs[i]] = pairs[i+1]
			}
		}
	}
	older := func(quota int64) func(*Row) { return func(r *Row) { r.quota = quota } }
	for name, c := range map[string]struct {
		edit func(*Row)
		want string
	}{
		"the same":                  {with(), ""},
		"a harmless heartbeat":      {with(heartbeatFlag, "200"), ""},
		"a later release's setting": {with("new", "1"), ""},
		"an older release":          {older(5000), ""},
		"an unknown quota":          {older(0), ""},
		"an older release's quota":  {older(7), "--quota-backend-bytes differs: 5000 at a, b; 7 at c\n"},
		"no quota":                  {with(quotaFlag, "0"), "--quota-backend-bytes differs: 5000 at a, b; no quota at c\n"},
		"slow heartbeats": {with(heartbeatFlag, "2000", electionFlag, "10000"),
			"the members' timeouts conflict: as the leader, c sends a heartbeat every 2000 ms, but a gives up on a leader after 1000 ms\n" +
				"--election-timeout differs: 1000 at a, b; 10000 at c\n"},
	} {
		rows := []Row{rowOfMember(1, "a", with()), rowOfMember(2, "b", with()), rowOfMember(3, "c", c.edit)}
		if got := notesText(rows); got != c.want || verdict(rows) != nil || len(findingsOf(rows)) > 0 {
			t.Errorf("%s: got %q, want %q; status has %v, %v", name, got, c.want, verdict(rows), findingsOf(rows))
		}
	}
	rows := []Row{rowOfMember(1, "a", with(), noting("etcdserver: no leader")), rowOfMember(2, "b", with(heartbeatFlag, "2000", electionFlag, "10000"))}
	judge(rows)
	if !strings.HasPrefix(rows[0].Next, "as the leader, b sends a heartbeat every 2000 ms") {
		t.Errorf("the advice for a member without a leader: %s", rows[0].Next)
	}
}

func TestEveryReportedSettingIsCompared(t *testing.T) {
	cluster := servertest.Start(t, 1)
	flags := &conn.Flags{Timeout: poll.Limit}
	var report *reason.Report
	poll.Until(t, "a report", func() bool {
		report = flags.FetchReport(t.Context(), nil, cluster.Addr(0))
		return report != nil
	})
	compared := []string{heartbeatFlag}
	for _, flag := range sharedFlags {
		compared = append(compared, flag.name)
	}
	slices.Sort(compared)
	if reported := slices.Sorted(maps.Keys(report.Settings)); !slices.Equal(reported, compared) {
		t.Errorf("a member reports %q, and doctor compares %q", reported, compared)
	}
}
