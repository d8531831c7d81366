// Package syntax implements the parts of the scenario language that don't depend on a cluster: words and comments,
// numbers and durations, parameters, and errors with positions and suggestions. Durations are µs.
//
// Package sim builds each statement's parser from a [Line], next to the code that runs the statement.
package syntax

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/holdfast-db/holdfast/internal/base/suggest"
)

// Place is a position in a file. Both numbers start at 1, and Column counts characters.
type Place struct{ Line, Column int }

// Fail returns an *Error at the place.
func (p Place) Fail(format string, args ...any) error {
	return &Error{Line: p.Line, Column: p.Column, Text: fmt.Sprintf(format, args...)}
}

// Error is a syntax error. Package sim returns it to users as a ParseError.
type Error struct {
	Line, Column int
	Text         string
}

func (e *Error) Error() string {
	return fmt.Sprintf("line %d, column %d: %s", e.Line, e.Column, e.Text)
}

// Word is a word and its position.
type Word struct {
	Text string
	Place
}

// Line is a cursor over the words of one line. A copy of a Line keeps its position, so a parser can backtrack.
type Line struct {
	LineNumber int
	Words      []Word // not yet consumed
	end        int    // the column after the last word
}

// Split splits a line at white space. A | is a word of its own, and a # at the start of a word begins a comment.
func Split(number int, text string) *Line {
	t := &Line{LineNumber: number, end: 1}
	var word strings.Builder
	at, column := 0, 0
	flush := func() {
		if word.Len() > 0 {
			t.Words = append(t.Words, Word{word.String(), Place{number, at}})
			t.end = column
			word.Reset()
		}
	}
	for _, r := range text {
		column++
		if r == '#' && word.Len() == 0 {
			break
		}
		if unicode.IsSpace(r) || r == '|' {
			flush()
			if r == '|' {
				t.Words = append(t.Words, Word{"|", Place{number, column}})
				t.end = column + 1
			}
			continue
		}
		if word.Len() == 0 {
			at = column
		}
		word.WriteRune(r)
	}
	column++
	flush()
	return t
}

// Done reports whether all words are consumed.
func (t *Line) Done() bool { return len(t.Words) == 0 }

// Peek returns the next word without consuming it, or "".
func (t *Line) Peek() string {
	if t.Done() {
		return ""
	}
	return t.Words[0].Text
}

// Next consumes and returns the next word, or "".
func (t *Line) Next() string {
	s := t.Peek()
	if !t.Done() {
		t.Words = t.Words[1:]
	}
	return s
}

// Take consumes the next word if it equals word.
func (t *Line) Take(word string) bool {
	if t.Peek() != word {
		return false
	}
	t.Next()
	return true
}

// Rest consumes all remaining words.
func (t *Line) Rest() (words []string) {
	for !t.Done() {
		words = append(words, t.Next())
	}
	return words
}

// Word consumes any word. what describes the word in the error at the end of the line.
func (t *Line) Word(what string) (Word, error) {
	if t.Done() {
		return Word{}, t.Want(what)
	}
	word := t.Words[0]
	t.Next()
	return word, nil
}

// End returns an error if a word remains.
func (t *Line) End() error {
	if t.Done() {
		return nil
	}
	return t.Want("the end of the line")
}

// Place returns the position of the next word, or of the end of the line.
func (t *Line) Place() Place {
	if t.Done() {
		return Place{t.LineNumber, t.end}
	}
	return t.Words[0].Place
}

// Fail returns an error at the next word.
func (t *Line) Fail(format string, args ...any) error { return t.Place().Fail(format, args...) }

// Want returns an error that says what was expected instead of the next word.
func (t *Line) Want(what string) error {
	if t.Done() {
		return t.Fail("unexpected end of line: expected %s", what)
	}
	return t.Fail("unexpected %q: expected %s", t.Peek(), what)
}

// WantOf is Want for a choice of words. The error suggests a similar word, or else lists all words.
func (t *Line) WantOf(what string, words []string) error {
	if near := DidYouMean(t.Peek(), words); near != "" {
		return t.Fail("unexpected %q: expected %s%s", t.Peek(), what, near)
	}
	return t.Want(what + " (" + strings.Join(words, ", ") + ")")
}

// DidYouMean is suggest.DidYouMean for a language with short words. That function proposes nothing for fewer than four
// letters, where several words are often equally near, so this one lists all words that differ by one edit.
func DidYouMean(word string, words []string) string {
	switch {
	case len(word) < 2 || slices.Contains(words, word):
		return ""
	case len(word) >= 4:
		return suggest.DidYouMean(word, words, "")
	}
	padding := strings.Repeat(".", 4-len(word))
	var near []string
	for _, w := range words {
		if suggest.DidYouMean(word+padding, []string{w + padding}, "") != "" && !slices.Contains(near, w) {
			near = append(near, w)
		}
	}
	if len(near) == 0 {
		return ""
	}
	return " (did you mean " + strings.Join(near, " or ") + "?)"
}

// Heading returns the first line of the comment that begins a file, and the remaining lines.
func Heading(text string) (title, about string) {
	var lines []string
	for line := range strings.Lines(text) {
		words, ok := strings.CutPrefix(strings.TrimSpace(line), "#")
		if !ok {
			break
		}
		lines = append(lines, strings.TrimSpace(words))
	}
	if len(lines) == 0 {
		return "", ""
	}
	return lines[0], strings.TrimSpace(strings.Join(lines[1:], "\n"))
}
