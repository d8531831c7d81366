// Package picture draws the failures and the measurements of the lab "store" as SVG.
package picture

import (
	"bytes"
	"fmt"
	"html"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/holdfast-db/holdfast/course/internal/lab/store"
	"github.com/holdfast-db/holdfast/internal/web/page"
)

// Plot draws an engine's curve beside that of Holdfast's WAL.
func Plot(p *store.Plot) ([]byte, error) {
	lines := &page.Lines{
		Title: "Group commit: " + p.Quantity, Note: "Virtual time, on the disk profile " + store.Profile + ".",
		X: page.Axis{Name: "writes per second", Log: true}, Y: page.Axis{Name: p.Quantity, Log: slices.Max(p.Engine) > 20*slices.Max(p.WAL)},
		Series: []page.Series{{Name: "your engine"}, {Name: "Holdfast's WAL"}, {Name: "limit"}},
	}
	for i, values := range [][]float64{p.Engine, p.WAL, p.Limits} {
		for k, v := range values {
			if v > 0 {
				lines.Series[i].Points = append(lines.Series[i].Points, page.Point{X: float64(p.Rates[k]), Y: v})
			}
		}
	}
	var svg bytes.Buffer
	err := page.WriteSVG(&svg, lines)
	return svg.Bytes(), err
}

// The layout, in pixels: the operations, a lane for the offsets in a file, and the fates.
const (
	width, margin, rowHeight = 1160, 16, 22
	laneLeft, laneWidth      = 470, 300
	remarkLeft               = laneLeft + laneWidth + margin
	letterWidth              = 7.3
)

// style has plain colors, because converters don't support CSS variables.
const style = `
text { font: 12px ui-monospace, monospace; fill: #1d1f23; }
.call, .fault, .title { font-weight: bold; }
.gap, .dim { fill: #5d6068; }
.fault, .bad, .band { fill: #b3261e; }
.band { opacity: .12; }
.lane { fill: #d9d7d0; }
.synced { fill: #1b7340; }
.kept { fill: #0b5cad; }
.back, .lost, .cached { fill: #fbfaf7; }
.lost { stroke: #b3261e; stroke-dasharray: 3 2; }
.cached { stroke: #5d6068; }
@media (prefers-color-scheme: dark) {
text { fill: #e8e8e6; }
.gap, .dim { fill: #a3a7b0; }
.fault, .bad, .band { fill: #ff8a80; }
.lane { fill: #3a3e47; }
.synced { fill: #6fcf97; }
.kept { fill: #7db8f5; }
.back, .lost, .cached { fill: #16181c; }
.lost { stroke: #ff8a80; }
.cached { stroke: #a3a7b0; }
}
`

const background = `<rect class="back" width="100%" height="100%"/>`

type canvas struct {
	bytes.Buffer
	y int // the top of the current row
}

// text shortens a text to the room, and keeps the whole text as a tooltip.
func (c *canvas) text(x, room int, class, text string) {
	shown := text
	if most := int(float64(room) / letterWidth); utf8.RuneCountInString(text) > most {
		shown = fmt.Sprintf("%.*s…", most-1, text)
	}
	if text != "" {
		fmt.Fprintf(c, "<text x=\"%d\" y=\"%d\" class=%q>%s<title>%s</title></text>\n", x, c.y+15, class, html.EscapeString(shown), html.EscapeString(text))
	}
}

func (c *canvas) box(x, w float64, height int, class string) {
	fmt.Fprintf(c, "<rect x=\"%.1f\" y=\"%d\" width=\"%.1f\" height=\"%d\" class=%q/>\n", x, c.y+(rowHeight-height)/2, w, height, class)
}

// Sequence draws a failure: a row for each event, with the place of each write in its file.
func Sequence(title string, rows []store.Row) []byte {
	c := &canvas{y: margin}
	c.heading(title)
	extents := map[string]int64{}
	for _, r := range rows {
		extents[r.File] = max(extents[r.File], r.Offset+r.Size, 1)
	}
	for _, r := range rows {
		c.row(r, extents[r.File])
		c.y += rowHeight
	}
	c.y += margin
	for i, key := range [][2]string{{"synced", "synced"}, {"kept", "unsynced, kept"}, {"lost", "lost"}, {"bad", "torn or damaged"}, {"cached", "not known to be durable"}} {
		c.box(float64(margin+i*170), 14, 14, key[0])
		c.text(margin+i*170+20, 200, "dim", key[1])
	}
	return fmt.Appendf(nil, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d"><title>%s</title><style>%s</style>%s%s</svg>`+"\n",
		width, c.y+rowHeight+margin, html.EscapeString(title), style, background, c.Bytes())
}

func (c *canvas) heading(title string) {
	line := ""
	for word := range strings.FieldsSeq(title) {
		if float64(len(line)+len(word))*letterWidth > width-2*margin {
			c.text(margin, width, "title", line)
			c.y, line = c.y+rowHeight, ""
		}
		line += word + " "
	}
	c.text(margin, width, "title", line)
	c.y += rowHeight + margin
	c.text(margin, laneLeft, "dim", "calls and disk operations")
	c.text(laneLeft, laneWidth, "dim", "place in the file")
	c.text(remarkLeft, laneWidth, "dim", "fate")
	c.y += rowHeight
}

var fateClasses = map[string]string{"": "cached", store.FateSynced: "synced", store.FateKept: "kept", store.FateTorn: "kept",
	store.FateLost: "lost", store.FateCached: "cached", store.FateFailed: "cached"}

func (c *canvas) row(r store.Row, extent int64) {
	if r.Kind == store.RowFault || r.Lost {
		c.box(0, width, rowHeight, "band")
	}
	left, right := margin+map[string]int{store.RowDisk: 28, store.RowResult: 14}[r.Kind], laneLeft
	if r.File == "" {
		right = remarkLeft
	}
	c.text(left, right-left, r.Kind, r.Text)
	class := "bad"
	if r.Fate == store.FateSynced || r.Fate == store.FateKept {
		class = fateClasses[r.Fate]
	}
	c.text(remarkLeft, width-remarkLeft, class, r.Remark())
	if r.File == "" {
		return
	}
	span := func(from, to int64, class string) {
		scale := laneWidth / float64(extent)
		from, to = max(from, r.Offset), min(to, r.Offset+r.Size)
		c.box(laneLeft+float64(from)*scale, max(3, float64(to-from)*scale), 14, class)
	}
	c.box(laneLeft, laneWidth, 2, "lane")
	span(0, extent, fateClasses[r.Fate])
	at := r.Offset - r.Offset%store.SectorBytes
	for state, n := range r.Runs() {
		end := at + int64(n)*store.SectorBytes
		if state == store.SectorOld {
			span(at, end, "lost")
		} else if state != store.SectorNew {
			span(at, end, "bad")
		}
		at = end
	}
}
