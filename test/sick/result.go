package sick

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/test/runner"
)

// outcome is the result of a trial.
type outcome struct {
	State      string               `json:"state"`
	Server     string               `json:"server"`
	Ways       map[string]*symptoms `json:"ways"`
	Ready      bool                 `json:"ready"`   // /readyz passes
	Serving    bool                 `json:"serving"` // according to the gRPC health service
	Exited     bool                 `json:"exited"`
	Refusal    string               `json:"refusal"` // for a client with only the sick member's endpoint
	FailedStep string               `json:"failedStep,omitempty"`
}

// The kinds of symptoms.
const (
	puts    = "puts"
	reads   = "reads"
	leases  = "leases"
	watches = "watches"
)

var kinds = []string{puts, reads, leases, watches}

// symptoms counts the attempts and the failures of one group of clients, by kind.
type symptoms struct {
	Tried     map[string]int `json:"tried"`
	Failed    map[string]int `json:"failed"`
	LastError string         `json:"lastError,omitempty"`
}

func (s *symptoms) count(kind string, failed bool) {
	if s.Tried == nil {
		s.Tried, s.Failed = map[string]int{}, map[string]int{}
	}
	s.Tried[kind]++
	if failed {
		s.Failed[kind]++
	}
}

func (s *symptoms) add(r *record, from, until time.Time, leaseLives bool) {
	s.count(leases, !leaseLives)
	s.count(watches, r.silent)
	for _, q := range r.requests {
		if !q.began.Before(from) && q.began.Before(until) {
			s.count(map[string]string{"put": puts, "get": reads}[q.kind], q.err != "")
			s.LastError = cmp.Or(q.err, s.LastError)
		}
	}
}

func (s *symptoms) String() string {
	var parts []string
	for _, kind := range kinds {
		if s.Failed[kind] > 0 {
			parts = append(parts, fmt.Sprintf("%d/%d %s", s.Failed[kind], s.Tried[kind], kind))
		}
	}
	return cmp.Or(strings.Join(parts, ", "), "none")
}

func (o *outcome) String() string {
	var parts []string
	for _, way := range slices.Sorted(maps.Keys(o.Ways)) {
		if s := o.Ways[way]; len(s.Failed) > 0 {
			parts = append(parts, way+": "+s.String())
		}
	}
	return cmp.Or(o.FailedStep, strings.Join(parts, "; "), "nothing fails")
}

func (o *outcome) Details() []string {
	lines := []string{"the sick member alone: " + o.Refusal}
	for _, way := range slices.Sorted(maps.Keys(o.Ways)) {
		lines = append(lines, fmt.Sprint(way, ": ", o.Ways[way].Tried, " ", o.Ways[way].LastError))
	}
	return lines
}

// judge returns the reasons why the run fails.
func judge(outcomes []*outcome) (err error) {
	oracle := slices.IndexFunc(outcomes, func(o *outcome) bool { return o.Server == runner.Holdfast && o.State == killed })
	for _, o := range outcomes {
		var failures []string
		switch {
		case o.FailedStep != "":
			failures = []string{o.FailedStep}
		case o.Server == runner.Holdfast && oracle >= 0 && outcomes[oracle].FailedStep == "":
			failures = slices.Concat(o.wrongProbes(), o.worseThan(outcomes[oracle]))
		}
		for _, failure := range failures {
			err = errors.Join(err, fmt.Errorf("%s, %s: %s", o.State, o.Server, failure))
		}
	}
	return err
}

func (o *outcome) wrongProbes() []string {
	want := states[slices.IndexFunc(states, func(s state) bool { return s.name == o.State })].ready
	if o.Ready == want && o.Serving == want {
		return nil
	}
	return []string{fmt.Sprintf("/readyz passes: %t, and the gRPC health service: %t; want %t", o.Ready, o.Serving, want)}
}

func (o *outcome) worseThan(oracle *outcome) (failures []string) {
	for _, way := range slices.Sorted(maps.Keys(o.Ways)) {
		s, dead := o.Ways[way], oracle.Ways[way]
		for _, kind := range kinds {
			switch {
			case s.Tried[kind] == 0:
				failures = append(failures, fmt.Sprintf("%s: no %s were observed", way, kind))
			case s.Failed[kind] > dead.Failed[kind] && !excepted(o.State, way, kind):
				failures = append(failures, fmt.Sprintf("%s: %d %s fail, but only %d with a killed member", way, s.Failed[kind], kind, dead.Failed[kind]))
			}
		}
	}
	return failures
}

// writeTables prints the failures on each server.
func writeTables(w io.Writer, ways []way, outcomes []*outcome) {
	for _, server := range [][2]string{{runner.Holdfast, "Holdfast"}, {runner.Etcd, "etcd"}} {
		heading := []string{server[1], "`/readyz`"}
		for _, way := range ways {
			heading = append(heading, way.name)
		}
		var rows [][]string
		for _, o := range outcomes {
			if o.Server == server[0] && o.FailedStep == "" {
				rows = append(rows, o.row(ways))
			}
		}
		runner.WriteTable(w, heading, rows)
	}
}

func (o *outcome) row(ways []way) []string {
	row := []string{o.State, "fails"}
	if o.Ready {
		row[1] = "passes"
	} else if o.Exited {
		row[1] = "no process"
	}
	for _, way := range ways {
		row = append(row, o.Ways[way.name].String())
	}
	return row
}
