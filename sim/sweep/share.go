package sweep

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"

	"github.com/holdfast-db/holdfast/internal/web/page"
	"github.com/holdfast-db/holdfast/sim"
)

// share is the result of a "plot share" line for one point of the grid.
type share struct {
	plot sim.Plot
	// measured counts the runs that have the figure, and met those in which the figure passes the threshold.
	measured, met int
	// The value and its confidence interval are from 0 to 1. They are NaN and unknown unless the measured runs are
	// representative.
	value    float64
	interval bounds
}

// shareOf takes indexes in Grid.Points and in the scenario's plots.
func (s *Summary) shareOf(point, plot int) share {
	p, h := &s.points[point], share{plot: s.grid.plots[point][plot], value: math.NaN()}
	for _, v := range p.sorted(h.plot.Window, h.plot.Figure.Name) {
		h.measured++
		if h.plot.Threshold.Met(v) {
			h.met++
		}
	}
	if h.measured > 0 && p.representative(h.plot.Window, h.plot.Figure.Name) {
		h.value, h.interval = float64(h.met)/float64(h.measured), wilson(h.met, h.measured)
	}
	return h
}

// wilson is Wilson's score interval of a proportion. Unlike the normal approximation, it has a width even if no run, or
// every run, has passed the threshold.
func wilson(met, runs int) bounds {
	z := math.Sqrt2 * math.Erfinv(confidence)
	lowest := func(k float64) float64 {
		if k == 0 { // exactly, despite rounding
			return 0
		}
		n := float64(runs)
		return (k + z*z/2 - z*math.Sqrt(k*(n-k)/n+z*z/4)) / (n + z*z)
	}
	return bounds{lowest(float64(met)), 1 - lowest(float64(runs-met)), true}
}

// HasShares reports whether the scenario has a "plot share" line.
func (g *Grid) HasShares() bool { return len(g.sharePlots()) > 0 }

// sharePlots returns the indexes of the "plot share" lines among the plots. Lines that differ only after "by" count once.
func (g *Grid) sharePlots() (indexes []int) {
	for i, p := range g.scenario.Plots {
		repeats := func(earlier int) bool {
			return !slices.ContainsFunc(g.plots, func(plots []sim.Plot) bool {
				a, b := plots[earlier], plots[i]
				return a.Figure.Name != b.Figure.Name || a.Window != b.Window || a.Threshold != b.Threshold
			})
		}
		if p.Kind == sim.PlotShare && !slices.ContainsFunc(indexes, repeats) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// thresholdVaries reports whether a parameter is part of a plot's threshold.
func (g *Grid) thresholdVaries(plot int) bool {
	return slices.ContainsFunc(g.plots, func(plots []sim.Plot) bool { return plots[plot].Threshold != g.scenario.Plots[plot].Threshold })
}

func thresholdText(p sim.Plot) string {
	if p.Threshold.Value == 0 {
		return p.Threshold.Relation + " 0"
	}
	return p.Threshold.Relation + " " + p.Figure.Unit.Format(p.Threshold.Value)
}

// condition describes the runs that a plot counts.
func (g *Grid) condition(plot int) string {
	p := g.scenario.Plots[plot]
	if g.thresholdVaries(plot) {
		return p.Figure.Name + " " + p.Threshold.Relation + " the threshold"
	}
	return p.Figure.Name + " " + thresholdText(p)
}

func (s *Summary) drawShare(plot int) []page.Part {
	p := s.grid.scenario.Plots[plot]
	lines := page.Lines{
		Title: "Runs with " + s.grid.condition(plot) + during(p.Window),
		Note:  s.note("Error bars are 95% confidence intervals.", s.omittedNote(p)),
		Y:     percentAxis("share of the measured runs"),
	}
	return s.compare(p, lines, func(point int) (float64, bounds) {
		h := s.shareOf(point, plot)
		return 100 * h.value, bounds{100 * h.interval.low, 100 * h.interval.high, h.interval.known}
	})
}

func (h share) cells() []string {
	count := fmt.Sprintf("%d of %d", h.met, h.measured)
	if !h.interval.known {
		return []string{count, none, none}
	}
	return []string{count, page.Share(h.value), page.Share(h.interval.low) + " to " + page.Share(h.interval.high)}
}

func (s *Summary) shareTables() (list []*page.Table) {
	for _, plot := range s.grid.sharePlots() {
		p := s.grid.scenario.Plots[plot]
		t := s.table("Window "+p.Window+": share of the runs with "+s.grid.condition(plot), nil, func(*pointSummary) []string { return nil })
		varies := s.grid.thresholdVaries(plot)
		if varies {
			t.Head = append(t.Head, "threshold")
		}
		t.Head = append(t.Head, "runs", "share", "95% confidence interval")
		for point := range t.Rows {
			h := s.shareOf(point, plot)
			if varies {
				t.Rows[point] = append(t.Rows[point], thresholdText(h.plot))
			}
			t.Rows[point] = append(t.Rows[point], h.cells()...)
		}
		list = append(list, s.addFailedRuns(s.addCaveats(t, p.Window, kindOf(p.Figure.Name), isLatency(p.Figure.Name))))
	}
	return list
}

// SharesText returns the tables of the "plot share" lines.
func (s *Summary) SharesText() string { return s.text(s.shareTables()) }

// shareRecord is a share in CSV and JSON. The threshold is in the figure's unit, with times in seconds.
type shareRecord struct {
	Params    map[string]string `json:"params"`
	Window    string            `json:"window"`
	Figure    string            `json:"figure"`
	Relation  string            `json:"relation"`
	Threshold float64           `json:"threshold"`
	Runs      int               `json:"runs"`
	Failed    int               `json:"runs_failed"`
	Measured  int               `json:"runs_measured"`
	Met       int               `json:"runs_met"`
	Share     *float64          `json:"share"`
	Low       *float64          `json:"share_low"`
	High      *float64          `json:"share_high"`
	Build     string            `json:"build,omitempty"`

	point Point
}

func (s *Summary) shareRecords() (list []shareRecord) {
	for _, plot := range s.grid.sharePlots() {
		for i, point := range s.grid.Points {
			h := s.shareOf(i, plot)
			r := shareRecord{
				Params: s.grid.values(point), point: point, Build: s.grid.Build,
				Window: h.plot.Window, Figure: h.plot.Figure.Name, Relation: h.plot.Threshold.Relation, Threshold: h.plot.Threshold.Value,
				Runs: s.points[i].runs, Failed: s.points[i].failed, Measured: h.measured, Met: h.met,
			}
			if h.interval.known {
				r.Share = &h.value
				r.Low = &h.interval.low
				r.High = &h.interval.high
			}
			list = append(list, r)
		}
	}
	return list
}

// SharesJSON writes one line for each "plot share" line and point. A share without a value is null.
func (s *Summary) SharesJSON(w io.Writer) error {
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	for _, r := range s.shareRecords() {
		if err := encoder.Encode(r); err != nil {
			return err
		}
	}
	return nil
}

// SharesCSV writes a header, and the records of [Summary.SharesJSON]. A share without a value is an empty field.
func (s *Summary) SharesCSV(w io.Writer) error {
	optional := func(v *float64) string {
		if v == nil {
			return ""
		}
		return number(*v)
	}
	records := [][]string{s.grid.afterParams([]string{
		"window", "figure", "relation", "threshold", "runs", "runs_failed", "runs_measured", "runs_met", "share", "share_low", "share_high",
	})}
	for _, r := range s.shareRecords() {
		records = append(records, slices.Concat(r.point, []string{
			r.Window, r.Figure, r.Relation, number(r.Threshold),
			strconv.Itoa(r.Runs), strconv.Itoa(r.Failed), strconv.Itoa(r.Measured), strconv.Itoa(r.Met),
			optional(r.Share), optional(r.Low), optional(r.High),
		}))
	}
	return csv.NewWriter(w).WriteAll(records)
}
