package fileformat

import (
	"encoding/json"
	"errors"
	"regexp"
	"strings"
	"sync"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// jsonParser builds the node tree of valid JSON.
type jsonParser struct {
	locator
	tokens *json.Decoder
}

func parseJSON(text string) (*yaml.Node, error) {
	var syntax *json.SyntaxError
	if err := json.Unmarshal([]byte(text), new(json.RawMessage)); errors.As(err, &syntax) {
		return nil, explainJSON(text, syntax)
	}
	if _, err := scanOutline(text); err != nil {
		return nil, err
	}
	p := &jsonParser{locator: locator{text: text}, tokens: json.NewDecoder(strings.NewReader(text))}
	p.tokens.UseNumber()
	return p.value(0)
}

func explainJSON(text string, syntax *json.SyntaxError) error {
	offset := max(int(syntax.Offset)-1, 0)
	for offset > 0 && !utf8.RuneStart(text[offset]) { // the offset is that of a character's last byte
		offset--
	}
	r, _ := utf8.DecodeRuneInString(text[offset:])
	switch cause := syntax.Error(); {
	case strings.Contains(cause, "max depth"):
		return errorAtOffset(text, offset, "%s", tooDeep)
	case strings.Contains(cause, "unexpected end"):
		return errorAtOffset(text, offset, "invalid JSON: the file ends too early; check that it is complete")
	case r == '/' || r == '#':
		return errorAtOffset(text, offset, "invalid JSON: %q starts no complete comment; write // before a comment, or /* and */ around it", r)
	case r >= utf8.RuneSelf: // the library names only the first byte
		return errorAtOffset(text, offset, "invalid JSON: unexpected character %q (%U); use plain quotes and spaces", r, r)
	default:
		return errorAtOffset(text, offset, "invalid JSON: %s", cause)
	}
}

func (p *jsonParser) value(depth int) (*yaml.Node, error) {
	start := len(p.text) - len(strings.TrimLeft(p.text[p.tokens.InputOffset():], " \t\n,:"))
	n := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Style: yaml.DoubleQuotedStyle}
	n.Line, n.Column = p.at(start)
	token, err := p.tokens.Token()
	if err != nil {
		return nil, errorAt(n, "invalid JSON: %v", err)
	}
	n.Value = p.text[start:p.tokens.InputOffset()] // numbers stay as typed
	switch token := token.(type) {
	case nil:
		n.Tag = "!!null"
	case string:
		if strings.ContainsRune(token, utf8.RuneError) && hasLoneSurrogate(n.Value) {
			return nil, errorAt(n, `the string has half of a surrogate pair, which is not a character: correct the \u escape`)
		}
		n.Value = token
	case json.Delim:
		n.Kind, n.Tag, n.Value = yaml.MappingNode, "!!map", ""
		if token == '[' {
			n.Kind, n.Tag = yaml.SequenceNode, "!!seq"
		}
		return n, p.children(n, depth+1)
	}
	return n, nil
}

func (p *jsonParser) children(n *yaml.Node, depth int) error {
	if depth > depthMax {
		return errorAt(n, "%s", tooDeep)
	}
	for p.tokens.More() {
		item, err := p.value(depth)
		if err != nil {
			return err
		}
		n.Content = append(n.Content, item)
	}
	_, err := p.tokens.Token() // the closing bracket
	return err
}

// jsonEscape matches a surrogate pair, a lone surrogate as its group, or any other escape.
var jsonEscape = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`\\u[dD][89abAB]..\\u[dD][c-fC-F]..|(\\u[dD][89a-fA-F]..)|\\.`)
})

// hasLoneSurrogate reports whether a JSON string or a property has an escape that its library replaces with U+FFFD.
func hasLoneSurrogate(literal string) bool {
	for _, m := range jsonEscape().FindAllStringSubmatchIndex(literal, -1) {
		if m[2] >= 0 {
			return true
		}
	}
	return false
}
