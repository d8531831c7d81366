package fileformat

import (
	"regexp"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// typedCheck compares the scalars of a YAML document with the text that was typed for them.
type typedCheck struct {
	*reader
	source  locator
	aliased map[*yaml.Node]bool
}

func (r *reader) checkTyped(root *yaml.Node) {
	c := typedCheck{r, locator{text: r.yamlText}, map[*yaml.Node]bool{}}
	walk(root, func(n, _ *yaml.Node) { c.aliased[n.Alias] = true })
	walk(root, c.check)
}

// walk visits the descendants of a node in the order of the text. It doesn't follow aliases.
func walk(parent *yaml.Node, visit func(n, parent *yaml.Node)) {
	for _, n := range parent.Content {
		visit(n, parent)
		walk(n, visit)
	}
}

// numberComment matches the end of text such as "Room #5".
var numberComment = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^ #\d`) })

func (c *typedCheck) check(n, parent *yaml.Node) {
	if n.Kind != yaml.ScalarNode || n.Style != 0 || len(c.Warnings) >= KeysMax {
		return
	}
	typed := c.source.from(n.Line, n.Column)
	if c.aliased[n] {
		typed = strings.TrimLeft(strings.TrimPrefix(typed, "&"+n.Anchor), " \t\n")
	}
	first, _ := utf8.DecodeRuneInString(n.Value)
	switch {
	case strings.HasPrefix(typed, "!"):
		c.warn(n, false, "the ! is dropped, because it is a YAML tag: quote the value to store it as text")
	case n.Value == "":
	case n.Anchor != "" && !c.aliased[n]:
		c.warn(n, false, "&%s is dropped, because it is an anchor, although no alias uses it: remove it, or quote the value", shown(n.Anchor))
	case inTypographicQuotes(n.Value):
		c.warn(n, false, "the text keeps its typographic quotes: replace them with plain quotes")
	case unicode.IsSpace(first) || unicode.Is(unicode.Cf, first):
		c.warn(n, false, "the invisible character %U is read as text, not as a space: replace it, or quote the text", first)
	case !strings.HasPrefix(typed, n.Value) && parent.Style&yaml.FlowStyle != 0:
		c.warn(n, false, "the item is joined with the next line: add a comma, or quote the text")
	case numberComment().MatchString(afterWords(typed, n.Value)):
		c.warn(n, false, "the value is cut, because # after a space starts a comment: quote the value, or put a space after the #")
	}
}

// afterWords returns the text that follows an unquoted value, which may be typed on several lines.
func afterWords(typed, value string) string {
	for word := range strings.FieldsSeq(value) {
		typed = strings.TrimPrefix(strings.TrimLeftFunc(typed, unicode.IsSpace), word)
	}
	return typed
}

var typographicQuotes = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[“”„‘’‚].*[“”‘’"']$`) })

func inTypographicQuotes(value string) bool { return typographicQuotes().MatchString(value) }

const (
	escapedControl = `[\x00-\x1f\x{85}\x{a0}\x{2028}\x{2029}]`
	pathRoot       = `([A-Za-z]:|\.\.?|~|%\w+%|\\[\w.-]{2,})`
)

// decodedPath matches a Windows path in which a backslash and the first letter of a name became a control character.
// Without the root of a path, a line break is probably intended, and so is a tab in text with spaces.
var decodedPath = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(?:` + pathRoot + `(\\.*)?` + escapedControl + `[\pL\d][^:]*|[^ ]*[\w}][\a\x08\t\v\f\r\x1b]\p{Ll}{2}[^ ]*)$`)
})

// checkPath warns of a value like "C:\new". value is the decoded text of a string in double quotes.
func (r *reader) checkPath(at *yaml.Node, name, value string) {
	// Most values have no escape, and the pattern is slow on long text.
	if strings.ContainsFunc(value, func(c rune) bool { return !unicode.IsPrint(c) }) && decodedPath().MatchString(value) {
		r.warnOfPath(at, name)
	}
}

func (r *reader) warnOfPath(at *yaml.Node, name string) {
	r.warn(at, false, `the value of %s looks like a Windows path, but a backslash in double quotes starts an escape: write each backslash as \\`, shown(name))
}
