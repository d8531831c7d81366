package sweep

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/page"
	"github.com/holdfast-db/holdfast/sim"
)

// A figure can look good because a run went badly: failed requests have no latency, and a run that
// fails or reaches a time limit ends its windows early. Tables and plots report both beside the figure.

// outcomes are the totals of one window over a point's runs.
type outcomes struct {
	acknowledged, failed int64 // requests; failed includes the overdue requests
	limited              int   // runs in which a "wait until" reached its time limit
}

func (o outcomes) with(w *sim.Window) outcomes {
	return outcomes{o.acknowledged + w.Acknowledged, o.failed + w.Failed + w.Overdue, o.limited + int(min(w.TimeLimits, 1))}
}

func (o outcomes) failedShare() float64 {
	return float64(o.failed) / float64(max(o.acknowledged+o.failed, 1))
}

// failedHead is the head of the column with failedCell.
const failedHead = "failed requests"

func (o outcomes) failedCell() string {
	if o.failed == 0 {
		return "0"
	}
	return fmt.Sprintf("%d of %d (%s)", o.failed, o.acknowledged+o.failed, page.Share(o.failedShare()))
}

// failedText explains the failed requests of tables and plots.
const failedText = "Failed requests, over all seeds, were refused, timed out or are overdue. Latencies omit them, and a median is omitted if most requests failed."

var latencyFigures = []string{"mean", "p50", "p90", "p99", "max"}

func isLatency(figure string) bool { return slices.Contains(latencyFigures, figure) }

// caveat is the label of a point in a plot; "" if the point needs none.
func (p *pointSummary) caveat(plot sim.Plot) string {
	var parts []string
	o := p.outcomes[plot.Window]
	if o.failed > 0 && showsLatency(plot) {
		parts = append(parts, page.Failed(o.failedShare()))
	}
	if o.limited > 0 {
		parts = append(parts, fmt.Sprintf("%d of %d runs hit a time limit", o.limited, p.runs))
	}
	if p.failed > 0 {
		parts = append(parts, fmt.Sprintf("%d of %d runs failed", p.failed, p.runs))
	}
	return strings.Join(parts, ", ")
}

func showsLatency(p sim.Plot) bool { return p.Kind == sim.PlotLatency || isLatency(p.Figure.Name) }

// labelOf names a point in a legend or above a bar.
func (s *Summary) labelOf(point int, plot sim.Plot) string {
	return page.WithNote(s.grid.label(s.grid.Points[point], ""), s.points[point].caveat(plot))
}

// anyOutcome reports whether a window's outcomes satisfy f at some point.
func (s *Summary) anyOutcome(window string, f func(outcomes) bool) bool {
	return slices.ContainsFunc(s.points, func(p pointSummary) bool { return f(p.outcomes[window]) })
}

func (s *Summary) requestsFailed(window string) bool {
	return s.anyOutcome(window, func(o outcomes) bool { return o.failed > 0 })
}

// addCaveats appends the columns that qualify the figures of a window's table.
func (s *Summary) addCaveats(t *page.Table, window string, latency bool) *page.Table {
	add := func(head string, cell func(outcomes) string) {
		t.Head = append(t.Head, head)
		for i := range t.Rows {
			t.Rows[i] = append(t.Rows[i], cell(s.points[i].outcomes[window]))
		}
	}
	if latency {
		add(failedHead, outcomes.failedCell)
	}
	if s.anyOutcome(window, func(o outcomes) bool { return o.limited > 0 }) {
		add("runs at a time limit", func(o outcomes) string { return fmt.Sprint(o.limited) })
	}
	return t
}
