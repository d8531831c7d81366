package fileformat

import (
	"errors"
	"io"
	"iter"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

func (r *reader) parseYAML(text string) ([]*yaml.Node, error) {
	// The parser takes these characters for line ends, as YAML 1.1 did, and would drop or fold them.
	if i := strings.IndexAny(text, "\u0085\u2028\u2029"); i >= 0 {
		c, _ := utf8.DecodeRuneInString(text[i:])
		return nil, errorAtOffset(text, i, `ambiguous line break %U: remove it, or write \u%04x inside double quotes`, c, c)
	}
	if strings.Contains(text, byteOrderMark) {
		text = documentStart().ReplaceAllStringFunc(text, func(start string) string { return strings.ReplaceAll(start, byteOrderMark, "") })
	}
	o, err := scanOutline(text)
	if err != nil {
		return nil, err
	}
	documents, err := yamlDocuments(text)
	if err != nil && len(o.cuts) > 0 {
		text = o.repaired()
		documents, err = yamlDocuments(text)
	}
	if err != nil {
		return nil, locateYAML(text, err)
	}
	r.yamlText = text
	r.warnOfOutline(o)
	return documents, nil
}

// documentStart matches the start of the text or a document marker, with the adjacent comments and byte-order marks.
// YAML allows a byte-order mark there, but the parser would read the mark as text.
var documentStart = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?m)(^(\x{feff}([ \t]*(#.*)?\n)*)?(---|\.\.\.)([ \t]+(#.*)?)?$\n?|\A)([ \t]*(#.*)?\n|\x{feff})*`)
})

// YAMLWarning returns the first place at which YAML text is probably misread, or nil.
func YAMLWarning(content []byte) *Warning {
	text, err := decode(content)
	var r reader
	if err == nil {
		_, err = r.parseYAML(text)
	}
	if fault := (*Error)(nil); errors.As(err, &fault) {
		return &Warning{Line: fault.Line, Column: fault.Column, Cause: fault.Cause}
	}
	if len(r.Warnings) == 0 {
		return nil
	}
	first := slices.MinFunc(r.Warnings, func(a, b Warning) int { return a.Line - b.Line })
	return &first
}

// warnOfOutline warns of the text that YAML reads unlike its author.
func (r *reader) warnOfOutline(o *outline) {
	for at, text := range o.places(o.unspaced) {
		name := strings.TrimSpace(text[:strings.IndexAny(text, ":：")])
		r.warn(at, true, "%s is read as a part of other text, not as a name: %s, or quote the text", shown(name), addSpace)
	}
	for at, text := range o.places(o.folded) {
		r.warn(at, true, `%s is read as text, not as a name or a list item: write "name: value" or "- item", aligned with the other entries, or quote the text`, excerpt(text))
	}
	for at, text := range o.places(o.bare) {
		r.warn(at, true, "%s is read as a name without a value, because it follows { or a comma in braces: quote the whole value, or add a colon", excerpt(text))
	}
	for at := range o.places(o.unclosed) {
		r.warn(at, true, "the quoted text includes later lines that look like entries: add the closing quote, or indent the lines that continue the text")
	}
	for at := range o.places(o.dropped) {
		r.warn(at, false, "the rest of the line is dropped, because # starts a comment: quote the whole value, or put a space after the #")
	}
	r.hashLines = map[int]bool{}
	for at := range o.places(o.hashes) {
		r.hashLines[at.Line] = true
	}
}

// places yields the position of each of the increasing offsets, and the text from there.
func (o *outline) places(offsets []int) iter.Seq2[*yaml.Node, string] {
	return func(yield func(*yaml.Node, string) bool) {
		lines := locator{text: o.text}
		for _, offset := range offsets[:min(len(offsets), KeysMax)] {
			line, column := lines.at(offset)
			if !yield(&yaml.Node{Line: line, Column: column}, o.text[offset:]) {
				return
			}
		}
	}
}

// excerpt returns the first words of text, for a message.
func excerpt(text string) string {
	rest := outline{text: text[:min(excerptMax, len(text))], flow: 1}
	return shown(rest.words())
}

// excerptMax bounds the bytes of a line that a warning repeats.
const excerptMax = 200

const addSpace = `write a plain colon and a space (": ") after each name`

// yamlDocuments returns the documents that are not empty. Aliases stay unexpanded.
func yamlDocuments(text string) (roots []*yaml.Node, err error) {
	for d := yaml.NewDecoder(strings.NewReader(text)); len(roots) <= documentsMax; {
		var document yaml.Node
		if err := d.Decode(&document); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, err
		}
		if root := document.Content[0]; root.Kind != yaml.ScalarNode || root.Value != "" {
			roots = append(roots, root)
		}
	}
	return roots, nil
}

var yamlMessage = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?s)^(?:yaml: )?(?:line (\d+): )?(.*)$`) })

// searchBytesMax bounds the files that locateYAML parses repeatedly.
const searchBytesMax = 1 << 20

// locateYAML finds the line of a syntax error. The parser names the start of the enclosing block, or no line, so
// this function searches for the fewest lines that give the same error.
func locateYAML(text string, failure error) error {
	m := yamlMessage().FindStringSubmatch(failure.Error())
	cause := "invalid YAML: " + shown(m[2]) + "; check the indentation and the quotes"
	if strings.HasPrefix(m[2], "exceeded max depth") {
		cause = tooDeep
	}
	if len(text) > searchBytesMax {
		line, _ := strconv.Atoi(m[1])
		return &Error{Line: max(line, 1), Cause: "here or below, " + cause}
	}
	lines := strings.SplitAfter(text, "\n")
	line := sort.Search(len(lines)-1, func(i int) bool {
		_, err := yamlDocuments(strings.Join(lines[:i+1], ""))
		return err != nil && err.Error() == failure.Error()
	})
	switch {
	case line > 0 && misplacedSpace().MatchString(lines[line-1]): // the parser notices a line later
		line, cause = line-1, noBreakSpace
	case misplacedSpace().MatchString(lines[line]):
		cause = noBreakSpace
	case strings.HasPrefix(strings.TrimLeft(lines[line], " "), "\t"):
		cause = "invalid YAML: the line is indented with a tab; use spaces"
	case line > 0 && isUnspaced(lines[line-1]):
		line, cause = line-1, "invalid YAML: "+addSpace
	case isUnspaced(lines[line]):
		cause = "invalid YAML: " + addSpace
	case assignment().MatchString(lines[line]):
		cause += "; " + otherFormats
	case indicatorValue().MatchString(lines[line]):
		cause += "; if the value is text, put it in single quotes"
	}
	return &Error{Line: line + 1, Cause: cause}
}

func isUnspaced(line string) bool {
	return lacksSpace(strings.TrimSpace(line)) && !strings.Contains(line, ": ") && !strings.HasSuffix(line, ":\n")
}

var assignment = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^(export )?[\w.-]+ *=`) })

// indicatorValue matches an entry whose unquoted value starts with a character that has a meaning in YAML.
var indicatorValue = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile("(^ *-|:) +[@*%`\\[{]") })

// misplacedSpace matches a no-break space where YAML needs a space. Text that is copied from a web page has them, and
// YAML would read "name: value" as a single scalar.
var misplacedSpace = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(^ *-?|:)\x{a0}`) })

const noBreakSpace = "a no-break space (U+00A0) stands in place of a space: replace it, or quote the text"
