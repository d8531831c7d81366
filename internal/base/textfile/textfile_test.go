package textfile

import (
	"errors"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestDecode(t *testing.T) {
	for name, c := range map[string]struct{ content, want string }{
		"empty":              {"", ""},
		"only a mark":        {"\ufeff", ""},
		"one byte":           {"a", "a"},
		"LF":                 {"a\nb", "a\nb"},
		"CRLF":               {"a\r\nb", "a\nb"},
		"CR":                 {"a\rb", "a\nb"},
		"mark":               {"\ufeffa\nb", "a\nb"},
		"mark in the middle": {"a\ufeffb", "a\ufeffb"},
		"U+FFFD":             {"\ufeffa\ufffd", "a\ufffd"},
		"UTF-16LE":           {"\xff\xfea\x00\r\x00\n\x00b\x00", "a\nb"},
		"UTF-16BE":           {"\xfe\xff\x00a\x00\n\x00b", "a\nb"},
		"U+FFFD in UTF-16LE": {"\xff\xfe\x3d\xd8\x00\xde\xfd\xff", "😀\ufffd"},
		"U+FFFD in UTF-16BE": {"\xfe\xff\xff\xfd", "\ufffd"},
		"surrogate pair":     {"\xff\xfe\x3d\xd8\x00\xde", "😀"},
	} {
		if text, err := Decode([]byte(c.content)); err != nil || text != c.want {
			t.Errorf("%s: %q, %v; want %q", name, text, err, c.want)
		}
	}
}

func TestDecodeRefusesOtherEncodings(t *testing.T) {
	for name, c := range map[string]struct {
		content      string
		line, column int
		cause        string
	}{
		"Latin-1":               {"\ufffd\r\nécaf\xe9\n", 2, 5, "not UTF-8"},
		"Latin-1 after a mark":  {"\ufeffa\n# \xe9", 2, 3, "not UTF-8"},
		"UTF-16LE without mark": {"a\x00\xe9\x00", 1, 2, "NUL byte"},
		"UTF-16BE without mark": {"\x00a\x00b", 1, 1, "NUL byte"},
		"UTF-32LE":              {"\xff\xfe\x00\x00a\x00\x00\x00", 1, 1, "NUL byte"},
		"UTF-32BE":              {"\x00\x00\xfe\xff\x00\x00\x00a", 1, 1, "NUL byte"},
		"UTF-16 after UTF-8":    {"a\n\xff\xfeb\x00", 2, 4, "NUL byte"},
		"odd last byte":         {"\xff\xfea\x00\n\x00b", 2, 1, "starts in UTF-16"},
		"lone high surrogate":   {"\xff\xfea\x00\x3d\xd8b\x00", 1, 2, "starts in UTF-16"},
		"lone low surrogate":    {"\xfe\xff\xde\x00\x00b", 1, 1, "starts in UTF-16"},
	} {
		_, err := Decode([]byte(c.content))
		var at *Error
		if !errors.As(err, &at) || at.Line != c.line || at.Column != c.column || !strings.Contains(at.Cause, c.cause) || !strings.HasSuffix(at.Cause, "save it as UTF-8") {
			t.Errorf("%s: %#v; want %q at %d:%d", name, err, c.cause, c.line, c.column)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte("\ufeffa\r\nb"))
	f.Add([]byte("\xff\xfea\x00\x3d\xd8"))
	f.Fuzz(func(t *testing.T, content []byte) {
		text, err := Decode(content)
		if err == nil && (!utf8.ValidString(text) || strings.ContainsAny(text, "\x00\r")) {
			t.Errorf("%q is decoded as %q", content, text)
		}
	})
}
