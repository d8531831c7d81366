package page

import (
	"encoding/xml"
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// evil is a text that would become a part of the page if it weren't escaped, also in an attribute.
const evil = `</style></title><script>alert("1")</script>' onload='x`

func samplePage() *Page {
	lines := &Lines{Title: "Latency " + evil, Note: evil, X: Counts("puts/s" + evil), Y: Durations(evil), Series: []Series{
		{"p50" + evil, []Point{{X: 1000, Y: 2e5}, {X: 2000, Y: 3e5}, {X: 3000, Y: math.NaN(), Note: evil}, {X: 4000, Y: 5e6}}}, {"p99", []Point{{X: 1000, Y: 2e6}}},
	}}
	bars := &Bars{Title: "Speed", Axis: Counts("a second"), Series: []string{""}, Rows: []Row{{evil, []float64{1200}, 1000, 1500}, {"b", []float64{math.NaN()}, 0, 0}}}
	marks := &Bars{Title: "Times", Axis: Durations(""), Series: []string{"p50", evil}, Rows: []Row{{"a", []float64{1e5, 2e7}, 0, 0}}}
	table := &Table{Title: evil, Left: 1, Head: []string{evil, "n"}, Rows: [][]string{{evil, "1"}}}
	return &Page{Title: evil, Parts: []Part{Words{evil, "One.\n- a " + evil + "\n- b\nTwo."}, lines, bars, marks, table}}
}

// elements reads a document strictly, and counts its elements by name and class. Each must be closed where it belongs.
func elements(t *testing.T, text string) map[string]int {
	t.Helper()
	count := map[string]int{}
	d := xml.NewDecoder(strings.NewReader(text))
	for {
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			return count
		}
		if err != nil {
			t.Fatalf("not well-formed: %v\n%s", err, text)
		}
		if e, ok := token.(xml.StartElement); ok {
			count[e.Name.Local]++
			for _, a := range e.Attr {
				if strings.HasPrefix(a.Name.Local, "on") {
					t.Errorf("%s has a handler: %s", e.Name.Local, a.Name.Local)
				}
				if a.Name.Local == "class" {
					count["."+a.Value]++
				}
			}
		}
	}
}

// foreign matches every reference that a browser would load.
var foreign = regexp.MustCompile(`(?i)\ssrc=|href="[^#]|@import|url\(|https?://`)

func TestPage(t *testing.T) {
	var b strings.Builder
	if err := samplePage().Write(&b); err != nil {
		t.Fatal(err)
	}
	got := elements(t, b.String())
	for what, want := range map[string]int{
		"script": 0, "figure": 3, "table": 1, "li": 2, ".bar series0": 1, ".curve series0": 1, ".spread": 1,
		".series0": 3 + 1 + 2, // the curve's points, the first mark, and both in the legends
	} {
		if got[what] != want {
			t.Errorf("%d times %s, want %d", got[what], what, want)
		}
	}
	if found := foreign.FindString(b.String()); found != "" {
		t.Errorf("the page wants %q", found)
	}
}

// TestSVG: a plot is also a file of its own.
func TestSVG(t *testing.T) {
	for _, part := range samplePage().Parts {
		plot, ok := part.(Plot)
		if !ok {
			continue
		}
		var b strings.Builder
		if err := WriteSVG(&b, plot); err != nil {
			t.Fatal(err)
		}
		text := strings.Replace(b.String(), `xmlns="http://www.w3.org/2000/svg"`, "", 1)
		if got := elements(t, text); got["svg"] != 2 || got["script"] != 0 || got["use"] == 0 && got[".bar series0"] == 0 {
			t.Errorf("%v", got)
		}
		if found := foreign.FindString(text); found != "" {
			t.Errorf("the picture wants %q", found)
		}
	}
}

func TestSave(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new", "folder")
	if err := Check(dir); err != nil {
		t.Fatal(err)
	}
	p := Page{Title: "first"}
	for _, want := range []string{"fsync.html", "fsync-2.html", "fsync-3.html"} {
		if name, err := p.Save(dir, "fsync"); err != nil || name != filepath.Join(dir, want) {
			t.Errorf("%s, %v, want %s", name, err, want)
		}
		p.Title = "later"
	}
	if files, err := samplePage().SavePlots(filepath.Join(dir, "fsync-2.html")); err != nil || len(files) != 3 || files[2] != filepath.Join(dir, "fsync-2-3.svg") {
		t.Errorf("%v %v", files, err)
	}
	if text, _ := os.ReadFile(filepath.Join(dir, "fsync.html")); !strings.Contains(string(text), "first") {
		t.Error("a page that was there has been changed")
	}
	if left, _ := os.ReadDir(dir); len(left) != 3+3 {
		t.Errorf("%v", left)
	}
	for _, file := range []string{filepath.Join(dir, "fsync.html"), filepath.Join(dir, "fsync.html", "below")} {
		if err := Check(file); err == nil || !strings.Contains(err.Error(), "is a file; choose a directory") {
			t.Errorf("%s: %v", file, err)
		}
	}
	if _, err := p.Save(filepath.Join(dir, "gone"), "fsync"); err == nil {
		t.Error("saved in a folder that isn't there")
	}
}

func TestScale(t *testing.T) {
	for _, c := range []struct {
		axis   Axis
		values []float64
		ticks  string
	}{
		{Counts(""), []float64{3, 9400}, "0 5k 10k"},
		{Counts(""), []float64{17}, "0 5 10 15 20"},
		{Counts(""), nil, "0 0.5 1"},
		{Counts(""), []float64{0}, "0 0.5 1"},
		{Durations(""), []float64{2e5, 3e7}, "100 µs 1 ms 10 ms 100 ms"},
		{Durations(""), []float64{2.5e5, 4e5}, "200 µs 500 µs"},
		{Durations(""), []float64{0, math.Inf(1)}, "1 ns 2 ns"},
	} {
		s := newScale(c.axis, c.values)
		var texts []string
		for _, v := range s.ticks {
			texts = append(texts, s.write(v))
		}
		if got := strings.Join(texts, " "); got != c.ticks {
			t.Errorf("%v: %s, want %s", c.values, got, c.ticks)
		}
		for _, v := range c.values {
			if place, ok := s.at(v); ok && (place < 0 || place > 1) {
				t.Errorf("%v of %v is at %v", v, c.values, place)
			}
		}
	}
}
