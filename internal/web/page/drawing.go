package page

import (
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/holdfast-db/holdfast/internal/base/wordwrap"
)

// drawing is a plot as the templates take it. Places across are percentages of the area, places down are pixels.
type drawing struct {
	Title, Note  string
	Across, Down string // names of the axes; Down is empty if there is none
	Height       int    // of the area, with the figures below it
	Legend       []legend
	Grid         []segment
	Bars         []segment
	Curves       []segment
	ErrorBars    []segment // of curves
	Spreads      []segment
	References   []segment
	Marks        []mark
	Texts        []text
	Notes        []note
}

type percent float64

func (p percent) String() string { return strconv.FormatFloat(float64(p), 'f', 2, 64) + "%" }

type segment struct {
	X1, X2 percent
	Y1, Y2 int
	Series int
}

// mark is a value; its text is for who points at it.
type mark struct {
	X      percent
	Y      int
	Series int
	Text   string
}

type text struct {
	X      percent
	Y      int
	Shift  int    // to the right, in pixels
	Anchor string // the part of the text that is at X: start, middle or end
	Dim    bool
	Text   string
}

// note is a text about a point, in the color of its series.
type note struct {
	X      percent
	Y      int
	Series int
	Anchor string
	Text   string
}

// span is the part of the width that a note covers in a picture.
func (n note) span() (from, to percent) {
	width := percent(utf8.RuneCountInString(n.Text) + 1) // a character is about 1% of the area
	from = n.X - width*map[string]percent{"middle": 0.5, "end": 1}[n.Anchor]
	return from, from + width
}

// addNote places a note on the nearest free line: above its point, or else below.
func (d *drawing) addNote(n note) {
	const line = 14
	n.Anchor = "middle"
	if from, to := n.span(); from < 0 {
		n.Anchor = "start"
	} else if to > 100 {
		n.Anchor = "end"
	}
	step := -line
	if n.Y -= 9; n.Y < curveHeight/2 {
		n.Y, step = n.Y+28, line
	}
	from, to := n.span()
	for slices.ContainsFunc(d.Notes, func(o note) bool {
		low, high := o.span()
		return low < to && from < high && max(o.Y-n.Y, n.Y-o.Y) < line
	}) {
		n.Y += step
	}
	d.Notes = append(d.Notes, n)
}

type legend struct {
	Series int
	Text   string
	X, Y   int // in a picture
}

// colour of a series, with the shape of its marks. There are six.
func colour(series int) int { return series % 6 }

func (d *drawing) legend(series int, name string) {
	if name != "" {
		d.Legend = append(d.Legend, legend{Series: colour(series), Text: name})
	}
}

// ticksAcross draws the axis below an area of this height. The first and last figures stay inside.
func (d *drawing) ticksAcross(s scale, height int) {
	d.Height = height + tickHeight
	for i, v := range s.ticks {
		place, _ := s.at(v)
		anchor := "middle"
		switch i {
		case 0:
			anchor = "start"
		case len(s.ticks) - 1:
			anchor = "end"
		}
		x := percent(100 * place)
		d.Grid = append(d.Grid, segment{x, x, 0, height, 0})
		d.Texts = append(d.Texts, text{X: x, Y: height + 15, Anchor: anchor, Dim: true, Text: s.write(v)})
	}
}

// picture is a drawing with fixed positions for the parts that a page would lay out by itself.
type picture struct {
	*drawing
	Width, Outer     int    // of the whole
	Left, Top, Inner int    // of the area
	Lines            []text // of the note
}

func newPicture(d *drawing) *picture {
	p := &picture{drawing: d, Width: 760, Left: 16, Top: 40}
	for _, line := range wordwrap.Lines(d.Note, 115) {
		p.Lines = append(p.Lines, text{Y: p.Top + 4, Text: line})
		p.Top += 17
	}
	x := 24
	for i := range d.Legend {
		l := &d.Legend[i]
		width := 36 + 7*utf8.RuneCountInString(l.Text) // about as wide as the text is
		if x > 24 && x+width > p.Width+24 {
			x, p.Top = 24, p.Top+18
		}
		l.X, l.Y = x, p.Top+8
		x += width
	}
	if len(d.Legend) > 0 {
		p.Top += 24
	}
	if d.Down != "" {
		p.Left, p.Top = 80, p.Top+20
	}
	p.Inner = p.Width - p.Left - 16
	p.Outer = p.Top + d.Height + 30
	return p
}
