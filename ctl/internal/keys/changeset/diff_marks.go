package changeset

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/aymanbagabas/go-udiff/lcs"
)

// Mark is a range of bytes in a line. An empty Mark is the place of text that only the other side has.
type Mark struct{ Start, End int }

const (
	shortLineBytes = 240 // a line up to this length is always shown in full
	contextBytes   = 40  // of unchanged text next to a change, and at each end of a long line
	wordBytes      = 32  // a longer change is narrowed from words to characters
)

// rawLine is a line of a value, without its line end.
type rawLine struct {
	op       byte
	text     string
	compared bool // with lines of the other side, so the text outside of marks is unchanged
	marks    []Mark
}

// markChanges marks the words in which removed lines differ from the added lines that replace them.
func markChanges(removed, added []rawLine) {
	a, b := joinLines(removed), joinLines(added)
	aWords, aOffsets := splitWords(a)
	bWords, bOffsets := splitWords(b)
	var aMarks, bMarks []Mark
	for _, d := range lcs.DiffLines(aWords, bWords) {
		x, y := Mark{aOffsets[d.Start], aOffsets[d.End]}, Mark{bOffsets[d.ReplStart], bOffsets[d.ReplEnd]}
		if max(x.End-x.Start, y.End-y.Start) > wordBytes {
			prefix, suffix := CommonEnds(a[x.Start:x.End], b[y.Start:y.End])
			x, y = Mark{x.Start + prefix, x.End - suffix}, Mark{y.Start + prefix, y.End - suffix}
		}
		aMarks, bMarks = append(aMarks, x), append(bMarks, y)
	}
	distribute(aMarks, removed)
	distribute(bMarks, added)
}

func joinLines(lines []rawLine) string {
	texts := make([]string, len(lines))
	for i, l := range lines {
		texts[i] = l.text
	}
	return strings.Join(texts, "\n")
}

// splitWords splits text into runs of letters and digits, and single other characters. The last offset is len(text).
func splitWords(text string) (words []string, offsets []int) {
	inWord := false
	for i, r := range text {
		letter := unicode.IsLetter(r) || unicode.IsDigit(r)
		if !letter || !inWord {
			offsets = append(offsets, i)
		}
		inWord = letter
	}
	words, offsets = make([]string, len(offsets)), append(offsets, len(text))
	for i := range words {
		words[i] = text[offsets[i]:offsets[i+1]]
	}
	return words, offsets
}

// CommonEnds returns the lengths of the common prefix and suffix of a and b, which don't overlap or split a character.
func CommonEnds(a, b string) (prefix, suffix int) {
	n := min(len(a), len(b))
	for prefix < n && a[prefix] == b[prefix] {
		prefix++
	}
	prefix = CharacterStart(a, prefix)
	for prefix+suffix < n && a[len(a)-1-suffix] == b[len(b)-1-suffix] {
		suffix++
	}
	for suffix > 0 && !utf8.RuneStart(a[len(a)-suffix]) {
		suffix--
	}
	return prefix, suffix
}

// CharacterStart returns the offset of the character that contains byte i of s, or len(s) if i is past the end.
func CharacterStart(s string, i int) int {
	if i >= len(s) {
		return len(s)
	}
	for least := max(i-utf8.UTFMax+1, 0); i > least && !utf8.RuneStart(s[i]); {
		i--
	}
	return i
}

// distribute splits the marks of joined lines among those lines.
func distribute(marks []Mark, lines []rawLine) {
	start := 0
	for i := range lines {
		l, end := &lines[i], start+len(lines[i].text)
		for len(marks) > 0 && marks[0].End < start {
			marks = marks[1:]
		}
		for _, m := range marks {
			if m.Start > end {
				break
			}
			l.marks = append(l.marks, Mark{max(m.Start, start) - start, min(m.End, end) - start})
		}
		l.compared, start = true, end+1
	}
}

// display shortens the unchanged text of a long line, and quotes a line that has invisible characters.
func (l rawLine) display() Line {
	quoted := !Printable(strings.ReplaceAll(l.text, "\t", ""))
	if n := len(l.marks); n > 0 && l.marks[n-1].Start < len(l.text) && l.marks[n-1].End == len(l.text) {
		quoted = quoted || strings.TrimRight(l.text, " \t") != l.text
	}
	var b strings.Builder
	write := func(text string) {
		if quoted {
			text = strconv.Quote(text)
			text = text[1 : len(text)-1]
		}
		b.WriteString(text)
	}
	writeUnmarked := func(text string) {
		if (l.compared || l.op == ' ') && len(l.text) > shortLineBytes && len(text) > 3*contextBytes {
			from, to := CharacterStart(text, contextBytes), CharacterStart(text, len(text)-contextBytes)
			write(text[:from])
			fmt.Fprintf(&b, "[… %d unchanged bytes …]", to-from)
			text = text[to:]
		}
		write(text)
	}
	quote := ""
	if quoted {
		quote = `"`
	}
	b.WriteString(quote)
	shown, done := Line{Op: l.op}, 0
	for _, m := range l.marks {
		writeUnmarked(l.text[done:m.Start])
		start := b.Len()
		write(l.text[m.Start:m.End])
		shown.Marks, done = append(shown.Marks, Mark{start, b.Len()}), m.End
	}
	writeUnmarked(l.text[done:])
	shown.Text = b.String() + quote
	return shown
}
