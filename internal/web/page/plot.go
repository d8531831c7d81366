package page

import (
	"fmt"
	"io"
)

// Lines is a plot of curves, such as latency by rate.
type Lines struct {
	Title  string
	Note   string // below the title
	X, Y   Axis
	Series []Series
	// Dense curves have too many points to mark each; they get a few marks that identify them.
	Dense bool
}

// Series is a curve through points, from left to right. NaN makes a gap.
type Series struct {
	Name   string
	Points []Point
}

// Point is one measurement.
type Point struct {
	X, Y float64
	// Low and High are the ends of an error bar along Y; equal: none.
	Low, High float64
	// Note is written beside the point, or at the top of the plot if the point has no Y.
	Note string
}

// Bars is a plot with a row for each case. One series is drawn as bars, unless the axis is Log; several are marks.
type Bars struct {
	Title  string
	Note   string // below the title
	Axis   Axis
	Series []string
	Rows   []Row
	// Reference is a value marked with a dashed line across all rows, such as a baseline; 0 for none.
	Reference float64
}

// Row holds the measurements of one case.
type Row struct {
	Label     string
	Values    []float64 // one for each series; NaN: none
	Low, High float64   // a thin line from here to there, such as from the slowest to the fastest round; both 0: none
}

func (l *Lines) content() (string, any) { return "plot", l.draw() }
func (b *Bars) content() (string, any)  { return "plot", b.draw() }

// Plot is *Lines or *Bars.
type Plot interface {
	Part
	draw() *drawing
}

// WriteSVG writes a plot as a file of its own, for a document.
func WriteSVG(w io.Writer, p Plot) error {
	return templates().ExecuteTemplate(w, "file", newPicture(p.draw()))
}

const (
	curveHeight = 260 // of the area for curves
	rowHeight   = 36  // of a Row
	tickHeight  = 20  // of the figures below both
)

func (l *Lines) draw() *drawing {
	var xs, ys []float64
	for _, s := range l.Series {
		for _, p := range s.Points {
			xs, ys = append(xs, p.X), append(ys, p.Y)
			if p.High > p.Low {
				ys = append(ys, p.Low, p.High)
			}
		}
	}
	x, y := newScale(l.X, xs), newScale(l.Y, ys)
	d := &drawing{Title: l.Title, Note: l.Note, Across: l.X.Name, Down: l.Y.Name}
	d.ticksAcross(x, curveHeight)
	for _, v := range y.ticks {
		at := down(y, v)
		d.Grid = append(d.Grid, segment{0, 100, at, at, 0})
		d.Texts = append(d.Texts, text{Y: at + 4, Shift: -8, Anchor: "end", Dim: true, Text: y.write(v)})
	}
	for i, s := range l.Series {
		d.legend(i, s.Name)
		first := len(d.Marks)
		d.curve(colour(i), s, x, y)
		if l.Dense {
			d.Marks = append(d.Marks[:first], someMarks(d.Marks[first:], colour(i))...)
		}
	}
	return d
}

// someMarks keeps about five marks of a curve. Each series keeps them at other places, so that
// overlapping curves stay visible.
func someMarks(marks []mark, series int) (kept []mark) {
	step := max(1, len(marks)/5)
	for i := step * (2*series + 1) / 12; i < len(marks); i += step {
		kept = append(kept, marks[i])
	}
	return kept
}

func down(y scale, v float64) int {
	place, _ := y.at(v)
	return int(curveHeight*(1-place) + 0.5)
}

func (d *drawing) curve(series int, s Series, x, y scale) {
	var last *mark
	for _, p := range s.Points {
		across, ok := x.at(p.X)
		_, hasY := y.at(p.Y)
		if ok && p.Note != "" {
			n := note{X: percent(100 * across), Series: series, Text: p.Note}
			if hasY {
				n.Y = down(y, p.Y)
			} else { // no mark shows which point is meant
				n.Text = x.write(p.X) + ": " + p.Note
			}
			d.addNote(n)
		}
		if !ok || !hasY {
			last = nil
			continue
		}
		m := &mark{percent(100 * across), down(y, p.Y), series, fmt.Sprintf("%s: %s at %s", s.Name, y.write(p.Y), x.write(p.X))}
		if last != nil {
			d.Curves = append(d.Curves, segment{last.X, m.X, last.Y, m.Y, series})
		}
		if p.High > p.Low {
			d.errorBar(*m, down(y, p.Low), down(y, p.High))
		}
		d.Marks, last = append(d.Marks, *m), m
	}
}

// errorBar draws a vertical line through a mark, with a cap at each end.
func (d *drawing) errorBar(m mark, low, high int) {
	const half = 0.8 // of a cap's width
	d.ErrorBars = append(d.ErrorBars, segment{m.X, m.X, low, high, m.Series},
		segment{m.X - half, m.X + half, low, low, m.Series}, segment{m.X - half, m.X + half, high, high, m.Series})
}

func (b *Bars) draw() *drawing {
	var values []float64
	if b.Reference != 0 {
		values = append(values, b.Reference)
	}
	for _, r := range b.Rows {
		values = append(values, r.Values...)
		if r.High > 0 {
			values = append(values, r.Low, r.High)
		}
	}
	s := newScale(b.Axis, values)
	d := &drawing{Title: b.Title, Note: b.Note, Across: b.Axis.Name}
	d.ticksAcross(s, rowHeight*len(b.Rows))
	if place, ok := s.at(b.Reference); ok && b.Reference != 0 {
		d.References = append(d.References, segment{percent(100 * place), percent(100 * place), 0, rowHeight * len(b.Rows), 0})
	}
	if len(b.Series) > 1 {
		for i, name := range b.Series {
			d.legend(i, name)
		}
	}
	for i, r := range b.Rows {
		y := i*rowHeight + 26
		d.Texts = append(d.Texts, text{Y: y - 10, Shift: 4, Anchor: "start", Text: r.Label})
		if len(b.Series) == 1 {
			d.bar(r, s, y)
		} else {
			d.marks(b.Series, r, s, y)
		}
		if r.High > r.Low && r.High > 0 {
			low, _ := s.at(r.Low) // the start of a logarithmic axis stands for 0
			high, _ := s.at(r.High)
			d.Spreads = append(d.Spreads, segment{percent(100 * low), percent(100 * high), y, y, 0})
		}
	}
	return d
}

// bar is the only value of a row, also written at the end of the line above.
func (d *drawing) bar(r Row, s scale, y int) {
	place, ok := s.at(r.Values[0])
	if !ok {
		return
	}
	x := percent(100 * place)
	if s.Log { // a length would say nothing
		d.Marks = append(d.Marks, mark{x, y, 0, s.write(r.Values[0])})
	} else {
		d.Bars = append(d.Bars, segment{0, x, y, y, 0})
	}
	d.Texts = append(d.Texts, text{X: 100, Y: y - 10, Anchor: "end", Text: s.write(r.Values[0])})
}

// marks are several values on a line.
func (d *drawing) marks(series []string, r Row, s scale, y int) {
	low, high := percent(100), percent(0)
	for i, v := range r.Values {
		if place, ok := s.at(v); ok {
			x := percent(100 * place)
			low, high = min(low, x), max(high, x)
			d.Marks = append(d.Marks, mark{x, y, colour(i), series[i] + ": " + s.write(v)})
		}
	}
	if low < high {
		d.Grid = append(d.Grid, segment{low, high, y, y, 0})
	}
}
