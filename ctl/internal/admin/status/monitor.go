package status

import (
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// Monitor repeats the survey and the diagnosis of "holdfast status" for another display. It remembers the members, so
// it keeps working when the given endpoints fail. It is not safe for concurrent use.
type Monitor struct{ view statusView }

// NewMonitor returns a monitor that connects on its first survey. config comes from flags.Config. The next steps repeat
// the connection flags of cmd, unless cmd is nil.
func NewMonitor(cmd *cobra.Command, flags *conn.ClientFlags, config clientv3.Config) *Monitor {
	return &Monitor{statusView{cmd: cmd, flags: flags, config: config}}
}

// Overview is the result of one survey.
type Overview struct {
	Members  []MemberOverview `json:"members"`
	Links    []LinkOverview   `json:"links"`
	Findings []Finding        `json:"findings"`
	Events   []string         `json:"events"` // the last change of leader, and pauses
	Alarms   []string         `json:"alarms"`
	Verdict  string           `json:"verdict"` // the error with which status would exit, or ""
	// Login says why the cluster rejects the login, or is "". That is no fault of the cluster, so Verdict omits it.
	Login string `json:"login"`
}

// MemberOverview is a row of the status table, with the figures that the table omits.
type MemberOverview struct {
	Row
	Responds bool    `json:"responds"`
	Quota    int64   `json:"quota,omitempty"` // bytes; 0 if unknown
	Lag      *uint64 `json:"lag,omitempty"`   // applied entries behind the most advanced member; nil if unknown
	// Used is the size that counts against the quota, as in "holdfast du"; nil if the member doesn't report it.
	// DBBytes also includes the size of etcd's empty file.
	Used *int64 `json:"used_bytes,omitempty"`
}

// LinkOverview is the link between two members.
type LinkOverview struct {
	Name  string `json:"name"`
	State string `json:"state"` // direct, one-way, down, or "relayed by" and a member
	// Measurements has the round trip and the resets, or is "" if the members don't report them.
	Measurements string `json:"measurements"`
	Resetting    bool   `json:"resetting"`
}

// Survey queries all members. The connection is kept for later surveys, and closed when ctx ends.
func (m *Monitor) Survey(ctx context.Context) Overview {
	rows, err := m.view.collect(ctx)
	o := Overview{Findings: append(findingsOf(rows), notesOf(rows)...), Events: eventsOf(rows)}
	for i, f := range o.Findings {
		o.Findings[i].Next = WithConnection(m.view.cmd, &m.view.flags.Flags, f.Next)
	}
	if rejected, ok := errors.AsType[*conn.LoginError](err); ok {
		o.Login, err = rejected.Error(), verdict(rows)
	}
	if err != nil {
		o.Verdict = err.Error()
	}
	for _, r := range rows {
		o.Members = append(o.Members, MemberOverview{r, Answered(r), r.quota, lagOf(r, rows), r.usedBytes})
		for _, a := range r.alarms {
			if name := alarmName(a.Code); !slices.Contains(o.Alarms, name) {
				o.Alarms = append(o.Alarms, name)
			}
		}
	}
	for _, l := range LinksOf(rows) {
		o.Links = append(o.Links, LinkOverview{l.Name(), l.state(), l.Measurements(), l.resets.KeepsResetting})
	}
	for i := range o.Members {
		r := &o.Members[i]
		r.Name, r.Endpoint = cli.Visible(r.Name), cli.Visible(r.Endpoint)
		r.Release = cli.Visible(r.Release)
	}
	return o
}

func lagOf(r Row, rows []Row) *uint64 {
	if r.Term == 0 {
		return nil
	}
	newest := r.Applied
	for _, other := range rows {
		if !r.foreignTo(other) {
			newest = max(newest, other.Applied)
		}
	}
	return new(newest - r.Applied)
}
