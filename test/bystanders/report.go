package bystanders

import (
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/test/runner"
)

var serverTitles = map[string]string{runner.Holdfast: "Holdfast", runner.Previous: "previous release", runner.Etcd: "etcd"}

func ms(d time.Duration) string { return fmt.Sprint(d.Round(time.Millisecond).Milliseconds()) }

func withErrors(text string, errors int) string {
	if errors > 0 {
		return fmt.Sprintf("%s, %d failed", text, errors)
	}
	return text
}

// worst describes clients by their highest p90, all their errors, and any lost lease.
func worst(clients ...experience) string {
	var p90 time.Duration
	errors, lost := 0, ""
	for _, e := range clients {
		for _, l := range e.Latencies {
			p90, errors = max(p90, l.P90), errors+l.Errors
		}
		if e.LeaseLost {
			lost = ", lease lost"
		}
	}
	return withErrors(ms(p90), errors) + lost
}

func (b busyResult) throughput() string {
	if b.Unit == "" {
		return "-"
	}
	return withErrors(fmt.Sprintf("%.0f %s/s", b.PerSecond, b.Unit), b.Errors)
}

func (o *outcome) clients() []experience { return append(slices.Clip(o.Own), o.Busy.Shared) }

func (o *outcome) String() string {
	if o.Error != "" {
		return o.Error
	}
	return fmt.Sprintf("worst p90 in ms: own connections %s; same connection %s; busy client: %s", worst(o.Own...), worst(o.Busy.Shared), o.Busy.throughput())
}

func (o *outcome) Details() (lines []string) {
	for _, e := range o.clients() {
		for _, l := range e.Latencies {
			if l.Errors > 0 {
				lines = append(lines, fmt.Sprintf("%s: %s: %s", e.Client, l.Request, l.LastError))
			}
		}
	}
	if o.Busy.Errors > 0 {
		lines = append(lines, "busy client: "+o.Busy.LastError)
	}
	return lines
}

// writeDetails prints a line for each modest client, and then the summary.
func writeDetails(w io.Writer, rows []row) {
	heading := []string{"activity", "server", "modest client"}
	for _, r := range requests {
		heading = append(heading, r.name+", p90 in ms")
	}
	var lines [][]string
	for _, r := range rows {
		for _, server := range servers {
			if o := measured(r.Outcomes[server]); o != nil {
				for _, e := range o.clients() {
					lines = append(lines, append([]string{r.Activity, server}, e.cells()...))
				}
			}
		}
	}
	runner.WriteTable(w, append(heading, "lease"), lines)
	writeSummary(w, rows)
}

func (e experience) cells() []string {
	cells := []string{e.Client}
	for _, l := range e.Latencies {
		cells = append(cells, withErrors(ms(l.P90), l.Errors))
	}
	if e.LeaseLost {
		return append(cells, "lost")
	}
	return append(cells, "kept")
}

// writeSummary prints the tables of the manual.
func writeSummary(w io.Writer, rows []row) {
	writeByServer(w, rows, "activity (own connections: worst p90 in ms)", func(o *outcome) string { return worst(o.Own...) })
	writeByServer(w, rows, "activity (same connection: worst p90 in ms)", func(o *outcome) string { return worst(o.Busy.Shared) })
	writeByServer(w, rows, "activity (busy client's throughput)", func(o *outcome) string { return o.Busy.throughput() })
	var verdicts [][]string
	met := 0
	for _, r := range rows {
		if o := r.Outcomes[runner.Holdfast]; o != nil {
			verdict := "missed"
			if len(r.Misses) == 0 {
				verdict, met = "met", met+1
			}
			if r.MissedRounds > 0 {
				verdict += fmt.Sprintf(" (%d of %d rounds missed)", r.MissedRounds, roundsAfterMiss)
			}
			verdicts = append(verdicts, []string{r.Activity, ms(o.Busy.Longest), verdict})
		}
	}
	if len(verdicts) > 0 {
		runner.WriteTable(w, []string{"activity", "Holdfast's longest command in ms", "targets"}, verdicts)
		fmt.Fprintf(w, "Holdfast meets the targets in %d of %d activities.\n", met, len(verdicts))
	}
}

// writeByServer prints a table with a column for each server that ran.
func writeByServer(w io.Writer, rows []row, title string, cell func(*outcome) string) {
	heading, lines := []string{title}, make([][]string, len(rows))
	for i, r := range rows {
		lines[i] = []string{r.Activity}
	}
	for _, server := range servers {
		if len(rows) == 0 || rows[0].Outcomes[server] == nil {
			continue
		}
		heading = append(heading, serverTitles[server])
		for i, r := range rows {
			text := "not run"
			if o := r.Outcomes[server]; measured(o) != nil {
				text = cell(o)
			} else if o != nil {
				text = o.Error
			}
			lines[i] = append(lines[i], text)
		}
	}
	runner.WriteTable(w, heading, lines)
}
