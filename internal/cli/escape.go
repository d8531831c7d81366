package cli

import (
	"fmt"
	"io"
	"unicode"
	"unicode/utf8"
)

// Escaped returns a writer for users' keys, values and names. If w is a terminal, which would obey control codes, the
// writer escapes them, except for newlines and tabs, and also escapes bytes that aren't UTF-8. Any other w gets the
// exact bytes. Valid JSON stays valid, and keeps its meaning.
func Escaped(w io.Writer) io.Writer {
	if !IsTerminal(w) {
		return w
	}
	return &escaper{w: w}
}

type escaper struct {
	w       io.Writer
	pending []byte // the start of a character that the next write completes
}

func (e *escaper) Write(p []byte) (int, error) {
	var out []byte
	rest := append(e.pending, p...)
	for utf8.FullRune(rest) {
		r, size := utf8.DecodeRune(rest)
		switch {
		case r == '\n', r == '\t':
			out = append(out, rest[0])
		case r < ' ', r == utf8.RuneError && size == 1:
			out = append(out, Visible(string(rest[:1]))...)
		case unicode.IsControl(r): // JSON allows these characters in a string, and has only this escape for them
			out = fmt.Appendf(out, `\u%04x`, r)
		default:
			out = append(out, rest[:size]...)
		}
		rest = rest[size:]
	}
	e.pending = rest
	if _, err := e.w.Write(out); err != nil {
		return 0, err
	}
	return len(p), nil
}
