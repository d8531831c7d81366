//go:build linux

package guest

import (
	"fmt"
	"io"
	"os"
	"time"

	"github.com/holdfast-db/holdfast/test/guest/agent"
	"github.com/holdfast-db/holdfast/test/runner"
)

// progressInterval is the least time between a line of progress and the line before it.
const progressInterval = 15 * time.Second

// results collects the agent's reports.
type results struct {
	parts   []agent.Part
	reports map[string]agent.Report
	errs    []string // of whole boots
	// The times of the start, of the last result and of the last line.
	began, finished, printed time.Time
}

func newResults(parts []agent.Part) *results {
	now := time.Now()
	return &results{parts: parts, reports: map[string]agent.Report{}, began: now, finished: now, printed: now}
}

// add prints a report on standard error.
func (r *results) add(report agent.Report) {
	if report.Progress != "" {
		if time.Since(r.printed) >= progressInterval {
			fmt.Fprintf(os.Stderr, "          %s: %s\n", report.Part, report.Progress)
			r.printed = time.Now()
		}
		return
	}
	r.reports[report.Part] = report
	fmt.Fprintf(os.Stderr, "%2d of %2d  %s: %s (%.0f s)\n", len(r.reports), len(r.parts), report.Part, verdict(report), time.Since(r.finished).Seconds())
	for _, text := range append(report.Findings, report.Error) {
		if text != "" {
			fmt.Fprintln(os.Stderr, "          "+text)
		}
	}
	r.finished = time.Now()
	r.printed = r.finished
}

func verdict(report agent.Report) string {
	switch {
	case report.Failed():
		return "FAIL"
	case len(report.Findings) > 0:
		return fmt.Sprintf("wrong after %d cuts", len(report.Findings))
	}
	return "ok"
}

// write prints the table, and reports whether the check has passed. A part without a result has failed.
func (r *results) write(w io.Writer) bool {
	passed := len(r.errs) == 0
	var rows [][]string
	for _, p := range r.parts {
		report, found := r.reports[p.Name]
		if !found {
			report = agent.Report{Error: "missing", Note: "the guest ended before this part did"}
		}
		passed = passed && !report.Failed()
		cuts := ""
		if report.Cuts > 0 {
			cuts = fmt.Sprintf("%d (%d)", report.Cuts, report.Torn)
		}
		rows = append(rows, []string{p.Name, verdict(report), cuts, report.Note})
	}
	runner.WriteTable(w, []string{"part", "result", "power cuts (torn)", "note"}, rows)
	for _, text := range r.errs {
		fmt.Fprintln(w, text)
	}
	return passed
}
