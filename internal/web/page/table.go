package page

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// Table has a header and rows of the same length. The first Left columns hold text and are aligned left; the others
// hold figures. It can be part of a Page, or be written as Markdown or plain text.
type Table struct {
	Title string
	Left  int
	Head  []string
	Rows  [][]string
}

func (t *Table) content() (string, any) { return "table", t }

// IsText reports whether a column holds text.
func (t *Table) IsText(column int) bool { return column < t.Left }

// Markdown returns the table without its title.
func (t *Table) Markdown() string {
	var b strings.Builder
	fmt.Fprintf(&b, "| %s |\n", strings.Join(t.Head, " | "))
	fmt.Fprintf(&b, "|%s%s\n", strings.Repeat("---|", t.Left), strings.Repeat("--:|", len(t.Head)-t.Left))
	for _, row := range t.Rows {
		fmt.Fprintf(&b, "| %s |\n", strings.Join(row, " | "))
	}
	return b.String()
}

// Text returns the table without its title, in aligned columns for a terminal.
func (t *Table) Text() string {
	rows := append([][]string{t.Head}, t.Rows...)
	var widths []int
	for _, row := range rows {
		for i, cell := range row {
			if i == len(widths) {
				widths = append(widths, 0)
			}
			widths[i] = max(widths[i], utf8.RuneCountInString(cell))
		}
	}
	var b strings.Builder
	for _, row := range rows {
		line := ""
		for i, cell := range row {
			format := "%*s  "
			if t.IsText(i) {
				format = "%-*s  "
			}
			line += fmt.Sprintf(format, widths[i], cell)
		}
		b.WriteString(strings.TrimRight(line, " ") + "\n")
	}
	return b.String()
}
