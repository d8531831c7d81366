package changeset

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// IsText reports whether s is text rather than binary data: valid UTF-8 without NUL.
func IsText(s string) bool { return utf8.ValidString(s) && !strings.Contains(s, "\x00") }

// Printable reports whether s has only visible characters and spaces.
func Printable(s string) bool {
	return utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsPrint(r) })
}

// Text returns a key or value as one line that can't control a terminal. The result is s itself, or else a quoted
// string with Go's escapes, so different strings never look the same.
func Text(s string) string {
	if s != "" && Printable(s) && s[0] != '"' && strings.TrimSpace(s) == s {
		return s
	}
	return strconv.Quote(s)
}
