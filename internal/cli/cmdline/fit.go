package cmdline

import (
	"io"
	"os"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/term"

	"github.com/holdfast-db/holdfast/internal/base/wordwrap"
)

// terminalWidth returns the columns of w, or 0 if w is not a terminal of a known size.
func terminalWidth(w io.Writer) int {
	file, ok := w.(*os.File)
	if !ok {
		return 0
	}
	width, _, err := term.GetSize(int(file.Fd()))
	if err != nil {
		return 0
	}
	return width
}

// fit breaks the paragraphs of a help text that are wider than a terminal. A width of 0 leaves the text as written,
// with one line for each flag, which grep and the manual pages rely on.
func fit(text string, width int) string {
	if width == 0 {
		return text
	}
	paragraphs := strings.Split(text, "\n\n")
	examples := false
	for i, paragraph := range paragraphs {
		examples = strings.HasPrefix(paragraph, "Examples:\n") || examples && strings.HasPrefix(paragraph, " ")
		lines := strings.Split(paragraph, "\n")
		switch {
		case !slices.ContainsFunc(lines, func(line string) bool { return columns(line) > width }):
		case examples:
			paragraphs[i] = strings.Join(fitExamples(lines, width), "\n")
		default:
			paragraphs[i] = strings.Join(fitItems(itemsOf(lines), width), "\n")
		}
	}
	return strings.Join(paragraphs, "\n\n")
}

func columns(text string) int { return utf8.RuneCountInString(text) }

func indentOf(line string) string { return line[:len(line)-len(strings.TrimLeft(line, " "))] }

// item is running text after a label. The label is an indentation, the mark of a list, or a row's first column.
type item struct{ label, text string }

// fullLine is the length beyond which a line of a help text was broken for lack of room, and not on purpose.
const fullLine = 70

// itemsOf joins the lines that continue one another.
func itemsOf(lines []string) (items []item) {
	for i, line := range lines {
		next := splitLabel(line)
		word, _, _ := strings.Cut(next.text, " ")
		if i > 0 && columns(lines[i-1]+" "+word) > fullLine && next.label == strings.Repeat(" ", columns(items[len(items)-1].label)) {
			items[len(items)-1].text += " " + next.text
		} else {
			items = append(items, next)
		}
	}
	return items
}

func splitLabel(line string) item {
	text := strings.TrimLeft(line, " ")
	mark, afterMark, _ := strings.Cut(text, " ")
	_, afterGap, isRow := strings.Cut(text, "  ")
	switch {
	case isRow && text != line:
		text = strings.TrimLeft(afterGap, " ")
	case text != line && strings.Trim(mark, "0123456789.-") == "":
		text = afterMark
	}
	return item{line[:len(line)-len(text)], text}
}

// belowLabel is the indentation of a text whose label has its own line.
const belowLabel = "          "

// fitItems wraps each text beside its label, or below the label if the labels take half of the terminal.
func fitItems(items []item, width int) (lines []string) {
	for _, it := range items {
		if columns(it.label) >= width/2 {
			if label := strings.TrimRight(it.label, " "); label != "" {
				lines = append(lines, label)
			}
			it.label = belowLabel
		}
		lines = append(lines, labeled(it.label, strings.Repeat(" ", columns(it.label)), it.text, width)...)
	}
	return lines
}

// labeled wraps text. The first line begins with first, and the other lines with rest, which is equally wide.
func labeled(first, rest, text string, width int) []string {
	wrapped := strings.Join(wordwrap.Lines(text, width-columns(first)), "\n"+rest)
	return strings.Split(first+wrapped, "\n")
}

// fitExamples breaks shell commands so that a copy still runs. If a comment doesn't fit beside its command, all
// comments of the paragraph move above their commands.
func fitExamples(examples []string, width int) (lines []string) {
	commentsFit := !slices.ContainsFunc(examples, func(line string) bool {
		command, comment := cutComment(line)
		return comment != "" && command != "" && columns(line) > width
	})
	start := 0 // the first line of the current command
	for _, line := range examples {
		if len(lines) == 0 || !strings.HasSuffix(lines[len(lines)-1], `\`) {
			start = len(lines)
		}
		command, comment := cutComment(line)
		if comment == "" || commentsFit && command != "" {
			lines = append(lines, breakCommand(line, width)...)
			continue
		}
		lines = slices.Insert(lines, start, labeled("  # ", "  # ", comment, width)...)
		if command != "" {
			lines = append(lines, breakCommand(command, width)...)
		}
	}
	return lines
}

func cutComment(line string) (command, comment string) {
	command, comment, found := strings.Cut(line, " # ")
	if !found || isQuoted(command) {
		return line, ""
	}
	return strings.TrimRight(command, " "), comment
}

// isQuoted reports whether the beginning of a shell command ends inside quotes.
func isQuoted(beginning string) bool {
	var open rune
	for _, r := range beginning {
		if r == open {
			open = 0
		} else if open == 0 && (r == '"' || r == '\'') {
			open = r
		}
	}
	return open != 0
}

// breakCommand continues a long command after backslashes, if possible before a flag or a pipe.
func breakCommand(line string, width int) []string {
	if columns(line) <= width {
		return []string{line}
	}
	at, beforeFlag := 0, false
	for i := len(indentOf(line)) + 1; i < len(line)-1 && columns(line[:i]+` \`) <= width; i++ {
		flag := line[i+1] == '-' || line[i+1] == '|'
		if line[i] == ' ' && !isQuoted(line[:i]) && (flag || !beforeFlag) {
			at, beforeFlag = i, flag
		}
	}
	if at == 0 {
		return []string{line}
	}
	return append([]string{line[:at] + ` \`}, breakCommand("    "+strings.TrimLeft(line[at:], " "), width)...)
}
