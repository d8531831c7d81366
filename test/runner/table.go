package runner

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// WriteTable prints a Markdown table. It omits rows that have only a first cell, and a table without rows.
func WriteTable(w io.Writer, heading []string, rows [][]string) {
	rows = slices.DeleteFunc(rows, func(row []string) bool { return strings.Join(row[1:], "") == "" })
	if len(rows) == 0 {
		return
	}
	widths := make([]int, len(heading))
	rule := make([]string, len(heading))
	for i := range heading {
		for _, row := range append(rows, heading) {
			widths[i] = max(widths[i], len(row[i]))
		}
		rule[i] = strings.Repeat("-", widths[i])
	}
	for _, row := range slices.Concat([][]string{heading, rule}, rows) {
		for i, text := range row {
			fmt.Fprintf(w, "| %-*s ", widths[i], text)
		}
		fmt.Fprintln(w, "|")
	}
	fmt.Fprintln(w)
}
