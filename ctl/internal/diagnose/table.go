package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"unicode/utf8"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/member/diagnosis"
)

// writeTable writes rows below a heading, whose columns are separated by "|". It omits empty columns, and an empty table.
func writeTable(page *strings.Builder, heading string, rows [][]string) {
	if len(rows) == 0 {
		return
	}
	page.WriteByte('\n')
	table := tabwriter.NewWriter(page, 0, 4, 2, ' ', 0)
	for _, row := range append([][]string{strings.Split(heading, "|")}, rows...) {
		var cells []string
		for i, cell := range row {
			if slices.ContainsFunc(rows, func(row []string) bool { return row[i] != "" }) {
				cells = append(cells, cmp.Or(visible(cell), "-"))
			}
		}
		fmt.Fprintln(table, strings.Join(cells, "\t"))
	}
	_ = table.Flush() // into memory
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
