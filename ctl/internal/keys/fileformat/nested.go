package fileformat

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

// workMax bounds the nodes that are visited. Merges can multiply the work without defining any key.
const workMax = 16 * KeysMax

var tooDeep = fmt.Sprintf("the nesting is deeper than %d levels, the limit: flatten it, or remove an alias that refers to itself", depthMax)

var scalarTags = []string{"!!str", "!!int", "!!float", "!!bool", "!!null", "!!timestamp", "!!binary", "!!merge", "!!value"}

// resolve follows an alias, and refuses a tag whose meaning only another program knows.
func resolve(n *yaml.Node) (*yaml.Node, error) {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	// A tag like !!com.example.Config names a class. On a list or mapping, it can be ignored without losing any text.
	class := n.Kind != yaml.ScalarNode && strings.HasPrefix(n.Tag, "!!")
	if n.Style&yaml.TaggedStyle != 0 && !class && !slices.Contains(scalarTags, n.Tag) {
		return nil, errorAt(n, "unknown YAML tag %s: quote the value to store it as text", shown(n.Tag))
	}
	return n, nil
}

// scalar returns a scalar as typed, or the bytes of a !!binary scalar.
func scalar(n *yaml.Node) (string, error) {
	n, err := resolve(n)
	switch {
	case err != nil:
		return "", err
	case n.Kind != yaml.ScalarNode:
		return "", errorAt(n, "found a list or mapping in place of text: put the text in quotes")
	case n.Style == 0 && misplacedSpace().MatchString(n.Value):
		return "", errorAt(n, "%s", noBreakSpace)
	case n.Tag == "!!binary":
		return decodeBase64(n, strings.Join(strings.Fields(n.Value), ""))
	}
	return n.Value, nil
}

func decodeBase64(at *yaml.Node, text string) (string, error) {
	b, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return "", errorAt(at, "%s is not valid base64: encode it, with padding", shown(text))
	}
	return string(b), nil
}

// field is a member of a mapping.
type field struct {
	name      string
	at, value *yaml.Node
}

// spend counts work against workMax.
func (r *reader) spend(at *yaml.Node, work, depth int) error {
	if r.work += work; r.work > workMax {
		return errorAt(at, "the file expands to more than %d names and values: split it, or use fewer aliases", workMax)
	}
	if depth > depthMax {
		return errorAt(at, "%s", tooDeep)
	}
	return nil
}

// fields returns the members of a mapping, followed by those that its merge key (<<) adds.
func (r *reader) fields(n *yaml.Node, depth int) (list []field, err error) {
	if n, err = resolve(n); err != nil {
		return nil, err
	}
	if n.Kind != yaml.MappingNode {
		return nil, errorAt(n, "%s", notMapping(n))
	}
	if err := r.spend(n, 1+len(n.Content), depth); err != nil {
		return nil, err
	}
	var merged []*yaml.Node
	seen := map[string]*yaml.Node{}
	for i := 0; i < len(n.Content); i += 2 {
		f := field{at: n.Content[i], value: n.Content[i+1]}
		if f.name, err = scalar(f.at); err != nil {
			return nil, err
		}
		if first := seen[f.name]; first != nil {
			return nil, duplicate(f.at, first, f.name)
		}
		r.work += len(f.name) / 64 // hashing a long name is work too
		seen[f.name] = f.at
		switch {
		case f.at.Tag != "!!merge":
			list = append(list, f)
		case f.value.Kind == yaml.SequenceNode:
			merged = f.value.Content
		default:
			merged = []*yaml.Node{f.value}
		}
	}
	for _, source := range merged {
		more, err := r.fields(source, depth+1)
		if err != nil {
			return nil, err
		}
		for _, f := range more {
			r.work += 1 + len(f.name)/64
			if seen[f.name] == nil {
				seen[f.name], list = f.at, append(list, f)
			}
		}
	}
	return list, nil
}

// notMapping explains a node that is in the place of a mapping.
func notMapping(n *yaml.Node) string {
	const cause = "expected a mapping of names to values, as in name: value"
	switch {
	case n.Style == 0 && lacksSpace(n.Value):
		return cause + "; " + addSpace
	case strings.Contains(n.Value, "="):
		return cause + "; " + otherFormats
	}
	return cause
}

// nested reads a document in which each scalar is a key, named by its path.
func (r *reader) nested(root *yaml.Node) error {
	list, err := r.fields(root, 1)
	if err != nil {
		return err
	}
	for _, f := range list {
		if f.at.Style == 0 && r.guessed && strings.Contains(f.name, "=") {
			r.warn(f.at, false, "the file is read as YAML, so %s is a name; %s", shown(f.name), otherFormats)
		}
	}
	return r.flattenAll(nil, list, 1)
}

func (r *reader) flattenAll(path []string, list []field, depth int) error {
	for _, f := range list {
		if err := r.flatten(append(path, f.name), f, depth+1); err != nil {
			return err
		}
	}
	return nil
}

// flatten adds the keys of one field. List items are named by their index. An empty list or mapping is stored as
// typed, so that its name is not lost.
func (r *reader) flatten(path []string, f field, depth int) error {
	n, err := resolve(f.value)
	if err != nil {
		return err
	}
	var list []field
	var value string
	switch n.Kind {
	case yaml.MappingNode:
		value = "{}"
		list, err = r.fields(n, depth)
	case yaml.SequenceNode:
		value, err = "[]", r.spend(n, len(n.Content), depth)
		for i, item := range n.Content {
			list = append(list, field{strconv.Itoa(i), item, item})
		}
	default:
		value, err = scalar(n)
	}
	if err != nil {
		return err
	}
	r.checkLosses(path, n, list)
	if len(list) > 0 {
		return r.flattenAll(path, list, depth)
	}
	key := strings.Join(path, r.separator)
	if n == f.value && n.Style == yaml.DoubleQuotedStyle {
		r.checkPath(f.at, key, value)
	}
	r.checkEmpty(f, key)
	return r.add(f.at, changeset.Entry{Key: key, Value: value})
}

// checkLosses records the properties of the node at a path that keys can't express. list has the node's children.
func (r *reader) checkLosses(path []string, n *yaml.Node, list []field) {
	lose := func(loss Loss) {
		key := strings.Join(path, r.separator)
		r.work += len(key) / 64 // bounds the memory for long paths
		r.Losses.add(loss, key)
	}
	if name := path[len(path)-1]; strings.Contains(name, "/") || r.separator != "" && strings.Contains(name, r.separator) {
		lose(lostName)
	}
	notIndex := func(f field) bool {
		i, err := strconv.Atoi(f.name)
		return err != nil || i < 0 || i >= len(list) || strconv.Itoa(i) != f.name
	}
	switch {
	case n.Tag == "!!null":
		lose(lostNull)
	case (n.Style == 0 || n.Tag == "!!int" || n.Tag == "!!float") && specialNumber().MatchString(n.Value):
		lose(lostNumber)
	case n.Kind == yaml.ScalarNode && isEmptyCollection(n.Value):
		lose(lostString)
	case n.Kind == yaml.MappingNode && len(list) > 0 && !slices.ContainsFunc(list, notIndex):
		lose(lostMapping)
	}
}

const emptiedByComment = "the value of %s is empty, because # starts a comment: quote the value to store it as text"

// checkEmpty warns of an empty value whose text YAML has taken for an anchor or a comment.
func (r *reader) checkEmpty(f field, key string) {
	switch n := f.value; {
	case n.Kind != yaml.ScalarNode || n.Value != "" || n.Style != 0:
	case r.hashLines[f.at.Line]:
		r.warn(f.at, false, emptiedByComment, shown(key))
	case n.Anchor != "":
		r.warn(n, false, "the value of %s is empty, because & starts an anchor: quote the value to store it as text", shown(key))
	}
}
