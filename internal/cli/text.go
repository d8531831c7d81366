package cli

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/holdfast-db/holdfast/internal/health/reason"
)

// Visible escapes the unprintable characters in text from a member, so that the text can't control the terminal.
func Visible(text string) string {
	if utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return text
	}
	text = strconv.Quote(text)
	return text[1 : len(text)-1]
}

// Quoted quotes a word for the shell, if necessary.
func Quoted(word string) string { return reason.ShellWord(word) }

// Indented indents all lines of text but the first.
func Indented(text string, columns int) string {
	return strings.ReplaceAll(text, "\n", "\n"+strings.Repeat(" ", columns))
}

// BytesText formats a size with a binary unit.
func BytesText(n int64) string {
	const units = "KMGT"
	if n < 1024 {
		return fmt.Sprintf("%d B", n)
	}
	v, unit := float64(n)/1024, 0
	for v >= 1024 && unit < len(units)-1 {
		v, unit = v/1024, unit+1
	}
	return fmt.Sprintf("%.1f %ciB", v, units[unit])
}

// Plural returns "1 key" or "2 keys".
func Plural[N int | int64 | uint64](n N, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}
