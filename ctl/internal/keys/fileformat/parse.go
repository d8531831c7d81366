package fileformat

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

// The limits of an import. They apply to the file, and again after aliases and nested names are expanded.
const (
	BytesMax     = 32 << 20
	KeysMax      = 250_000
	depthMax     = 64
	documentsMax = 10_000
)

// Format is the structure of a file. Export, Nested, Etcdctl and Consul can be JSON or YAML.
type Format string

// The formats that Parse reads.
const (
	Auto    Format = "auto"
	Export  Format = "export"
	Nested  Format = "nested"
	Etcdctl Format = "etcdctl"
	Consul  Format = "consul"

	Properties Format = "properties"
	Env        Format = "env"
	TOML       Format = "toml"
)

// Formats lists the values of Options.Format.
var Formats = []Format{Auto, Export, Nested, Etcdctl, Consul, Properties, Env, TOML}

// Options control Parse.
type Options struct {
	Name      string // of the file; its extension can select the syntax
	Format    Format // Auto, or empty, recognizes the format by the name and the fields
	Separator string // joins nested names
	Document  int    // the document to read, from 1; with 0, the file must have only one
}

// File is the content of a parsed file.
type File struct {
	Format   Format
	Prefix   string            // of an export
	Entries  []changeset.Entry // with distinct keys, in the file's order; only Key, Value and Lease are set
	Lines    []int             // the line of each entry
	Bare     []BareName        // of a .env file; no entry has one of their keys
	Partial  bool              // etcdctl's --limit cut the list short
	Flagged  int               // Consul entries with flags, which etcd's API can't store
	Warnings []Warning         // in the order of their lines
	Losses   Losses            // with the keys as the file names them
}

// BareName is a name without a value. An import neither writes nor deletes its key.
type BareName struct {
	Key  string
	Line int
}

// Warning is a place that is valid, but probably doesn't mean what its author intended.
type Warning struct {
	Line, Column int
	Cause        string
	LosesKeys    bool // the file probably lacks keys that its author intended
	Harmless     bool // the format defines the result, and authors rely on it
}

func (w Warning) String() string { return place(w.Line, w.Column) + ": " + w.Cause }

// Error is a fault at a place in the file.
type Error struct {
	Line, Column int // from 1; Column is 0 if it is unknown
	Cause        string
}

func (e *Error) Error() string { return place(e.Line, e.Column) + ": " + e.Cause }

func place(line, column int) string {
	if column == 0 {
		return fmt.Sprintf("line %d", line)
	}
	return fmt.Sprintf("line %d, column %d", line, column)
}

func errorAt(n *yaml.Node, format string, args ...any) error {
	return &Error{n.Line, n.Column, fmt.Sprintf(format, args...)}
}

// shown returns text from the file for a message.
func shown(s string) string {
	const most = 200
	if len(s) > most {
		return changeset.Text(s[:most]) + "..."
	}
	return changeset.Text(s)
}

// reader collects the entries of a tree.
type reader struct {
	File
	separator string
	yamlText  string                // the parsed text, if it is YAML
	guessed   bool                  // neither the name nor the options state the syntax
	defined   map[string]*yaml.Node // where each key is defined
	hashLines map[int]bool          // the lines of YAML with text like #fff in the place of a value
	bytes     int                   // of the keys and values
	work      int                   // fields and list items visited
}

// Parse reads a whole file, or returns its first fault.
func Parse(content []byte, o Options) (*File, error) {
	if len(content) > BytesMax {
		return nil, fmt.Errorf("the file exceeds the limit of %d MiB: split it by prefix", BytesMax>>20)
	}
	r := &reader{File: File{Format: cmp.Or(o.Format, Auto), Losses: Losses{}}, separator: o.Separator, defined: map[string]*yaml.Node{}}
	documents, err := r.parseDocuments(content, o.Name)
	if err != nil {
		return nil, err
	}
	root, err := r.choose(documents, o.Document)
	if err != nil {
		return nil, err
	}
	if r.Format == Auto {
		if r.Format = recognize(root); r.Format == Nested && isHeadlessExport(root) {
			return nil, errHeadlessExport
		}
	}
	switch r.Format {
	case Export:
		err = r.export(root)
	case Etcdctl:
		err = r.etcdctl(root)
	case Consul:
		err = r.consul(root)
	case Properties, Env:
		err = r.flat(root)
	default:
		err = r.nested(root)
	}
	if err != nil {
		return nil, err
	}
	if len(r.Entries) == 0 && len(r.Bare) > 0 {
		return nil, &Error{Line: r.Bare[0].Line, Cause: "the file has only names, and no value is taken from the environment: write NAME=value"}
	}
	if len(r.Entries) == 0 && r.Format != Export {
		return nil, errNoKeys
	}
	if r.Format == Nested && r.yamlText != "" {
		r.checkTyped(root)
	}
	for _, e := range r.Entries {
		r.Lines = append(r.Lines, r.defined[e.Key].Line)
	}
	slices.SortStableFunc(r.Warnings, func(a, b Warning) int { return a.Line - b.Line })
	return &r.File, nil
}

// Whole returns a file that sets one key to the exact content.
func Whole(content []byte, key string) (*File, error) {
	switch {
	case len(content) > BytesMax:
		return nil, fmt.Errorf("the file exceeds the limit of %d MiB: split it", BytesMax>>20)
	case len(content) == 0:
		return nil, errors.New("the file is empty: check the command that wrote it")
	}
	return &File{Entries: []changeset.Entry{{Key: key, Value: string(content)}}}, nil
}

func (r *reader) warn(at *yaml.Node, losesKeys bool, format string, args ...any) {
	r.Warnings = append(r.Warnings, Warning{Line: at.Line, Column: at.Column, Cause: fmt.Sprintf(format, args...), LosesKeys: losesKeys})
}

// note adds a harmless warning.
func (r *reader) note(at *yaml.Node, format string, args ...any) {
	r.Warnings = append(r.Warnings, Warning{Line: at.Line, Column: at.Column, Cause: fmt.Sprintf(format, args...), Harmless: true})
}

// flat reads a mapping of names to text. The last of two values for a name applies, as in Java and in a shell.
func (r *reader) flat(root *yaml.Node) error {
	index := map[string]int{}
	for pair := range slices.Chunk(root.Content, 2) {
		at, e := pair[0], changeset.Entry{Key: pair[0].Value, Value: pair[1].Value}
		if isEmptyCollection(e.Value) {
			r.Losses.add(lostString, e.Key)
		}
		i, repeated := index[e.Key]
		if !repeated {
			index[e.Key] = len(r.Entries)
			if err := r.add(at, e); err != nil {
				return err
			}
		} else if r.Entries[i] != e {
			r.note(at, "this value of %s replaces the value at line %d: remove one of them", shown(e.Key), r.defined[e.Key].Line)
			r.Entries[i], r.defined[e.Key] = e, at
		}
	}
	r.checkBareNames()
	return nil
}

var errNoKeys = errors.New("the file has no keys: check the command that wrote it")

func recognize(root *yaml.Node) Format {
	switch {
	case root.Kind == yaml.SequenceNode:
		return Consul
	case child(root, exportMark) != nil:
		return Export
	case isEtcdctl(root):
		return Etcdctl
	}
	return Nested
}

// isEtcdctl reports whether root has etcd's response header. Settings can have a section named header too, so a part of
// that header counts only beside a list of etcd's keys.
func isEtcdctl(root *yaml.Node) bool {
	header, kvs := child(root, "header"), child(root, "kvs")
	if header == nil {
		return false
	}
	has := func(name string) bool { return child(header, name) != nil }
	if kvs != nil && kvs.Kind == yaml.SequenceNode && (len(kvs.Content) == 0 || child(kvs.Content[0], "key") != nil) {
		return has("cluster_id") || has("revision")
	}
	return has("cluster_id") && has("member_id") && has("raft_term")
}

// child returns the value of a mapping's field, or nil.
func child(n *yaml.Node, name string) *yaml.Node {
	for i := 0; n.Kind == yaml.MappingNode && i < len(n.Content); i += 2 {
		if n.Content[i].Value == name {
			return n.Content[i+1]
		}
	}
	return nil
}

// add records an entry that is defined at a node.
func (r *reader) add(at *yaml.Node, e changeset.Entry) error {
	r.bytes += len(e.Key) + len(e.Value)
	switch first := r.defined[e.Key]; {
	case e.Key == "":
		return errorAt(at, "the key is empty: give it a name")
	case first != nil:
		return duplicate(at, first, e.Key)
	case len(r.Entries) == KeysMax:
		return errorAt(at, "the file defines more than %d keys, the limit: split it, or use fewer aliases", KeysMax)
	case r.bytes > BytesMax:
		return errorAt(at, "the keys and values expand to more than %d MiB, the limit: split the file, or use fewer aliases", BytesMax>>20)
	}
	r.defined[e.Key], r.Entries = at, append(r.Entries, e)
	return nil
}

func duplicate(at, first *yaml.Node, name string) error {
	return errorAt(at, "duplicate key %s, first defined at %s: remove one of them", shown(name), place(first.Line, first.Column))
}

// Move replaces the prefix from by the prefix to in every key.
func (f *File) Move(from, to string) error {
	f.Bare = slices.DeleteFunc(f.Bare, func(b BareName) bool { return !strings.HasPrefix(b.Key, from) })
	for i, b := range f.Bare {
		f.Bare[i].Key = to + b.Key[len(from):]
	}
	for i, e := range f.Entries {
		rest, ok := strings.CutPrefix(e.Key, from)
		if !ok {
			return fmt.Errorf("key %s doesn't begin with %s", shown(e.Key), shown(from))
		}
		f.Entries[i].Key = to + rest
		if to+rest == "" {
			return fmt.Errorf("key %s would become empty", shown(e.Key))
		}
	}
	return nil
}
