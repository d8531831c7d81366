package fileformat

import (
	"fmt"
	"regexp"
	"strings"
	"sync"
)

// outline scans YAML or JSON before a parser builds its tree, which takes over 100 bytes for each value. It measures
// the text, and finds the places that the YAML parser refuses wrongly or reads unlike their author. It checks no
// syntax, and allocates nothing per value.
type outline struct {
	text      string
	pos       int
	lineStart int
	flow      int    // open brackets
	braces    uint64 // a bit for each open bracket, the innermost lowest, that is set for {
	wantName  bool   // the last token is { or a comma inside braces
	parent    int    // column of the last name or dash outside brackets; -1 before the first
	afterName bool   // that entry is a name
	comma     bool   // the last token is a comma
	inSet     bool   // the last { has the tag !!set, so its names need no values
	openName  int    // offset of a name in braces whose colon has not followed yet, or 0
	extent

	cuts     [][2]int // ranges whose removal makes valid YAML acceptable to the parser, in order
	unspaced []int    // offsets of text like "name:value" in a place where a name is likely
	folded   []int    // offsets of other text that is probably meant as a name or a list item
	hashes   []int    // offsets of text like #fff in the place of a value
	bare     []int    // offsets of names in braces that have no colon
	dropped  []int    // offsets of comments that look like a list item or the rest of a quoted value
	unclosed []int    // offsets of quotes whose text includes a line that looks like another entry
}

// extent is a lower bound for the size of a tree.
type extent struct{ leaves, nodes int }

func (e extent) exceeds(leavesMax int) bool { return e.leaves > leavesMax || e.nodes > workMax }

func errTooManyValues(text string, offset int) error {
	return errorAtOffset(text, offset, "%s", tooManyValues)
}

var tooManyValues = fmt.Sprintf("the file has more than %d keys or %d names and values, the limits: split it", KeysMax, workMax)

// recordFieldsMax is the most values that an export, etcdctl or Consul lists for one key.
const recordFieldsMax = 6

// scanOutline returns an error as soon as the text is certain to exceed the limits, and for a byte-order mark that
// would become part of a name.
func scanOutline(text string) (*outline, error) {
	leavesMax := KeysMax
	if strings.Contains(text, exportMark) || strings.Contains(text, "kvs") || strings.Contains(text, "flags") {
		leavesMax = recordFieldsMax * (KeysMax + 2) // the header has values too
	}
	o := &outline{text: text, parent: -1, extent: extent{leaves: 1}}
	o.blankLine(len(text))
	for name := -1; o.pos < len(text); {
		if strings.HasPrefix(text[o.pos:], byteOrderMark) && o.startsLine(o.pos) {
			return nil, errorAtOffset(text, o.pos, "%s", innerByteOrderMark)
		}
		name = o.token(name)
		if o.exceeds(leavesMax) {
			return nil, errTooManyValues(text, o.pos)
		}
	}
	return o, nil
}

// token scans one token. Its argument and result are the offset at which the current name would start, or -1.
func (o *outline) token(name int) int {
	start, c := o.pos, o.text[o.pos]
	switch {
	case c == ' ' || c == '\t':
		o.pos++
		return name
	case c == '\n':
		o.nextLine(len(o.text))
		return -1
	case c == '#':
		o.comment()
		return -1
	case o.pos == o.lineStart && o.atMarker(o.pos):
		o.pos, o.flow, o.parent, o.afterName = o.pos+3, 0, -1, false
		return -1
	}
	if name < 0 {
		name = start
	}
	if o.comma && c != ']' && c != '}' {
		o.leaves++
	}
	wantName := o.wantName
	o.comma, o.wantName = false, false
	o.trackName(c, wantName)
	switch {
	case strings.IndexByte("[{,}]", c) >= 0:
		o.punctuation(c)
	case o.flow > 0 && (c == ':' || c == '?'):
		o.pos++
	case c == ':' && o.blankAt(o.pos+1):
		return o.entry(name, true)
	case (c == '-' || c == '?') && o.blankAt(o.pos+1):
		return o.entry(start, false)
	case c == '"' || c == '\'':
		o.quoted(c)
	case c == '&' || c == '*' || c == '!':
		o.property(c)
	case o.flow == 0 && (c == '|' || c == '>'):
		o.block()
		return -1 // the scalar has ended with its last line
	default:
		o.plain(wantName || o.flow == 0 && o.startsLine(start))
	}
	return name
}

// trackName finds the names in braces that have no colon, as in {n: 1,000}. c is the first byte of a token.
func (o *outline) trackName(c byte, wantName bool) {
	switch c {
	case ',', '}':
		if o.openName > 0 {
			o.bare = append(o.bare, o.openName)
		}
		o.openName = 0
	case '{':
		o.openName, o.inSet = 0, strings.HasSuffix(strings.TrimRight(o.text[:o.pos], " \t\n"), "!!set")
	case ':', '?', '[':
		o.openName = 0
	default:
		if wantName && !o.inSet {
			o.openName = o.pos
		}
	}
}

// hashItem matches a comment that looks like an item in brackets.
var hashItem = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^#[^\s,]+,`) })

func (o *outline) comment() {
	before := strings.TrimRight(o.text[o.lineStart:o.pos], " \t")
	switch {
	case before == "" || o.blankAt(o.pos+1):
	case strings.HasSuffix(before, ":") || strings.HasSuffix(before, "-"):
		o.hashes = append(o.hashes, o.pos)
	case !o.blankAt(o.pos - 1), o.flow > 0 && hashItem().MatchString(o.text[o.pos:o.lineEnd(o.pos)]):
		o.dropped = append(o.dropped, o.pos)
	}
	o.pos = o.lineEnd(o.pos)
}

func (o *outline) punctuation(c byte) {
	o.pos++
	switch c {
	case '[':
		o.flow, o.nodes, o.braces = o.flow+1, o.nodes+1, o.braces<<1
	case '{':
		o.flow, o.nodes, o.braces, o.wantName = o.flow+1, o.nodes+1, o.braces<<1|1, true
	case ',':
		o.comma, o.wantName = true, o.braces&1 == 1
	default:
		o.flow, o.braces = max(o.flow-1, 0), o.braces>>1
	}
}

// entry counts a name or a list item outside brackets. Each entry but the first of its collection adds a leaf.
func (o *outline) entry(start int, isName bool) int {
	column := start - o.lineStart
	explicit := isName && start == o.pos // the colon after "? name"
	if !explicit && (column < o.parent || column == o.parent && (isName || !o.afterName)) {
		o.leaves++
	}
	o.pos, o.parent, o.afterName = o.pos+1, column, isName
	return -1
}

func (o *outline) blankAt(i int) bool {
	return i >= len(o.text) || o.text[i] == ' ' || o.text[i] == '\t' || o.text[i] == '\n'
}

// atMarker reports whether the line at i starts or ends a document.
func (o *outline) atMarker(i int) bool {
	return (strings.HasPrefix(o.text[i:], "---") || strings.HasPrefix(o.text[i:], "...")) && o.blankAt(i+3)
}

func (o *outline) lineEnd(i int) int {
	if n := strings.IndexByte(o.text[i:], '\n'); n >= 0 {
		return i + n
	}
	return len(o.text)
}

// nextLine steps over a line end.
func (o *outline) nextLine(indentMax int) {
	o.pos++
	o.lineStart = o.pos
	o.blankLine(indentMax)
}

// blankLine cuts the tabs of a line that is blank or a comment, unless the line is indented by more than indentMax.
func (o *outline) blankLine(indentMax int) {
	indent, rest := o.indentation(o.pos)
	if tab := o.pos + indent; tab < rest && indent <= indentMax && (o.blankAt(rest) || o.text[rest] == '#') {
		o.cuts = append(o.cuts, [2]int{tab, rest})
	}
}

// indentation returns the spaces that begin the line at i, and the offset after all of its leading spaces and tabs.
func (o *outline) indentation(i int) (spaces, rest int) {
	return len(o.text) - i - len(strings.TrimLeft(o.text[i:], " ")), len(o.text) - len(strings.TrimLeft(o.text[i:], " \t"))
}

// continues reports whether the line after pos belongs to the current scalar, and returns the offset of its text.
func (o *outline) continues() (rest int, ok bool) {
	if o.pos >= len(o.text) {
		return 0, false
	}
	indent, rest := o.indentation(o.pos + 1)
	return rest, o.blankAt(rest) || (indent > o.parent || o.flow > 0) && !o.atMarker(o.pos+1)
}

// quoted scans a string. In double quotes, it cuts the backslash of \/, which the parser doesn't know.
func (o *outline) quoted(quote byte) {
	o.nodes++
	start, swallows := o.pos, false
	for o.pos++; o.pos < len(o.text) && o.text[o.pos] != quote; o.pos++ {
		if quote == '"' && o.text[o.pos] == '\\' && o.pos+1 < len(o.text) {
			if o.pos++; o.text[o.pos] == '/' {
				o.cuts = append(o.cuts, [2]int{o.pos - 1, o.pos})
			}
		}
		if o.text[o.pos] == '\n' && !swallows {
			indent, rest := o.indentation(o.pos + 1)
			swallows = indent <= o.entryColumn() && entryStart().MatchString(o.text[rest:min(rest+excerptMax, o.lineEnd(rest))])
		}
	}
	if swallows {
		o.unclosed = append(o.unclosed, start)
	}
	o.pos = min(o.pos+1, len(o.text))
}

// entryColumn returns the column at which a sibling of the current entry would start.
func (o *outline) entryColumn() int {
	if o.flow == 0 {
		return o.parent
	}
	line := o.text[o.lineStart:min(o.lineStart+excerptMax, len(o.text))]
	return max(o.parent, len(line)-len(strings.TrimLeft(line, " ")))
}

// entryStart matches a line that starts with a name or a list item.
var entryStart = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^([\pL\pN_][\pL\pN_./\[\]-]* *:|-)(\s|$)`) })

// property scans an anchor, an alias or a tag.
func (o *outline) property(c byte) {
	for o.pos++; !o.blankAt(o.pos) && (c == '!' || !strings.Contains("?:,]}", o.text[o.pos:o.pos+1])); {
		o.pos++
	}
}

// block scans a literal or folded scalar, in which an indented tab is content.
func (o *outline) block() {
	o.nodes++
	for o.pos = o.lineEnd(o.pos); ; o.pos = o.lineEnd(o.pos) {
		if _, ok := o.continues(); !ok {
			break
		}
		o.nextLine(o.parent)
	}
	if o.pos < len(o.text) {
		o.nextLine(-1) // a comment after a tab may be meant as content here, so it remains an error
	}
}

// words scans the part of an unquoted scalar that is on the current line, and returns it.
func (o *outline) words() string {
	start := o.pos
	for o.pos++; o.pos < len(o.text); o.pos++ {
		c := o.text[o.pos]
		if c == '\n' || c == ':' && o.blankAt(o.pos+1) || c == '#' && o.blankAt(o.pos-1) || o.flow > 0 && strings.IndexByte(",?[]{}", c) >= 0 {
			break
		}
	}
	return strings.TrimRight(o.text[start:o.pos], " \t")
}

// plain scans an unquoted scalar. wantName means that it is in a place where a name is likely.
func (o *outline) plain(wantName bool) {
	o.nodes++
	start := o.pos
	first := o.words()
	switch {
	case !wantName && !strings.HasPrefix(first, "<<:") || strings.HasPrefix(o.text[o.pos:], ":"):
	case lacksSpace(first):
		o.unspaced, o.openName = append(o.unspaced, start), 0
	case resemblesEntry(first):
		o.folded, o.openName = append(o.folded, start), 0
	}
	// After a long name, a formatter has room for only a few words. typedCheck reports joined lines in brackets.
	hasRoom := o.flow == 0 && start-o.lineStart <= shortBytesMax
	unspaced, listed := lacksSpace(first), (wantName || hasRoom) && isShort(first)
	for o.pos < len(o.text) && o.text[o.pos] == '\n' {
		rest, ok := o.continues()
		if !ok || strings.HasPrefix(o.text[rest:], "#") {
			return
		}
		o.nextLine(len(o.text))
		o.pos = rest
		if o.blankAt(rest) {
			continue
		}
		if o.text[rest] == ':' && o.blankAt(rest+1) || o.flow > 0 && strings.IndexByte(",?[]{}", o.text[rest]) >= 0 {
			return
		}
		// Wrapped prose can start a line with such a word too, but has more words.
		switch line := o.words(); {
		case lacksSpace(line) && (unspaced || !strings.Contains(line, " ")):
			o.unspaced = append(o.unspaced, rest)
		case isShort(line) && (listed || resemblesEntry(line)), strings.HasPrefix(line, "- "):
			o.folded = append(o.folded, rest)
		case !wantName:
			listed = false
		}
	}
}

func (o *outline) startsLine(offset int) bool {
	return strings.TrimRight(o.text[o.lineStart:offset], " \t") == ""
}

var (
	unspacedName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^(<<|[$.]?[\pL_][\pL\pN_./-]*) ?(:\S|：)`) })
	// address matches values that formatters move to a line of their own because of their length.
	address = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^([\w.-]+://|[A-Za-z]:[\\/]|(jdbc|r2dbc|arn|urn|classpath|mailto|sha256):)`)
	})
)

// lacksSpace reports whether unquoted text looks like "name: value" without the space, or with a full-width colon.
func lacksSpace(text string) bool {
	return strings.ContainsAny(text, ":：") && unspacedName().MatchString(text) && !address().MatchString(text)
}

var mistypedEntry = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^([\pL_][\pL\pN_./-]* *= *[^= ]|-[^-\d.]|[–—•]|<< *\*)`)
})

// resemblesEntry reports whether unquoted text looks like name=value, or like a list item without its "- ".
func resemblesEntry(text string) bool { return mistypedEntry().MatchString(text) }

const shortBytesMax = 48

// isShort reports whether a line is at most a name and a value, and so not a full line of wrapped prose or base64.
func isShort(line string) bool {
	if len(line) > shortBytesMax {
		return !strings.Contains(line, " ") && strings.ContainsAny(line, ".:") // a host, URL or file name
	}
	return strings.Count(strings.Replace(line, " = ", "=", 1), " ") <= 1
}

// RepairYAML removes the valid constructs that the YAML parser refuses: the backslash of \/, and tabs on blank lines.
// Lines keep their numbers. A text that scanOutline refuses is returned unchanged.
func RepairYAML(text string) string {
	o, err := scanOutline(text)
	if err != nil {
		return text
	}
	return o.repaired()
}

// repaired returns the text without the cuts. Its lines keep their numbers.
func (o *outline) repaired() string {
	var b strings.Builder
	from := 0
	for _, cut := range o.cuts {
		b.WriteString(o.text[from:cut[0]])
		from = cut[1]
	}
	b.WriteString(o.text[from:])
	return b.String()
}
