package changeset

import (
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/aymanbagabas/go-udiff"
)

// Line is a line of a unified diff.
type Line struct {
	Op    byte   // ' ', '-', '+', '@' for the header of a hunk, or '\\' for a remark
	Text  string // without a line end or any control character but tab
	Marks []Mark // the parts of Text that differ from the lines on the other side, in order
}

const contextLines = 3

// DiffLines returns the unified diff of a change's values. If either value is binary, it compares hex dumps. In a long
// line, a note replaces the unchanged text that is far from any change; changed text is never omitted.
func DiffLines(c Change) (lines []Line) {
	var before, after string
	if c.Old != nil {
		before = c.Old.Value
	}
	if c.New != nil {
		after = c.New.Value
	}
	remark := func(text string) { lines = append(lines, Line{Op: '\\', Text: text}) }
	switch {
	case !IsText(before) || !IsText(after):
		remark(fmt.Sprintf("binary: %d bytes before, %d bytes after", len(before), len(after)))
		before, after = hex.Dump([]byte(before)), hex.Dump([]byte(after))
	case c.Old != nil && before == "":
		remark("the old value is empty")
	case c.New != nil && after == "":
		remark("the new value is empty")
	}
	// Most values have no final newline, so a missing one deserves a remark only if the other value has one.
	endsDiffer := before != "" && after != "" && strings.HasSuffix(before, "\n") != strings.HasSuffix(after, "\n")
	diff, err := udiff.ToUnifiedDiff("", "", before, udiff.Lines(before, after), contextLines)
	if err != nil {
		panic(err) // the edits were computed from this text
	}
	for _, hunk := range diff.Hunks {
		if len(diff.Hunks) > 1 || hunk.FromLine > 1 {
			lines = append(lines, Line{Op: '@', Text: fmt.Sprintf("line %d", hunk.FromLine)})
		}
		for i, l := range markHunk(hunk.Lines) {
			lines = append(lines, l.display())
			if endsDiffer && !strings.HasSuffix(hunk.Lines[i].Content, "\n") {
				remark("no newline at the end")
			}
		}
	}
	return lines
}

var opOf = map[udiff.OpKind]byte{udiff.Equal: ' ', udiff.Delete: '-', udiff.Insert: '+'}

// markHunk compares each run of removed lines with the added lines that follow it.
func markHunk(hunk []udiff.Line) []rawLine {
	lines := make([]rawLine, len(hunk))
	for i, l := range hunk {
		lines[i] = rawLine{op: opOf[l.Kind], text: strings.TrimSuffix(l.Content, "\n")}
	}
	rest := lines
	take := func(op byte) (run []rawLine) {
		n := 0
		for n < len(rest) && rest[n].op == op {
			n++
		}
		run, rest = rest[:n], rest[n:]
		return run
	}
	for len(rest) > 0 {
		take(' ')
		removed, added := take('-'), take('+')
		if len(removed) == len(added) {
			for i := range removed {
				markChanges(removed[i:i+1], added[i:i+1])
			}
		} else if len(removed) > 0 && len(added) > 0 {
			markChanges(removed, added)
		}
	}
	return lines
}
