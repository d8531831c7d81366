package status

import (
	"errors"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/health/reason"
)

// using gives a member a quota of 1000 bytes, and the default limit for disarming.
func using(used, history int64) func(*Row) {
	return func(r *Row) {
		r.Reported, r.Space = true, &reason.Space{Quota: 1000, Used: used, History: history, Growth: 50, DisarmBelow: 800}
	}
}

func TestQuotaAdvice(t *testing.T) {
	const resumes, disarm = "--keep 0\nwrites then resume", "--keep 0\nthen allow writes again: holdfast alarm disarm"
	type edit = func(*Row)
	ofA, ofC := noting("memberID:1 alarm:NOSPACE"), noting("memberID:3 alarm:NOSPACE")
	down := silent(errors.New("nobody listens"))
	unreported := func(r *Row) { r.Role, r.DBBytes, r.quota, r.Space = "leader", r.Space.Used+10, 1000, nil }
	for name, tt := range map[string]struct {
		all  []edit
		c    edit   // of the third member only
		want string // in the findings; "" if there is none
	}{
		"room": {all: []edit{using(799, 700)}},
		"history": {all: []edit{using(800, 700)}, c: using(850, 750),
			want: "notice for a, b, c: 850 B of the 1000 B quota is used (85%), of which 750 B is history; at the recent rate and without a compaction, writes stop in about 3 hours → discard the history"},
		"little history":      {all: []edit{using(810, 50)}, want: "→ see what fills the quota: holdfast du"},
		"mostly current keys": {all: []edit{using(950, 140)}, want: "→ see what fills the quota: holdfast du"},
		"etcd": {all: []edit{func(r *Row) { r.DBBytes, r.quota = 900, 1000 }},
			want: "quota is used (90%); writes stop at 100% → see what"},

		"the fullest has no report":   {all: []edit{using(850, 750)}, c: unreported, want: "(86%), of which 750 B is history; at the recent rate and without a compaction, writes stop in about 3 hours → discard the history"},
		"the full one has no report":  {all: []edit{using(980, 900), ofC}, c: unreported, want: disarm},
		"full":                        {all: []edit{using(990, 900), ofA}, want: resumes},
		"full of current keys":        {all: []edit{using(990, 100), ofA}, want: "(holdfast du)"},
		"another one is down":         {all: []edit{using(990, 900), ofA}, c: down, want: resumes},
		"the owner is down":           {all: []edit{using(990, 900), ofC}, c: down, want: disarm},
		"one owner is down":           {all: []edit{using(990, 900), ofA, ofC}, c: down, want: "a is out of space: alarm NOSPACE: the cluster refuses writes; 990 B of the 1000 B quota is used (99%), of which 900 B is history → discard the history: holdfast compaction " + disarm},
		"the owner never disarms":     {all: []edit{using(990, 900), ofC}, c: func(r *Row) { r.Space.DisarmBelow = 0 }, want: disarm},
		"member 0":                    {all: []edit{using(990, 900), noting("alarm:NOSPACE")}, want: disarm},
		"room, and the owner is down": {all: []edit{using(100, 0), ofC}, c: down, want: "→ the data fits: holdfast alarm disarm"},
	} {
		rows := []Row{rowOfMember(1, "a", tt.all...), rowOfMember(2, "b", tt.all...), rowOfMember(3, "c", tt.all...)}
		if tt.c != nil {
			tt.c(&rows[2])
		}
		judge(rows)
		got := ""
		for _, f := range findingsOf(rows) {
			got += f.Headline + ": " + f.Cause + " → " + f.Next + "\n"
		}
		if !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("%s: got\n%swant %q", name, got, tt.want)
		}
		if rows[0].alarms == nil && verdict(rows) != nil {
			t.Errorf("%s: the notice fails the command: %v", name, verdict(rows))
		}
	}
}
