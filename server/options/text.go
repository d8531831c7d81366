package options

import (
	"regexp"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/holdfast-db/holdfast/internal/base/textfile"
)

// Configuration files come from editors on Windows, from web pages and from
// chats. plainText takes what such a way adds and YAML can't read: another
// encoding, a byte-order mark, odd spaces and quotation marks, a code fence. It
// changes nothing between the quotes or inside a value.

// plainText returns the text of a configuration file for the YAML parser, with as many
// lines as the file. Errors name the cause and the line.
func plainText(content []byte) (string, error) {
	text, err := textfile.Decode(content)
	if err != nil {
		return "", err
	}
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if !isContent(line) {
			line = strings.TrimSpace(line) // YAML refuses tabs even there
		}
		lines[i] = tidy(line)
	}
	dropFence(lines)
	return strings.Join(lines, "\n"), nil
}

// oddSpaces are spaces that YAML takes for letters.
const oddSpaces = "\u00a0\u1680\u2000-\u200b\u202f\u205f\u2060\u3000\ufeff"

// keyLine splits a line with a key into indentation, key, colon and value.
var keyLine = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^([ \t` + oddSpaces + `]*)([\w.-]+|"[\w.-]+"|'[\w.-]+')([ \t` + oddSpaces + `]*:)([ \t` + oddSpaces + `]+)(.*?)([ \t` + oddSpaces + `]*)$`)
})

var (
	indentation = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[ \t` + oddSpaces + `]*`) })
	oddSpace    = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`[` + oddSpaces + `]`) })
	// quoted is a value between the quotation marks of a text processor.
	quoted = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^(?:[“”„«]([^“”„«»"\\]*)[“”»]|[‘’‚]([^‘’‚"\\]*)[‘’])([ \t]+#.*)?$`)
	})
)

// tidy replaces odd spaces around a key and its value, and typographic quotation
// marks around the value.
func tidy(line string) string {
	if strings.IndexFunc(line, func(r rune) bool { return r >= utf8.RuneSelf }) < 0 {
		return line
	}
	parts := keyLine().FindStringSubmatch(line)
	if parts == nil {
		indent := indentation().FindString(line)
		return oddSpace().ReplaceAllString(indent, " ") + line[len(indent):]
	}
	value := parts[5]
	if m := quoted().FindStringSubmatch(value); m != nil {
		value = `"` + m[1] + m[2] + `"` + m[3]
	}
	return oddSpace().ReplaceAllString(parts[1], " ") + parts[2] + ": " + value
}

// dropFence empties the lines of a code fence around the whole file.
func dropFence(lines []string) {
	first, last := -1, -1
	for i, line := range lines {
		if strings.TrimSpace(line) == "" {
			continue
		}
		if first < 0 {
			first = i
		}
		last = i
	}
	if first < 0 || !strings.HasPrefix(strings.TrimSpace(lines[first]), "```") {
		return
	}
	lines[first] = ""
	if strings.TrimSpace(lines[last]) == "```" {
		lines[last] = ""
	}
}

// spacesForTabs replaces the tabs of the indentation, where YAML allows only
// spaces. A file that mixes both doesn't say how deep a line is: ok is false then.
func spacesForTabs(text string) (out string, ok bool) {
	lines := strings.Split(text, "\n")
	spaces, tabs := false, false
	for i, line := range lines {
		rest := strings.TrimLeft(line, " \t")
		indent := line[:len(line)-len(rest)]
		spaces = spaces || strings.Contains(indent, " ")
		tabs = tabs || strings.Contains(indent, "\t")
		lines[i] = strings.ReplaceAll(indent, "\t", "  ") + rest
	}
	return strings.Join(lines, "\n"), tabs && !spaces
}
