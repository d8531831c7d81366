// Package textfile turns the bytes of a text file into text. A file is UTF-8, unless its byte-order mark says UTF-16.
// The package guesses no encoding, because a wrong guess would give a file another meaning.
package textfile

import (
	"bytes"
	"fmt"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Error is the first place at which a file is not text.
type Error struct {
	Line, Column int // both count from 1
	Cause        string
}

func (e *Error) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Cause) }

// Decode returns the text without its byte-order mark, and with LF for each CRLF or CR. The text is valid UTF-8 and has
// no NUL. Otherwise the error is an *Error.
func Decode(content []byte) (string, error) {
	// The UTF-8 decoder in place of Nop would silently replace invalid bytes.
	decoded, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), content)
	if err != nil {
		return "", err
	}
	text := string(decoded)
	if before, _, ok := strings.Cut(text, "\x00"); ok {
		return "", errorAfter(before, "the text has a NUL byte, as in UTF-32 or in UTF-16 without a byte-order mark: save it as UTF-8")
	}
	if i := firstInvalid(text); i >= 0 {
		return "", errorAfter(text[:i], "the text is not UTF-8 (probably a Windows code page or Latin-1): save it as UTF-8")
	}
	if i := firstReplaced(text, content); i >= 0 {
		return "", errorAfter(text[:i], invalidUTF16)
	}
	return withLF(text), nil
}

const invalidUTF16 = "the text starts in UTF-16 but has an invalid character: correct the character, and save it as UTF-8"

func withLF(text string) string {
	return strings.ReplaceAll(strings.ReplaceAll(text, "\r\n", "\n"), "\r", "\n")
}

// firstInvalid returns the offset of the first byte that is not UTF-8, or -1.
func firstInvalid(text string) int {
	for i, r := range text {
		if r == utf8.RuneError && !strings.HasPrefix(text[i:], "\ufffd") {
			return i
		}
	}
	return -1
}

// firstReplaced returns the offset of the first U+FFFD in the text that the content doesn't have, or -1. The UTF-16
// decoder reports no error: it writes U+FFFD for half of a surrogate pair, and for an odd last byte.
func firstReplaced(text string, content []byte) int {
	if utf8.Valid(content) {
		return -1
	}
	replacement := []byte{0xff, 0xfd}
	if content[0] == 0xff { // little-endian
		replacement = []byte{0xfd, 0xff}
	}
	rest := content[2:] // after the byte-order mark
	for i, r := range text {
		if r == utf8.RuneError && !bytes.HasPrefix(rest, replacement) {
			return i
		}
		rest = rest[2*utf16.RuneLen(r):]
	}
	return -1
}

func errorAfter(before, cause string) *Error {
	before = withLF(before)
	lineStart := strings.LastIndexByte(before, '\n') + 1
	return &Error{Line: strings.Count(before, "\n") + 1, Column: utf8.RuneCountInString(before[lineStart:]) + 1, Cause: cause}
}
