// Package wordwrap breaks running text into lines.
package wordwrap

import (
	"strings"
	"unicode/utf8"
)

// Lines breaks text at white space into lines of at most width characters. A longer word gets its own line. Text
// without a word has no lines.
func Lines(text string, width int) (lines []string) {
	for word := range strings.FieldsSeq(text) {
		if last := len(lines) - 1; last >= 0 && utf8.RuneCountInString(lines[last]+" "+word) <= width {
			lines[last] += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	return lines
}
