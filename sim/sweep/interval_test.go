package sweep

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/web/page"
)

// TestIntervals uses the values 0.1 s to 2 s. By the binomial distribution, the median of 20 values lies between the 6th
// and the 15th (95.9%). The mean is 1.05 s ± 2.093 × 0.5916 s / √20, with t from a printed table.
func TestIntervals(t *testing.T) {
	g := grid(t, "param a 1 2  # number of things\nplot median leaderless by a\nplot median leaderless\nput x $a", nil)
	g.Build = "holdfast v9"
	s := summarize(t, g, Options{First: 1, Last: 20, Measure: invented})
	table := s.intervalTables()[0]
	for head, want := range map[string]string{"leaderless": "600 ms to 1.5 s", "mean of leaderless": "773 ms to 1.33 s"} {
		if i := slices.Index(table.Head, head); i < 0 || table.Rows[0][i] != want || !strings.Contains(s.TextWithIntervals(), want) {
			t.Errorf("want %s for %s:\n%s", want, head, s.TextWithIntervals())
		}
	}
	lines, bars := s.draw(g.scenario.Plots[0])[0].(*page.Lines), s.draw(g.scenario.Plots[1])[0].(*page.Bars)
	if p, row := lines.Series[0].Points[0], bars.Rows[0]; p.Low != 0.6 || p.High != 1.5 || row.Low != 0.6 || row.High != 1.5 || row.Label != "number of things 1" {
		t.Errorf("%+v and %+v", p, row)
	}
	for _, want := range []string{`<line class="error`, ">number of things<", "holdfast v9", "error bars are 95%"} {
		if svg := svgOf(t, lines); !strings.Contains(svg, want) {
			t.Errorf("the plot lacks %s:\n%s", want, svg)
		}
	}
}

// TestTextOfPassedRunsKeepsItsColumns: a run can pass and lack a figure, here because it has no latency.
func TestTextOfPassedRunsKeepsItsColumns(t *testing.T) {
	s := summarize(t, grid(t, "wait 1s", nil), Options{First: 1, Last: 6, Measure: invented})
	s.points[0].samples[[2]string{"run", "p50"}] = []float64{1, 2, 3, 4}
	for _, added := range []string{"runs measured", "confidence intervals"} {
		if strings.Contains(s.Text(), added) || !strings.Contains(s.TextWithIntervals(), added) {
			t.Errorf("want %q only in the second text:\n%s\n%s", added, s.Text(), s.TextWithIntervals())
		}
	}
}

// TestFewestRunsForAnInterval: the range of five values contains the median with only 93.75%.
func TestFewestRunsForAnInterval(t *testing.T) {
	for seeds, want := range map[uint64]bounds{5: {}, 6: {0.1, 0.6, true}} {
		s := summarize(t, grid(t, "wait 1s", nil), Options{First: 1, Last: seeds, Measure: invented})
		if got := s.points[0].medianInterval("run", "leaderless"); got != want {
			t.Errorf("%d seeds: %+v, want %+v", seeds, got, want)
		}
	}
}
