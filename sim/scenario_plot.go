package sim

import "github.com/holdfast-db/holdfast/internal/base/suggest"

// Plot is a "plot" line, which asks for a plot in the report of a sweep. It has no effect on a run.
type Plot struct {
	Kind   PlotKind
	Figure Figure // unset for PlotLatency
	Window string
	By     string // a parameter, for PlotMedians; "": one row for each combination
	Log    bool   // the figure's axis is logarithmic

	windowAt, byAt place
}

// PlotKind is the second word of a "plot" line.
type PlotKind string

// The kinds of plot.
const (
	PlotDistribution PlotKind = "distribution" // of a figure over the seeds
	PlotMedians      PlotKind = "median"       // of a figure over the seeds
	PlotTimeline     PlotKind = "timeline"     // of throughput or unavailability
	PlotLatency      PlotKind = "latency"      // the distribution over all requests
)

// readPlot reads what follows "plot".
func (s *Scenario) readPlot(t *tokens) error {
	p := Plot{Kind: PlotKind(t.peek()), Window: WholeRun}
	switch p.Kind {
	case PlotLatency:
		t.next()
	case PlotDistribution, PlotMedians, PlotTimeline:
		t.next()
		f := figureNamed(t.peek())
		if p.Kind == PlotTimeline && t.peek() != "throughput" && t.peek() != figureUnavailable {
			return t.want("throughput or unavailable")
		}
		if f == nil {
			return t.wantOf("a figure", figureNames())
		}
		p.Figure, p.windowAt = *f, t.place()
		t.next()
	default:
		return t.wantOf("a kind of plot", []string{string(PlotDistribution), string(PlotMedians), string(PlotTimeline), string(PlotLatency)})
	}
	if p.Kind != PlotTimeline {
		if word := t.peek(); windowName.MatchString(word) && word != "by" && word != "log" {
			p.windowAt, p.Window = t.place(), word
			t.next()
		}
		if p.Kind == PlotMedians && t.take("by") {
			p.byAt = t.place()
			if p.By = t.next(); p.By == "" {
				return t.want("the name of a parameter")
			}
		}
		p.Log = t.take("log")
	}
	s.Plots = append(s.Plots, p)
	return nil
}

func (s *Scenario) checkPlots() error {
	for _, p := range s.Plots {
		if err := s.experiment.checkWindow(p.windowAt, p.Window); err != nil {
			return err
		}
		if p.By != "" && s.param(p.By) == nil {
			return p.byAt.fail("there is no parameter %q%s; name one of the param lines, without $", p.By, suggest.DidYouMean(p.By, s.paramNames(), ""))
		}
		if s.experiment.probe.off && p.Figure.needsProbes() {
			return p.windowAt.fail("%s needs probes; remove \"probe off\" from line %d", p.Figure.Name, s.experiment.given["probe"].line)
		}
	}
	return nil
}
