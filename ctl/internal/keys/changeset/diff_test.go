package changeset

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestDiffLines(t *testing.T) {
	for _, c := range [][3]string{
		{"a", "b", "-a|+b"},
		{"a", "a ", `-a|+"a "`},
		{"a", "", `\the new value is empty|-a`},
		{"a", "a\n", `-a|\no newline at the end|+a`},
		{"a\n", "a\r\n", `-a|+"a\r"`},
		{"1\n2\n3\n4\n5\n", "1\n2\n3\n4\n\x1b[2J\n", `@line 2| 2| 3| 4|-5|+"\x1b[2J"`},
		{"", "\xff", `\binary: 0 bytes before, 1 bytes after|+00000000  ff` + strings.Repeat(" ", 48) + "|.|"},
	} {
		var lines []string
		for _, l := range DiffLines(Change{Old: &Entry{Value: c[0]}, New: &Entry{Value: c[1]}}) {
			lines = append(lines, string(l.Op)+l.Text)
		}
		if got := strings.Join(lines, "|"); got != c[2] {
			t.Errorf("%q to %q: got %q, want %q", c[0], c[1], got, c[2])
		}
	}
}

func diffOf(before, after string) []Line {
	return DiffLines(Change{Old: &Entry{Value: before}, New: &Entry{Value: after}})
}

// marked returns the marked text of the lines with an op.
func marked(lines []Line, op byte) (parts []string) {
	for _, l := range lines {
		for _, m := range l.Marks {
			if l.Op == op && m.Start < m.End {
				parts = append(parts, l.Text[m.Start:m.End])
			}
		}
	}
	return parts
}

func TestDiffOfLongLines(t *testing.T) {
	var b strings.Builder
	for i := range 3000 {
		fmt.Fprintf(&b, `"größe%d":%d,`, i, i)
	}
	json, word := "{"+b.String()+`"z":0}`, strings.Repeat("é", 10_000)
	for name, c := range map[string]struct{ before, after, removed, added string }{
		"three changes":  {json, strings.NewReplacer(":700,", ":on,", ":1500,", ":off,", ":2900,", ":7,").Replace(json), "700 1500 2900", "on off 7"},
		"an insertion":   {json, strings.Replace(json, ":1500,", ":-1500,", 1), "", "-"},
		"a line more":    {json, "# note\n" + strings.Replace(json, ":1500,", ":on,", 1), "1500", "# note on"},
		"a line end":     {json + "\r\n", json + "\n", `\r`, ""},
		"inside a word":  {word + "ä" + word, word + "ö" + word, "ä", "ö"},
		"a long context": {json + "\na", json + "\nb", "a", "b"},
	} {
		lines := diffOf(c.before, c.after)
		if removed, added := strings.Join(marked(lines, '-'), " "), strings.Join(marked(lines, '+'), " "); removed != c.removed || added != c.added {
			t.Errorf("%s: removed %.100q, added %.100q", name, removed, added)
		}
		for _, l := range lines {
			if len(l.Text) > 600 {
				t.Errorf("%s: a line has %d bytes", name, len(l.Text))
			}
		}
	}
	if lines := DiffLines(Change{Old: &Entry{Value: json}}); len(lines) != 1 || lines[0].Text != json {
		t.Error("a deleted line is not shown in full")
	}
}

// FuzzDiffLines checks the marks, and that two different lines never look the same.
func FuzzDiffLines(f *testing.F) {
	f.Add("a b\nc", "a\nb c\n\n", uint8(0))
	f.Add("é\r", "è", uint8(200))
	f.Add("\n", "\n\nx", uint8(255))
	f.Add(strings.Repeat("a,b;", 200), strings.Repeat("a;b,c", 200), uint8(9))
	f.Fuzz(func(t *testing.T, before, after string, padding uint8) {
		pad := strings.Repeat("x, ", int(padding))
		sides := map[byte]string{}
		for _, l := range diffOf(pad+before+pad, pad+after+pad) {
			done := 0
			for _, m := range l.Marks {
				if m.Start < done || !utf8.ValidString(l.Text[m.Start:m.End]) {
					t.Fatalf("%q has the marks %v", l.Text, l.Marks)
				}
				done = m.End
			}
			if !Printable(strings.ReplaceAll(l.Text, "\t", "")) {
				t.Errorf("%q is not printable", l.Text)
			}
			sides[l.Op] += fmt.Sprintln(l.Text, l.Marks)
		}
		if before != after && sides['-'] == sides['+'] && sides['\\'] == "" && strings.Count(before+after, "\n") == 0 {
			t.Errorf("both sides are %q", sides['-'])
		}
	})
}
