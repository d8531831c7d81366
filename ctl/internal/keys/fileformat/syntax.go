package fileformat

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/tidwall/jsonc"
	"go.yaml.in/yaml/v3"

	"github.com/holdfast-db/holdfast/internal/base/textfile"
)

// parseDocuments returns the trees of a file's documents, and sets r.Format if the syntax decides it.
func (r *reader) parseDocuments(content []byte, name string) ([]*yaml.Node, error) {
	text, err := decode(content)
	if err != nil {
		return nil, err
	}
	if hasUTF8Tail(content) {
		return nil, &Error{Line: strings.Count(text, "\n") + 1, Cause: "the file starts in UTF-16 but continues in UTF-8, as after appending with >>: save it as UTF-8, and add the last lines again"}
	}
	if named := formatOf(name, text); r.Format == Auto && named != Auto && !isStructured(text) {
		r.Format = named
	}
	if err := checkCharacters(text, r.Format == Properties); err != nil {
		return nil, err
	}
	start := strings.TrimLeft(text, " \t\n")
	switch {
	case start == "":
		return nil, errNoKeys
	case strings.HasPrefix(start, "```"):
		return nil, errorAtOffset(text, len(text)-len(start), "the text is in a Markdown code fence: remove the lines with ```")
	case (r.Format == Properties || r.Format == Env) && strings.Contains(text, byteOrderMark):
		// If the first of two joined files lacks its last line break, the mark is in the middle of a line.
		return nil, errorAtOffset(text, strings.Index(text, byteOrderMark), "%s", innerByteOrderMark)
	case r.Format == Properties:
		return r.parseProperties(text)
	case r.Format == Env:
		return r.parseEnv(text)
	case r.Format == TOML:
		return r.parseTOML(text)
	}
	// Text that starts like JSON must be JSON unless the name says YAML, because YAML would accept many mistakes in
	// JSON and give them another meaning.
	// Spaces replace the comments and trailing commas that .NET accepts, so every line keeps its number.
	plain := jsonc.ToJSONInPlace([]byte(text))
	first := bytes.TrimLeft(plain, " \t\n")
	isJSON := bytes.HasPrefix(first, []byte("{")) || bytes.HasPrefix(first, []byte("["))
	switch strings.ToLower(filepath.Ext(name)) {
	case ".json":
		isJSON = true
	case ".yaml", ".yml":
		isJSON = isJSON && json.Valid(plain)
	default:
		r.guessed = r.Format == Auto
	}
	if !isJSON {
		return r.parseYAML(text)
	}
	root, err := parseJSON(string(plain))
	if fault := (*Error)(nil); r.guessed && tomlHeader().MatchString(start) && errors.As(err, &fault) {
		fault.Cause += "; " + otherFormats
	}
	return []*yaml.Node{root}, err
}

// decode returns a file's text. An error has the line and the column.
func decode(content []byte) (string, error) {
	text, err := textfile.Decode(content)
	if at := (*textfile.Error)(nil); errors.As(err, &at) {
		return "", &Error{Line: at.Line, Column: at.Column, Cause: at.Cause}
	}
	return text, err
}

const (
	otherFormats       = "for name=value, pass --format env, properties or toml"
	byteOrderMark      = "\ufeff"
	innerByteOrderMark = "a byte-order mark is inside the file, as after joining two files: remove it"
)

var (
	tomlHeader  = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^\[+[\w. -]+\]+\n`) })
	exportStart = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^(\s*#.*\n|---\n)*\s*` + exportMark + `:`) })
)

var anyEntry = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\w *[=:]|- \w`) })

// hasUTF8Tail reports whether UTF-16 ends with lines in UTF-8, which would be decoded as Chinese characters. A line of
// settings in UTF-16 always has a zero byte, in its separator or its line break.
func hasUTF8Tail(content []byte) bool {
	zero := bytes.LastIndexByte(content, 0)
	if zero < 1 {
		return false
	}
	tail := content[zero+1:]
	return utf8.Valid(tail) && anyEntry().Match(tail) && (content[zero-1] == '\n' || tail[0] == '\n' && zero%2 == 0 || tail[len(tail)-1] == '\n')
}

// isStructured reports whether text is an export or JSON, which are read as such under any name.
func isStructured(text string) bool {
	return exportStart().MatchString(text) || json.Valid([]byte(text)) && strings.Contains(text, ":")
}

// formatOf returns the format that a file's name implies, or Auto. The last known extension decides, so that
// ".env.local" and "app.properties.bak" are recognized. A name such as "env.example" could also be YAML, so
// its text must begin with an assignment.
func formatOf(name, text string) Format {
	extensions := strings.Split(strings.ToLower(filepath.Base(name)), ".")[1:]
	for _, extension := range slices.Backward(extensions) {
		switch extension {
		case "properties":
			return Properties
		case "toml":
			return TOML
		case "env":
			return Env
		case "json", "yaml", "yml":
			return Auto
		}
	}
	if envInName().MatchString(filepath.Base(name)) && envStart().MatchString(text) {
		return Env
	}
	return Auto
}

var (
	envInName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?i)(^|[._-])(dot)?env($|[._ -])`) })
	envStart  = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^(\s*(#.*|\w+[ \t]*)\n)*\s*(export[ \t]+)?[\pL\pN_.-]+[ \t]*=`)
	})
)

// textNode returns a scalar whose text has no further meaning in YAML.
func textNode(text string, line, column int) *yaml.Node {
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Style: yaml.DoubleQuotedStyle, Value: text, Line: line, Column: column}
}

// locator turns increasing offsets into lines and columns.
type locator struct {
	text                 string
	offset, line, column int // line and column count from 0
}

func (l *locator) at(offset int) (line, column int) {
	for _, r := range l.text[l.offset:offset] {
		l.column++
		if r == '\n' {
			l.line, l.column = l.line+1, 0
		}
	}
	l.offset = offset
	return l.line + 1, l.column + 1
}

// from returns the text from a place that is not before the previous place.
func (l *locator) from(line, column int) string {
	for l.offset < len(l.text) && (l.line+1 < line || l.line+1 == line && l.column+1 < column) {
		_, size := utf8.DecodeRuneInString(l.text[l.offset:])
		l.at(l.offset + size)
	}
	return l.text[l.offset:]
}

func errorAtOffset(text string, offset int, format string, args ...any) error {
	line, column := (&locator{text: text}).at(offset)
	return &Error{line, column, fmt.Sprintf(format, args...)}
}

// checkCharacters refuses control characters, which a parser would report without a place. A properties file can have
// form feeds.
func checkCharacters(text string, properties bool) error {
	for i, r := range text {
		switch {
		case properties && r == '\f':
		case r < ' ' && r != '\n' && r != '\t':
			return errorAtOffset(text, i, `control character %U: remove it, or write \u%04x inside double quotes`, r, r)
		}
	}
	return nil
}
