package fileformat

import (
	"bytes"
	"errors"
	"regexp"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/pelletier/go-toml/v2"
	"github.com/pelletier/go-toml/v2/unstable"
	"go.yaml.in/yaml/v3"
)

// tomlParser builds the node tree from the library's syntax tree, in which numbers and dates are as typed. The
// library's decoder would normalize them, and its search for duplicates takes quadratic time.
type tomlParser struct {
	locator
	reader  *reader
	syntax  unstable.Parser
	members map[tomlName]*tomlMember
	leaves  int // members and tables of an array that are not the first of their parent
}

type tomlName struct {
	table *yaml.Node
	name  string
}

// tomlMember is a member of a table. How it was defined decides how it can be extended.
type tomlMember struct {
	at, value *yaml.Node
	origin    tomlOrigin
}

type tomlOrigin int

const (
	byValue       tomlOrigin = iota // name = value, which is complete
	byDottedKey                     // name.x = value
	byHeader                        // [name]
	byInnerHeader                   // [name.x]
	byArrayHeader                   // [[name]]
)

// CheckTOML returns the first fault in a TOML document, or nil.
func CheckTOML(content []byte) error {
	text, err := decode(content)
	if err == nil {
		_, err = new(reader).parseTOML(text)
	}
	return err
}

func (r *reader) parseTOML(text string) ([]*yaml.Node, error) {
	if err := measureTOML(text); err != nil {
		return nil, err
	}
	p := &tomlParser{locator: locator{text: text}, reader: r, members: map[tomlName]*tomlMember{}}
	p.syntax.Reset([]byte(text))
	root := &yaml.Node{Kind: yaml.MappingNode, Line: 1}
	for table := root; p.syntax.NextExpression(); {
		var err error
		switch e := p.syntax.Expression(); e.Kind {
		case unstable.KeyValue:
			err = p.keyValue(table, e, 1)
		case unstable.Table:
			table, err = p.define(root, e, byInnerHeader, byHeader)
		case unstable.ArrayTable:
			table, err = p.define(root, e, byInnerHeader, byArrayHeader)
		}
		if err == nil && p.leaves > KeysMax { // measureTOML doesn't count empty tables
			err = errorAt(table, "%s", tooManyValues)
		}
		if err != nil {
			return nil, err
		}
	}
	if fault := (*unstable.ParserError)(nil); errors.As(p.syntax.Error(), &fault) {
		return nil, p.explain(fault)
	}
	return []*yaml.Node{root}, p.syntax.Error()
}

func (p *tomlParser) explain(fault *unstable.ParserError) error {
	offset := len(p.text)
	if len(fault.Highlight) > 0 {
		offset = int(p.syntax.Range(fault.Highlight).Offset)
	}
	if r, size := utf8.DecodeRuneInString(p.text[offset:]); size > 1 { // the library names only the first byte
		return errorAtOffset(p.text, offset, "invalid TOML: unexpected character %q (%U); use plain quotes and spaces, and quote other text", r, r)
	}
	return errorAtOffset(p.text, offset, "invalid TOML: %s", shown(fault.Message))
}

// define follows the dotted name of e from a table, and returns the node for its last part. Missing tables on the way
// get the origin inner.
func (p *tomlParser) define(table *yaml.Node, e *unstable.Node, inner, last tomlOrigin) (*yaml.Node, error) {
	for parts, depth := e.Key(), 1; parts.Next(); depth++ {
		line, column := p.at(int(parts.Node().Raw.Offset))
		at, origin := textNode(string(parts.Node().Data), line, column), inner
		if parts.IsLast() {
			origin = last
		}
		m := p.members[tomlName{table, at.Value}]
		switch {
		case depth > depthMax:
			return nil, errorAt(at, "%s", tooDeep)
		case m == nil:
			m = &tomlMember{at, &yaml.Node{Kind: yaml.MappingNode, Line: line, Column: column}, origin}
			p.members[tomlName{table, at.Value}] = m
			p.append(table, at, m.value)
		case !m.extend(origin):
			return nil, duplicate(at, m.at, at.Value)
		}
		table = m.value
		if origin == byArrayHeader {
			table.Kind = yaml.SequenceNode
			p.append(table, &yaml.Node{Kind: yaml.MappingNode, Line: line, Column: column})
		}
		if m.origin == byArrayHeader {
			table = table.Content[len(table.Content)-1]
		}
	}
	return table, nil
}

func (p *tomlParser) append(parent *yaml.Node, children ...*yaml.Node) {
	p.leaves += min(len(parent.Content), 1)
	parent.Content = append(parent.Content, children...)
}

// extend reports whether TOML allows another mention of the member.
func (m *tomlMember) extend(origin tomlOrigin) bool {
	switch origin {
	case byInnerHeader:
		return m.origin != byValue
	case byHeader:
		first := m.origin == byInnerHeader
		m.origin = byHeader
		return first
	}
	return origin == m.origin && origin != byValue
}

func (p *tomlParser) keyValue(table *yaml.Node, e *unstable.Node, depth int) error {
	n, err := p.define(table, e, byDottedKey, byValue)
	if err != nil {
		return err
	}
	return p.value(n, e.Value(), depth)
}

// value fills n, which is an empty mapping with a position.
func (p *tomlParser) value(n *yaml.Node, v *unstable.Node, depth int) (err error) {
	if depth > depthMax {
		return errorAt(n, "%s", tooDeep)
	}
	switch v.Kind {
	case unstable.InlineTable:
		for members := v.Children(); err == nil && members.Next(); {
			err = p.keyValue(n, members.Node(), depth+1)
		}
	case unstable.Array:
		n.Kind = yaml.SequenceNode
		for items := v.Children(); err == nil && items.Next(); {
			item := &yaml.Node{Kind: yaml.MappingNode, Line: n.Line, Column: n.Column}
			n.Content, err = append(n.Content, item), p.value(item, items.Node(), depth+1)
		}
	default:
		*n = *textNode(string(v.Data), n.Line, n.Column)
		if v.Kind != unstable.String && toml.Unmarshal([]byte("v="+n.Value), new(struct{ V any })) != nil {
			return errorAtOffset(p.text, int(v.Raw.Offset), "invalid TOML: %s is not a valid number or date; correct it, or put it in quotes", shown(n.Value))
		}
		switch v.Kind {
		case unstable.Integer:
			n.Tag = "!!int"
		case unstable.Float:
			n.Tag = "!!float"
		case unstable.String:
			source := p.syntax.Raw(v.Raw)
			if source[0] == '\'' { // a literal string has no escapes
				n.Style = yaml.SingleQuotedStyle
			}
			p.checkClosingQuotes(n, source)
		}
	}
	return err
}

// tomlReopened matches the end of a multi-line string whose closing quotes look like the start of another value.
var tomlReopened = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\n[ \t]*([\w.-]+)[ \t]*=[ \t]+(?:"""|''')$`) })

// checkClosingQuotes warns of a multi-line string that ends later than its author probably intended.
func (p *tomlParser) checkClosingQuotes(at *yaml.Node, source []byte) {
	if m := tomlReopened().FindSubmatch(source[max(0, bytes.LastIndexByte(source, '\n')):]); m != nil {
		p.reader.warn(at, true, `the string includes the line that assigns %s: add the closing quotes, or write the last line break as \n inside double quotes`, shown(string(m[1])))
	}
}

// measureTOML returns an error as soon as the text is certain to exceed the limits, before any tree is built.
func measureTOML(text string) error {
	var size extent
	var last byte // of the tokens before
	for i, depth := 0, 0; i < len(text); i++ {
		c := text[i]
		switch c {
		case ' ', '\t', '\n':
			continue
		case '#':
			comment, _, _ := strings.Cut(text[i:], "\n")
			i += len(comment)
			continue
		case '[', '{':
			depth, size.nodes = depth+1, size.nodes+1
		case ']', '}':
			depth--
		case '.':
			size.nodes += 2
		}
		if c == '=' && depth == 0 || last == ',' && c != ']' && c != '}' {
			size.leaves++
		}
		if size.exceeds(KeysMax) {
			return errTooManyValues(text, i)
		}
		last = c
		if c == '"' || c == '\'' {
			i += tomlStringLength(text[i:]) - 1
		}
	}
	return nil
}

// tomlStringLength returns the length of the string literal at the start of text.
func tomlStringLength(text string) int {
	quote := text[:1]
	if strings.HasPrefix(text, quote+quote+quote) {
		quote = text[:3]
	}
	for i := len(quote); i < len(text); i++ {
		if text[i] == '\\' && quote[0] == '"' {
			i++
		} else if strings.HasPrefix(text[i:], quote) {
			return len(text) - len(strings.TrimLeft(text[i:], quote[:1])) // a string can end with up to five quotes
		}
	}
	return len(text)
}
