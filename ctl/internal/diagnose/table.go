package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
)

// report is the text of a command.
type report struct {
	strings.Builder
	width int // of the screen; 0 means no limit
}

// column is a heading, followed by its cells.
type column []string

func (c column) width() (runes int) {
	for _, cell := range c {
		runes = max(runes, utf8.RuneCountInString(cell))
	}
	return runes
}

const columnGap = 2

// writeTable writes rows below a heading, whose columns are separated by "|". It omits empty columns, and an empty table.
func writeTable(page *report, heading string, rows [][]string) {
	if len(rows) == 0 {
		return
	}
	var columns []column
	for i, name := range strings.Split(heading, "|") {
		c, empty := column{name}, true
		for _, row := range rows {
			c, empty = append(c, cmp.Or(visible(row[i]), "-")), empty && row[i] == ""
		}
		if !empty {
			columns = append(columns, c)
		}
	}
	lines := make([]string, 1+len(rows))
	for _, c := range narrowed(columns, page.width) {
		width := c.width() + columnGap
		for i, cell := range c {
			lines[i] += fmt.Sprintf("%-*s", width, cell)
		}
	}
	page.WriteByte('\n')
	for _, line := range lines {
		fmt.Fprintln(page, strings.TrimRight(line, " "))
	}
}

// narrowed fits columns into a width: it drops minor columns, and then shortens the widest columns.
func narrowed(columns []column, width int) []column {
	tooWide := func() bool {
		sum := -columnGap
		for _, c := range columns {
			sum += c.width() + columnGap
		}
		return width > 0 && sum > width
	}
	for _, minor := range []string{"LIBRARY", "RECENT", "COUNT", "GRANTS/s"} {
		if tooWide() {
			columns = slices.DeleteFunc(columns, func(c column) bool { return c[0] == minor })
		}
	}
	const narrowest = 10 // enough for a size
	for runes := width; runes >= narrowest && tooWide(); runes-- {
		for _, c := range columns {
			for i := range c {
				c[i] = shortened(c[i], runes)
			}
		}
	}
	return columns
}

// visible is cli.Visible for text that may not be UTF-8.
func visible(text string) string {
	if utf8.ValidString(text) {
		return cli.Visible(text)
	}
	quoted := strconv.Quote(text)
	return quoted[1 : len(quoted)-1]
}

// cellRunesMax limits the text of a client in a table. JSON has more.
const cellRunesMax = 100

func shortened(text string, runes int) string {
	for i := range text {
		if runes--; runes < 0 {
			return text[:i] + "…"
		}
	}
	return text
}

func keyText(k diagnosis.Key) string { return shortened(k.Raw(), cellRunesMax) }
