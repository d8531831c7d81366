package fileformat

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/pelletier/go-toml/v2"
	"go.yaml.in/yaml/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

// NestedWriter writes keys for an application, with each slash after the prefix as a level of nesting. It reverses the
// flattening of an import. Nothing is written until every key is accepted.
type NestedWriter struct {
	to     io.Writer
	format Format
	prefix string
	root   *branch
	flat   *SettingsWriter // for Env and Properties, whose names are all children of root
	keys   int
	bytes  int // of the names and values
}

// branch is a value if it has no children.
type branch struct {
	key      string // the first key at or below the branch
	value    string
	children map[string]*branch
}

// NewNestedWriter starts a file of a prefix. The format is "json", "yaml", Env, Properties or TOML.
func NewNestedWriter(to io.Writer, format Format, prefix string) *NestedWriter {
	w := &NestedWriter{to: to, format: format, prefix: prefix, root: &branch{children: map[string]*branch{}}}
	if format == Env || format == Properties {
		w.flat = NewSettingsWriter(to, format, prefix)
	}
	return w
}

// Add accepts one entry, or returns an UnfitError.
func (w *NestedWriter) Add(e changeset.Entry) error {
	w.keys, w.bytes = w.keys+1, w.bytes+len(e.Key)-len(w.prefix)+len(e.Value)
	path, err := w.path(e)
	if err == nil {
		err = w.root.insert(path, e)
	}
	if err == nil && w.flat != nil {
		if w.format == Properties && e.Value == "[]" { // the text would be a list with one item
			e.Value = ""
			w.flat.losses.add(emptiedList, e.Key)
		}
		err = w.flat.set(path[0], e)
	}
	if err != nil {
		return &UnfitError{Format: w.format, Key: e.Key, Cause: err, Nested: true}
	}
	return nil
}

var (
	envSeparators = strings.NewReplacer("/", "_", ".", "_", "-", "_")
	shellName     = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[A-Za-z_]\w*$`) })
)

// VariableName returns the environment variable for a key without its prefix, in the key's case: db_port for db/port.
func VariableName(name string) (string, error) {
	name = envSeparators.Replace(name)
	if !shellName().MatchString(name) {
		return "", fmt.Errorf("%s is not the name of a variable", shown(name))
	}
	return name, nil
}

// path returns the names that lead to an entry's value in the file.
func (w *NestedWriter) path(e changeset.Entry) ([]string, error) {
	name := e.Key[len(w.prefix):]
	path := strings.Split(name, "/")
	switch {
	case name == "":
		return nil, errNoName
	case path[0] == "":
		return nil, errors.New("the prefix lacks its final slash")
	case slices.Contains(path, ""):
		return nil, errors.New("the name after a slash is empty")
	case !changeset.IsText(name) || !changeset.IsText(e.Value):
		return nil, errBinary
	case !w.Importable():
		return nil, errTooLarge
	case w.format == Properties:
		return []string{strings.Join(path, ".")}, nil
	case w.format == Env:
		variable, err := VariableName(name)
		return []string{strings.ToUpper(variable)}, err
	case len(path) >= depthMax:
		return nil, fmt.Errorf("the nesting would be deeper than %d levels", depthMax)
	}
	return path, nil
}

// insert refuses a name that already has a value, or that would have both a value and children.
func (b *branch) insert(path []string, e changeset.Entry) error {
	for i, name := range path {
		child, last := b.children[name], i == len(path)-1
		switch {
		case child != nil && (last || child.children == nil):
			return fmt.Errorf("it collides with the key %s at the name %s", shown(child.key), shown(strings.Join(path[:i+1], ".")))
		case last:
			child = &branch{key: e.Key, value: e.Value}
		case child == nil:
			child = &branch{key: e.Key, children: map[string]*branch{}}
		}
		b.children[name], b = child, child
	}
	return nil
}

// Finish writes the file.
func (w *NestedWriter) Finish(revision int64) (err error) {
	if w.flat != nil {
		return w.flat.Finish(revision)
	}
	var b bytes.Buffer
	document := w.root.mapping()
	switch w.format {
	case "json":
		e := json.NewEncoder(&b)
		e.SetEscapeHTML(false)
		e.SetIndent("", "  ")
		err = e.Encode(document)
	case "yaml":
		b.WriteString(heading(w.prefix, revision))
		e := yaml.NewEncoder(&b)
		e.SetIndent(2)
		err = errors.Join(e.Encode(document), e.Close())
	default:
		b.WriteString(heading(w.prefix, revision))
		err = toml.NewEncoder(&b).Encode(document)
	}
	if err == nil {
		w.bytes, err = w.to.Write(b.Bytes())
	}
	return err
}

// Importable reports whether the file is within the limits of Parse.
func (w *NestedWriter) Importable() bool { return w.bytes <= BytesMax && w.keys <= KeysMax }

// Losses returns the keys that an application may misread.
func (w *NestedWriter) Losses() Losses {
	if w.flat == nil {
		return nil
	}
	return w.flat.losses
}

func (b *branch) mapping() map[settingName]any {
	m := map[settingName]any{}
	for name, child := range b.children {
		m[settingName(name)] = child.content()
	}
	return m
}

// content returns a string, a list if the children are named 0 to n-1, or a mapping.
func (b *branch) content() any {
	switch {
	case b.value == "[]": // as an import stores an empty list
		return []any{}
	case b.value == "{}":
		return b.mapping()
	case b.children == nil:
		return settingValue(b.value)
	}
	for i := range len(b.children) {
		if b.children[strconv.Itoa(i)] == nil {
			return b.mapping()
		}
	}
	list := make([]any, len(b.children))
	for i := range list {
		list[i] = b.children[strconv.Itoa(i)].content()
	}
	return list
}

// settingName and settingValue are strings for every YAML parser. The versions of YAML disagree on which unquoted
// scalars are numbers, dates and Booleans.
type (
	settingName  string
	settingValue string
)

var (
	yamlWord    = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[A-Za-z][\w.-]*$`) })
	yamlKeyword = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^(?i:y|n|yes|no|on|off|true|false|null|e[-\d]+)$`) })
)

func (n settingName) MarshalYAML() (any, error) {
	if yamlWord().MatchString(string(n)) && !yamlKeyword().MatchString(string(n)) {
		return string(n), nil
	}
	return settingValue(n).MarshalYAML()
}

func (v settingValue) MarshalYAML() (any, error) {
	return &yaml.Node{Kind: yaml.ScalarNode, Style: yaml.DoubleQuotedStyle, Value: string(v)}, nil
}
