package options

import (
	"fmt"
	"regexp"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"
)

// Web pages and text processors put characters in a file that look like YAML's syntax, but are text to the parser.
// With data-dir: “/x”, a member would create an empty store in a folder named “. Such characters are legal in comments,
// between plain quotes, and inside a value.

// A lookalike is a place where a character would be misread. The pattern's only group is that character.
type lookalike struct {
	pattern *regexp.Regexp
	cause   string
}

// causeFor corrects the remedy for a character without width, in whose place a space would change the indentation.
func (l lookalike) causeFor(character rune) string {
	if unicode.Is(unicode.Cf, character) {
		return "is an invisible character, which YAML reads as text: remove it"
	}
	return l.cause
}

var lookalikes = sync.OnceValue(func() []lookalike {
	const (
		odd        = `\x{a0}\x{1680}\x{2000}-\x{200b}\x{202f}\x{205f}\x{2060}\x{3000}\x{feff}`
		key        = `(?:[\w.-]+|"[\w.-]+"|'[\w.-]+')[ \t]*`
		valueStart = `^[ \t]*(?:-[ \t]+|` + key + `:[ \t]+)?(?:[\[{][ \t]*)?`
		valueEnd   = `[ \t]*(?:$|[,:\]}]|[ \t]#)`
		noComment  = `(?:[^#]|[^ \t#]#+)*`
		quoted     = `(?:"(?:[^"\\]|\\.)*"?|'(?:[^']|'')*'?)`

		oddSpace  = "is a special space, which YAML reads as text: replace it with a plain space"
		oddQuote  = "is a typographic quotation mark, which YAML reads as text: put plain quotes in place of both marks"
		lineBreak = "is an invisible line break: remove it"
		notInYAML = "is a control character: remove it"
	)
	return []lookalike{
		{regexp.MustCompile(`^[ \t]*(?:-|` + key + `:)?[ \t]*([` + odd + `])`), oddSpace},
		{regexp.MustCompile(`^[ \t]*` + key + `([` + odd + `])[ \t` + odd + `]*:`), oddSpace},
		{regexp.MustCompile(`^(?:` + valueStart + quoted + `)?` + noComment + `([` + odd + `])[ \t]*$`), oddSpace},
		{regexp.MustCompile(valueStart + `([“”„«])[^“”„«»"]*[“”»"]` + valueEnd), oddQuote},
		{regexp.MustCompile(valueStart + `([‘’‚])[^‘’‚]*[‘’']` + valueEnd), oddQuote},
		{regexp.MustCompile(`^[ \t]*([\x{85}\x{2028}\x{2029}])`), lineBreak},
		{regexp.MustCompile(`([\x00-\x08\x0b-\x1f\x7f])`), notInYAML},
	}
})

// checkCharacters refuses the first line with a lookalike. The error omits the line's text, which may be a password.
func checkCharacters(lines []string) error {
	for i, line := range lines {
		for _, l := range lookalikes() {
			if at := l.pattern.FindStringSubmatchIndex(line); at != nil {
				character, _ := utf8.DecodeRuneInString(line[at[2]:])
				return fmt.Errorf("line %d, column %d: %#U %s", i+1, utf8.RuneCountInString(line[:at[2]])+1, character, l.causeFor(character))
			}
		}
	}
	return nil
}

var blockHeader = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(?:[^#]*[:-])?[ \t]+(?:[&!]\S*[ \t]+)*[|>][\d+-]*(?:[ \t]+#.*)?[ \t]*$`)
})

// checkBlocks refuses a line that looks like a comment or like an empty line, but is a part of a value after | or >.
func checkBlocks(lines []string) error {
	header, depth := -1, 0 // the current block's first line, and the indentation of the block's text once that is known
	for i, line := range lines {
		blank := strings.TrimSpace(line) == ""
		if header >= 0 && depth == 0 && !blank {
			depth = max(indent(line), indent(lines[header])+1)
		}
		switch inBlock := header >= 0 && (blank || indent(line) >= depth); {
		case inBlock && depth > 0 && len(line) > depth && !isContent(line):
			return fmt.Errorf("line %d: the comment or blank line would be a part of the value that begins in line %d: remove the line", i+1, header+1)
		case inBlock:
		case blockHeader().MatchString(line):
			header, depth = i, 0
		default:
			header = -1
		}
	}
	return nil
}
